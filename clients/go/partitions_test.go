// Partitioned queues, where the contract of all libraries does not lead.

package slotcast

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"slotcast/internal/pb"
)

// Released programs may compare these.
var _ map[struct {
	AddOptions
	Backoff
	ConsumeOptions
	DeadLetter
	DeadLettersOptions
	Job[int]
	Options
	Rate
	ReplyError
	Schedule
}]bool

var (
	null  = &pb.CallResult{Outcome: &pb.CallResult_Reply{Reply: &pb.Reply{}}}
	inTwo = &QueueOptions[int]{Partitions: 2}
)

// twoPartitions tells the Missing of each Locate. The order "d" is in the partition p0, and "a" in p1.
func twoPartitions(t *testing.T, answers ...*pb.CallResult) (*fake, chan string) {
	f, asked := newFake(t, answers...), make(chan string, 99)
	f.jobs = func(call grpc.ServerStream) error {
		var request pb.JobServiceLocateRequest
		call.RecvMsg(&request)
		asked <- request.Missing
		return call.SendMsg(&pb.JobServiceLocateResponse{Keys: []string{"p0", "p1"}})
	}
	return f, asked
}

// added returns the key and the data of each XADD.
func (f *fake) added() (sent []string) {
	for i := range f.marks() {
		argv := f.calls[i].Argv
		data := slices.IndexFunc(argv, func(arg []byte) bool { return string(arg) == "data" }) + 1
		sent = append(sent, fmt.Sprintf("%s %s", argv[1], argv[data]))
	}
	return sent
}

func ordered(orders string) (jobs []NewJob[int]) {
	for i, order := range orders {
		jobs = append(jobs, NewJob[int]{i, AddOptions{Order: string(order)}})
	}
	return jobs
}

func TestHandlesShareTheirKeysAndPlainQueuesNeedNone(t *testing.T) {
	f, asked := twoPartitions(t)
	c := f.connect(t)
	add(t, NewQueue[int](c, "plain", nil), 1, nil)
	for _, options := range []*QueueOptions[int]{inTwo, inTwo, nil, nil} {
		add(t, NewQueue(c, "q", options), 1, nil)
	}
	equal(t, slices.Sorted(slices.Values(f.added())), []string{"p0 1", "p0 1", "p1 1", "p1 1", "plain 1"})
	equal(t, len(asked), 1)
	for i := range layoutsMax {
		l, _ := c.directory.begin(fmt.Sprint(i), question{})
		c.directory.end(fmt.Sprint(i), l, []string{"p0"})
	}
	equal(t, []int{len(c.directory.layouts), len(c.directory.lookups)}, []int{layoutsMax, 0})
}

func TestAKeyKeepsItsOrderWhileItsPartitionIsFoundAndMadeAgain(t *testing.T) {
	f, asked := twoPartitions(t, fails("WRONGTYPE", ""), null)
	_, err := NewQueue[int](f.connect(t), "q", nil).AddMany(t.Context(), ordered("aa"))
	check(t, err)
	equal(t, f.added(), []string{"q 0", "p1 0", "p1 0", "p1 1"})
	equal(t, []string{next(t, asked), next(t, asked)}, []string{"", "p1"})
}

func TestAJobKeepsItsPartitionForAFewAttempts(t *testing.T) {
	f, _ := twoPartitions(t, null, null, null, null)
	_, err := NewQueue(f.connect(t), "q", inTwo).Add(t.Context(), 1, nil)
	equal(t, strings.Contains(fmt.Sprint(err), "deleted again"), true)
	equal(t, f.added(), slices.Repeat(f.added()[:1], 4))
}

func TestASilentPartitionHoldsUpNoOther(t *testing.T) {
	f, _ := twoPartitions(t, noAnswer)
	q := NewQueue(f.connect(t), "q", inTwo)
	var added []Added
	giveUp, ended := begin(t, func(ctx context.Context) (err error) {
		added, err = q.AddMany(ctx, ordered("adadad"))
		return err
	})
	eventually(t, func() bool { return len(f.marks()) == 4 })
	giveUp()
	is(t, next(t, ended), ErrInDoubt)
	silent := slices.Index([]string{"p1 0", "p0 1"}, f.added()[0])
	is(t, added[silent].Err, ErrInDoubt)
	is(t, added[silent+2].Err, ErrNotSent)
	check(t, added[3-silent].Err)
}

func TestWrongTypeStaysIfNoNodeCanBeAsked(t *testing.T) {
	for _, name := range []string{"q", "\xff"} {
		f := newFake(t, fails("WRONGTYPE", ""))
		f.jobs = func(grpc.ServerStream) error { return status.Error(codes.PermissionDenied, "NOPERM") }
		_, err := NewQueue[int](f.connect(t), name, nil).Add(t.Context(), 1, nil)
		equal(t, hasCode(err, "WRONGTYPE"), true)
	}
}

