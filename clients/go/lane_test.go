// Batches, at a node whose answers each test gives one by one.

package slotcast

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	"slotcast/internal/pb"
)

// scripted is a node that has told its cluster version, with a client.
type scripted struct {
	*Client
	t       *testing.T
	arrived chan arrival
	version atomic.Uint32
	located chan string
}

type arrival struct {
	*pb.Call
	answer func(*pb.CallResult)
}

func newScripted(t *testing.T, version uint32) *scripted {
	t.Parallel()
	f, located := twoPartitions(t)
	s := &scripted{t: t, arrived: make(chan arrival, 2*window), located: located}
	s.version.Store(version)
	f.session = func(call grpc.ServerStream) error {
		var sending sync.Mutex
		for {
			var frame pb.SessionRequest
			if err := call.RecvMsg(&frame); err != nil {
				return err
			}
			for _, each := range frame.Calls {
				answer := func(result *pb.CallResult) {
					sending.Lock()
					defer sending.Unlock()
					results := []*pb.CallResult{{Tag: each.Tag, Outcome: result.Outcome}}
					call.SendMsg(&pb.SessionResponse{Results: results, ClusterVersion: s.version.Load()})
				}
				if string(each.Argv[0]) == "PING" {
					answer(null)
				} else {
					s.arrived <- arrival{each, answer}
				}
			}
		}
	}
	s.Client = f.connect(t)
	t.Cleanup(func() { s.cluster.close(ErrClosed) }) // Close would wait for the calls that the test has not answered
	s.expectNothing()
	return s
}

// expect takes the next call, which is written as its sequence and its words.
func (s *scripted) expect(want string) arrival {
	s.t.Helper()
	got := next(s.t, s.arrived)
	equal(s.t, fmt.Sprintf("%d %s", got.Producer.GetSequence(), bytes.Join(unpacked(got.Argv), []byte(" "))), want)
	return got
}

// expectNothing uses a round trip, by whose end the client has taken all earlier answers.
func (s *scripted) expectNothing() {
	s.t.Helper()
	do(s.t, s.Client, "PING")
	do(s.t, s.Client, "PING")
	equal(s.t, len(s.arrived), 0)
}

// together starts appends to the stream "s" that no batch can take before all are there. It numbers their values.
func (s *scripted) together(first int, contexts ...context.Context) (calls []*pending) {
	for i, ctx := range contexts {
		calls = append(calls, &pending{ctx: ctx})
		check(s.t, s.prepareEntry(calls[i], "s", []any{"n", first + i}))
	}
	s.submit("s", calls...)
	return calls
}

func wire(value any) *pb.Reply {
	switch value := value.(type) {
	case int:
		return &pb.Reply{Kind: &pb.Reply_Integer{Integer: int64(value)}}
	case string:
		return &pb.Reply{Kind: &pb.Reply_Bulk{Bulk: []byte(value)}}
	case *pb.CallResult:
		return &pb.Reply{Kind: &pb.Reply_Error{Error: value.GetError()}}
	}
	array := &pb.ReplyArray{}
	for _, item := range value.([]any) {
		array.Items = append(array.Items, wire(item))
	}
	return &pb.Reply{Kind: &pb.Reply_Array{Array: array}}
}

func (a arrival) reply(value any) {
	a.answer(&pb.CallResult{Outcome: &pb.CallResult_Reply{Reply: wire(value)}})
}

func (a arrival) refuse(reason string, delay time.Duration) {
	refusal := fails("TRYAGAIN", reason)
	refusal.GetError().Reason, refusal.GetError().RetryDelay = reason, durationpb.New(delay)
	a.answer(refusal)
}

func stored(t *testing.T, wait func() (string, error), want string) {
	t.Helper()
	id, err := wait()
	check(t, err)
	equal(t, id, want)
}

func cancelled(t *testing.T, p *pending, inDoubt bool) error {
	t.Helper()
	next(t, p.ending())
	is(t, p.err, context.Canceled)
	equal(t, errors.Is(p.err, ErrInDoubt), inDoubt)
	return p.err
}

func TestRefusedBatchesGoAgainOldestFirst(t *testing.T) {
	s, ctx := newScripted(t, 15), t.Context()
	one := s.AppendAsync(ctx, "s", "n", 0)
	first := s.expect("1 XADD s * n 0")
	two := s.together(1, ctx, ctx)
	second := s.expect("2 XADDMANY s 2 AFTER 1 * 1 n 1 1 n 2")
	three := s.AppendAsync(ctx, "s", "n", 3, "m", 4)
	third := s.expect("3 XADDMANY s 1 AFTER 2 * 2 n 3 m 4")
	first.refuse("QUOTA", time.Millisecond)
	second.refuse("OUT_OF_ORDER", time.Hour)
	third.refuse("OUT_OF_ORDER", time.Hour)
	first = s.expect("1 XADD s * n 0")
	s.expectNothing()
	first.reply("5-0")
	second = s.expect("2 XADDMANY s 2 * 1 n 1 1 n 2")
	third = s.expect("3 XADDMANY s 1 AFTER 2 * 2 n 3 m 4")
	second.reply([]any{2, "5-9"})
	third.answer(fails("ERR", "not before all nodes are upgraded"))
	s.expect("3 XADDMANY s 1 * 2 n 3 m 4").reply([]any{1, "6-0"})
	stored(t, one.Wait, "5-0")
	stored(t, two[0].wait, "5-9")
	stored(t, two[1].wait, "5-10")
	stored(t, three.Wait, "6-0")
	next(t, three.Done())
	s.expectNothing()
	s.appenders.mu.Lock()
	defer s.appenders.mu.Unlock()
	equal(t, []int{len(s.appenders.byName), int(s.backlog.bytes.Load())}, []int{0, 0})
}

func TestACancelledCallLeavesARefusedBatch(t *testing.T) {
	s, ctx := newScripted(t, 15), t.Context()
	short, cancel := context.WithCancel(ctx)
	head := s.together(0, ctx, ctx)
	first := s.expect("1 XADDMANY s 2 * 1 n 0 1 n 1")
	calls := s.together(2, short, ctx)
	second := s.expect("2 XADDMANY s 2 AFTER 1 * 1 n 2 1 n 3")
	s.together(4, ctx, ctx)
	third := s.expect("3 XADDMANY s 2 AFTER 2 * 1 n 4 1 n 5")
	first.refuse("QUOTA", time.Millisecond)
	second.refuse("OUT_OF_ORDER", time.Millisecond)
	third.refuse("OUT_OF_ORDER", time.Millisecond)
	first = s.expect("1 XADDMANY s 2 * 1 n 0 1 n 1")
	s.expectNothing()
	unsent := s.together(6, short)
	cancel()
	equal(t, hasReason(cancelled(t, calls[0], false), "QUOTA"), true)
	equal(t, hasReason(cancelled(t, unsent[0], false), "QUOTA"), true)
	first.reply([]any{2, "1-0"})
	s.expect("4 XADD s * n 3").reply("2-0")
	s.expect("5 XADDMANY s 2 AFTER 4 * 1 n 4 1 n 5")
	stored(t, head[1].wait, "1-1")
	stored(t, calls[1].wait, "2-0")
}

func TestACallThatEndsAfterItsSendingIsInDoubtAlone(t *testing.T) {
	s, ctx := newScripted(t, 15), t.Context()
	short, cancel := context.WithCancel(ctx)
	gone := s.together(0, short)
	s.expect("1 XADD s * n 0")
	calls := s.together(1, short, ctx)
	second := s.expect("2 XADDMANY s 2 AFTER 1 * 1 n 1 1 n 2")
	cancel()
	cancelled(t, gone[0], true)
	cancelled(t, calls[0], true)
	second.answer(fails("INDOUBT", ""))
	s.expect("2 XADDMANY s 2 * 1 n 1 1 n 2").reply([]any{2, "1-0"})
	stored(t, calls[1].wait, "1-1")
}

func TestEachJobOfABatchHasItsOwnOutcome(t *testing.T) {
	s := newScripted(t, 15)
	var added []Added
	_, ended := begin(t, func(ctx context.Context) (err error) {
		jobs := []NewJob[int]{{0, AddOptions{ID: "a"}}, {1, AddOptions{ID: "b"}}, {2, AddOptions{ID: "c"}}}
		jobs = append(jobs, NewJob[int]{3, AddOptions{ID: "a"}}, NewJob[int]{4, AddOptions{Delay: time.Second}})
		added, err = NewQueue[int](s.Client, "q", nil).AddMany(ctx, jobs)
		return err
	})
	first := s.expect("1 XADDMANY q 4 JOB 86400001 * 2 data 0 id a 2 data 1 id b 2 data 2 id c 2 data 3 id a")
	s.expect("2 XADDMANY q 1 AFTER 1 DELAY 1000 * 1 data 4").reply([]any{1, "2-0"})
	first.reply([]any{2, []any{"1-0", 0}, 1, fails("ERR", "bad"), 1, []any{"1-0", 1}})
	equal(t, next(t, ended).Error(), "jobs[2]: ERR bad")
	equal(t, added, []Added{
		{EntryID: "1-0"}, {EntryID: "1-1"}, {Err: added[2].Err}, {EntryID: "1-0", Duplicate: true}, {EntryID: "later:2-0"},
	})
}