func TestWorkersLearnOfPartitionsAndSpread(t *testing.T) {
	var addresses, got []string
	opened := make(chan string, 99)
	for i := range 2 {
		f := newFake(t)
		addresses = append(addresses, addressOf(f.endpoint))
		f.jobs = func(call grpc.ServerStream) error {
			var frame pb.JobServiceWorkRequest
			if call.RecvMsg(&frame); frame.Open.GetRelocates() {
				call.SendMsg(&pb.JobServiceWorkResponse{Partitions: []uint32{4}})
				call.SetTrailer(metadata.Pairs("slotcast-code", "TRYAGAIN"))
				return status.Error(codes.Unavailable, "TRYAGAIN")
			}
			opened <- fmt.Sprint(i, frame.Open.GetPartitions())
			return call.RecvMsg(&frame)
		}
	}
	q := NewQueue[int](connect(t, strings.Join(addresses, ","), nil), "q", nil)
	for range 4 {
		collect(t, q, nil)
		got = append(got, next(t, opened))
	}
	equal(t, slices.Sorted(slices.Values(got)), []string{"0 [4]", "0 [4]", "1 [4]", "1 [4]"})
}

func TestWrongArgumentsCreateNoPartitions(t *testing.T) {
	f, asked := twoPartitions(t)
	q, ctx := NewQueue(f.connect(t), "q", inTwo), t.Context()
	for _, err := range []error{
		q.Configure(ctx, QueueSettings{Retention: new(time.Duration(60))}),
		q.Configure(ctx, QueueSettings{Groups: []string{""}}),
		q.Seek(ctx, "\xff", time.Now()),
		second(q.DeleteGroup(ctx, "")),
		second(q.Cancel(ctx, "later:1-0@-1")),
		second(q.RedriveN(ctx, -1)),
		second(NewQueue(nil, "q", inTwo).Delete(ctx)),
	} {
		is(t, err, ErrInvalid)
	}
	equal(t, len(asked), 0)
}

func TestStaleKeysHideNoJob(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	other, _ := live(t, nil)
	q, anew, ctx := NewQueue[int](c, name, nil), NewQueue(other, name, &QueueOptions[int]{Partitions: 3}), t.Context()
	add(t, NewQueue(c, name, inTwo), 1, nil)
	_, err := NewQueue[int](other, name, nil).Delete(ctx)
	check(t, err)
	for i, id := range []string{add(t, anew, 1, &AddOptions{Delay: time.Hour}), "later:1-0@3"} {
		cancelled, err := q.Cancel(ctx, id)
		check(t, err)
		equal(t, cancelled, i == 0)
	}
	dead := add(t, q, 2, nil)
	work(t, q, &WorkOptions{MaxDeliveries: 1}, func(context.Context, Job[int]) error { return ErrInvalid })
	eventually(t, func() bool {
		letters, err := q.DeadLetters(ctx, nil)
		check(t, err)
		return len(letters) == 1 && letters[0].EntryID == dead && letters[0].JobID == dead
	})
	for _, after := range []string{"1-0", "1-0@3"} {
		_, err := q.DeadLetters(ctx, &DeadLettersOptions{After: after})
		is(t, err, ErrInvalid)
	}
	check(t, q.Seek(ctx, "audit", time.Time{}))
	info, err := q.Describe(ctx)
	check(t, err)
	equal(t, info.Settings.Groups, []string{"audit"})
	check(t, q.Configure(ctx, *info.Settings))
}

func TestAScheduleDoesNotDoubleAmongPartitions(t *testing.T) {
	t.Parallel()
	admin, name := live(t, nil)
	c, _ := live(t, nil)
	declared, ctx := NewQueue(admin, name, &QueueOptions[int]{Partitions: 8}), t.Context()
	nightly := Schedule{Name: "nightly", Cron: "0 3 * * *"}
	add(t, declared, 0, &AddOptions{Every: nightly})
	// This client learns of the partitions while its calls wait, and closes before they have ended.
	q := NewQueue[int](c, name, nil)
	var last *PendingAdd
	for i, order := range []string{"a", "b", "c", "d"} {
		last = q.AddAsync(ctx, i+1, &AddOptions{Every: nightly, Order: order, Timeout: time.Minute, SkipIfWaiting: true})
	}
	c.Close()
	id, err := last.Wait()
	check(t, err)
	var all []any
	for job, err := range declared.Schedules(ctx) {
		check(t, err)
		all = append(all, job.EntryID, job.Data, job.Order, job.Every)
	}
	equal(t, all, []any{id, 4, "d", nightly})
	_, err = declared.Add(ctx, 0, &AddOptions{Every: Schedule{Name: "wrong", Cron: "never"}})
	equal(t, hasCode(err, "ERR"), true)
	cancelled, cancelErr := declared.Cancel(ctx, add(t, declared, 0, &AddOptions{Every: Schedule{Name: "a", Interval: time.Hour}}))
	removed, removeErr := declared.RemoveSchedule(ctx, "nightly")
	again, againErr := declared.RemoveSchedule(ctx, "nightly")
	equal(t, []any{cancelled, cancelErr, removed, removeErr, again, againErr}, []any{true, nil, true, nil, false, nil})
}