func TestAddManyStaysInItsWindowAndStopsAfterAFailure(t *testing.T) {
	s := newScripted(t, 15)
	var added []Added
	_, ended := begin(t, func(ctx context.Context) (err error) {
		jobs := make([]NewJob[int], 5000)
		for i := range jobs {
			jobs[i].Options.ID = "a"
		}
		added, err = NewQueue[int](s.Client, "q", nil).AddMany(ctx, jobs)
		return err
	})
	sent := []arrival{next(t, s.arrived), next(t, s.arrived), next(t, s.arrived), next(t, s.arrived)}
	s.expectNothing()
	sent[0].answer(fails("NOPERM", ""))
	for _, each := range sent[1:] {
		each.reply([]any{batchEntries, []any{"1-0", 0}})
	}
	equal(t, hasCode(next(t, ended), "NOPERM"), true)
	for i, each := range added {
		equal(t, []bool{hasCode(each.Err, "NOPERM"), each.Err == ErrNotSent}, []bool{i < 512, i >= 2048})
	}
}

func TestAnOlderClusterGetsSinglesWhichDrainBeforeTheFirstBatch(t *testing.T) {
	s, ctx := newScripted(t, 14), t.Context()
	q := NewQueue[int](s.Client, "q", nil)
	for i, order := range []string{"a", "b", "a", "a"} {
		q.AddAsync(ctx, i, &AddOptions{Order: order})
	}
	first, second := s.expect("1 XADD q * data 0 order a"), s.expect("2 XADD q * data 1 order b")
	s.expectNothing()
	s.version.Store(15)
	first.reply("1-0")
	s.expectNothing()
	second.reply("1-1")
	s.expect("3 XADDMANY q 2 * 2 data 2 order a 2 data 3 order a")
}

func TestJobsKeepTheirOrderWhileTheirPartitionsAreFound(t *testing.T) {
	s, ctx := newScripted(t, 15), t.Context()
	q, a := NewQueue[int](s.Client, "q", nil), &AddOptions{Order: "a"}
	q.AddAsync(ctx, 0, a)
	first := s.expect("1 XADD q * data 0 order a")
	q.AddAsync(ctx, 1, a)
	second := s.expect("2 XADDMANY q 1 AFTER 1 * 2 data 1 order a")
	second.answer(fails("WRONGTYPE", ""))
	s.expectNothing()
	last := q.AddAsync(ctx, 2, a)
	first.answer(fails("WRONGTYPE", ""))
	const all = " XADDMANY p1 3 NOMKSTREAM * 2 data 0 order a 2 data 1 order a 2 data 2 order a"
	s.expect("3" + all).answer(null)
	s.expect("4" + all).reply([]any{3, "1-0"})
	stored(t, last.Wait, "1-2@1")
	equal(t, []string{next(t, s.located), next(t, s.located)}, []string{"", "p1"})
}

func TestAJobIsNotStoredBehindALaterOneInAPartitionThatWasMadeAgain(t *testing.T) {
	s, ctx := newScripted(t, 15), t.Context()
	q, a := NewQueue(s.Client, "q", inTwo), &AddOptions{Order: "a"}
	q.AddAsync(ctx, 0, a)
	first := s.expect("1 XADD p1 NOMKSTREAM * data 0 order a")
	overtaken := q.AddAsync(ctx, 1, a)
	second := s.expect("2 XADDMANY p1 1 AFTER 1 NOMKSTREAM * 2 data 1 order a")
	first.reply("1-0")
	last := q.AddAsync(ctx, 2, a)
	third := s.expect("3 XADDMANY p1 1 AFTER 2 NOMKSTREAM * 2 data 2 order a")
	second.answer(null)
	third.reply([]any{1, "2-0"})
	stored(t, last.Wait, "2-0@1")
	_, err := overtaken.Wait()
	equal(t, strings.Contains(fmt.Sprint(err), "made again"), true)
	s.expectNothing()
}

func TestASilentStreamHoldsUpNoOther(t *testing.T) {
	s, ctx := newScripted(t, 15), t.Context()
	s.AppendAsync(ctx, "silent", "n", make([]byte, windowWeight<<10))
	silent := next(t, s.arrived)
	s.AppendAsync(ctx, "s", "n", 0)
	equal(t, s.expect("1 XADD s * n 0").Producer.ProducerId == silent.Producer.ProducerId, false)
}

func TestAsynchronousCallsBlockAtTheLimitAndEndWithTheClient(t *testing.T) {
	s := newScripted(t, 15)
	var calls []*PendingAppend
	for range 16_384 {
		calls = append(calls, s.AppendAsync(t.Context(), "s", "n", 0))
	}
	short, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	blocked := s.AppendAsync(short, "s", "n", 0)
	is(t, short.Err(), context.DeadlineExceeded)
	_, err := blocked.Wait()
	is(t, err, context.DeadlineExceeded)
	admitted := make(chan *PendingAppend)
	go func() { admitted <- s.AppendAsync(t.Context(), "s", "n", 0) }()
	s.expect("1 XADD s * n 0").reply("1-0")
	last := next(t, admitted)
	next(t, s.arrived)
	s.cluster.close(ErrClosed)
	_, err = calls[1].Wait()
	is(t, err, ErrInDoubt)
	_, err = last.Wait()
	equal(t, err, ErrClosed)
}

func TestAQuotaThatRefusesBeforeTheEarlierAnswerStillCountsAsProgress(t *testing.T) {
	s, ctx := newScripted(t, 15), t.Context()
	one := s.AppendAsync(ctx, "s", "n", 0)
	first := s.expect("1 XADD s * n 0")
	two := s.AppendAsync(ctx, "s", "n", 1)
	s.expect("2 XADDMANY s 1 AFTER 1 * 1 n 1").refuse("QUOTA", time.Hour)
	first.reply("5-0")
	stored(t, one.Wait, "5-0")
	two.call.appender.mu.Lock()
	defer two.call.appender.mu.Unlock()
	check(t, two.call.appender.lanes["s"].expiry(&two.call, time.Now().Add(2*defaultTimeout)))
}

func TestACallWithoutADeadlineLastsWhileItsLaneMakesProgress(t *testing.T) {
	now := time.Now()
	long := now.Add(-defaultTimeout)
	patient, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	is(t, (&pending{ctx: t.Context(), since: long}).expiry(now, long), context.DeadlineExceeded)
	check(t, (&pending{ctx: t.Context(), since: long}).expiry(now, now))
	check(t, (&pending{ctx: t.Context(), since: now}).expiry(now, long))
	check(t, (&pending{ctx: patient, since: long}).expiry(now, long))
}

// unpacked is a command with its packed entries as words.
func unpacked(argv [][]byte) [][]byte {
	if string(argv[len(argv)-2]) != "PACKED" {
		return argv
	}
	words, packed := append([][]byte{}, argv[:len(argv)-2]...), bytes.NewBuffer(argv[len(argv)-1])
	number := func() int {
		value, _ := binary.ReadUvarint(packed)
		return int(value)
	}
	for names := [][]byte{}; packed.Len() > 0; {
		if count := number(); count > 0 {
			for names = nil; len(names) < count; {
				names = append(names, packed.Next(number()))
			}
			continue
		}
		words = append(words, decimal(uint64(len(names))))
		for _, name := range names {
			words = append(words, name, packed.Next(number()))
		}
	}
	return words
}

func TestAtAnOlderClusterAWaitingOrderHoldsUpNoOther(t *testing.T) {
	s, ctx := newScripted(t, 14), t.Context()
	q := NewQueue[int](s.Client, "q", nil)
	for i, order := range []string{"a", "a", "a", "b", "b", ""} {
		q.AddAsync(ctx, i, &AddOptions{Order: order})
	}
	a, b := s.expect("1 XADD q * data 0 order a"), s.expect("2 XADD q * data 3 order b")
	s.expect("3 XADD q * data 5")
	s.expectNothing()
	b.reply("1-0")
	s.expect("4 XADD q * data 4 order b")
	a.reply("1-1")
	s.expect("5 XADD q * data 1 order a").reply("1-2")
	s.expect("6 XADD q * data 2 order a")
}
