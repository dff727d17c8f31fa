// Close and Flush, and the time that a write may take.

package slotcast

import (
	"context"
	"errors"
	"log"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"slotcast/internal/pb"
)

func passOn(ctx context.Context, _ *Adding, next proceed) error { return next(ctx) }

func TestCloseStoresTheWritesThatHaveBegun(t *testing.T) {
	t.Parallel()
	for _, options := range []*Options{nil, adding(passOn)} {
		admin, name := live(t, nil)
		c, _ := live(t, options)
		plain, spread := NewQueue[int](c, name+"-plain", nil), NewQueue(c, name+"-spread", inTwo)
		for i := range 1000 {
			c.AppendAsync(t.Context(), name, "n", i)
			plain.AddAsync(t.Context(), i, nil)
		}
		for i := range 100 {
			spread.AddAsync(t.Context(), i, nil)
		}
		c.Close()
		info, err := NewQueue[int](admin, spread.name, nil).Describe(t.Context())
		check(t, err)
		equal(t, []int{len(entries(t, admin, name)), len(entries(t, admin, plain.name)), info.Waiting}, []int{1000, 1000, 100})
		equal(t, c.writes.unconfirmed(), 0)
	}
}

func TestCloseWaitsForValidationButNotForReads(t *testing.T) {
	t.Parallel()
	admin, name := live(t, nil)
	c, _ := live(t, nil)
	begun, goOn := make(chan bool), make(chan bool)
	q := NewQueue(c, name, &QueueOptions[int]{Validate: func(data int) error {
		if data == 1 {
			begun <- true
			<-goOn
		}
		return nil
	}})
	add(t, q, 0, &AddOptions{ID: "a"})
	jobs := make([]NewJob[int], 3*addManyStep)
	jobs[5].Data = 1
	_, added := begin(t, func(ctx context.Context) error { return second(q.AddMany(ctx, jobs)) })
	_, waited := begin(t, func(ctx context.Context) error { return q.Wait(ctx, "a", nil) })
	_, read := begin(t, func(ctx context.Context) error { return second(c.Do(ctx, "XREAD", "BLOCK", 0, "STREAMS", name, "$")) })
	next(t, begun)
	_, closed := begin(t, func(context.Context) error { return c.Close() })
	is(t, next(t, waited), ErrClosed)
	is(t, next(t, read), ErrClosed)
	ctx := t.Context()
	for _, err := range []error{
		second(q.Add(ctx, 2, nil)), second(q.AddAsync(ctx, 2, nil).Wait()), second(q.AddMany(ctx, jobs[:1])),
		second(c.Append(ctx, name, "n", 2)), second(c.AppendAsync(ctx, name, "n", 2).Wait()), second(c.Do(ctx, "PING")),
	} {
		is(t, err, ErrClosed)
	}
	equal(t, len(closed), 0)
	close(goOn)
	check(t, errors.Join(next(t, added), next(t, closed)))
	equal(t, do(t, admin, "XLEN", name), any(int64(1+len(jobs))))
}

// The first question for the partitions is a read's for one queue, and an add's for the other.
func TestCloseEndsTheQuestionsOfReadsButNotThoseOfAdds(t *testing.T) {
	t.Parallel()
	f, asked, goOn := newFake(t, noAnswer), make(chan bool, 9), make(chan bool)
	f.jobs = func(call grpc.ServerStream) error {
		asked <- true
		<-goOn
		return call.SendMsg(&pb.JobServiceLocateResponse{Keys: []string{"p0", "p1"}})
	}
	c := f.connect(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	one, two := NewQueue(c, "one", inTwo), NewQueue(c, "two", inTwo)
	_, version := begin(t, func(context.Context) error { return second(NewQueue[int](c, "q", nil).Group("g").Get(ctx, "a")) })
	eventually(t, func() bool { return len(f.marks()) == 1 })
	_, own := begin(t, func(context.Context) error { return one.Wait(ctx, "a", nil) })
	adds := []*PendingAdd{two.AddAsync(ctx, 2, nil)}
	next(t, asked)
	next(t, asked)
	adds = append(adds, one.AddAsync(ctx, 1, nil))
	_, shared := begin(t, func(context.Context) error { return two.Wait(ctx, "a", nil) })
	time.Sleep(50 * time.Millisecond) // lets both join the questions; the outcome is the same if they come later
	_, closed := begin(t, func(context.Context) error { return c.Close() })
	for _, read := range []chan error{version, own, shared} {
		is(t, next(t, read), ErrClosed)
	}
	close(goOn)
	check(t, errors.Join(second(adds[0].Wait()), second(adds[1].Wait()), next(t, closed)))
}

func TestAHandlerAddsWhileCloseWaitsForIt(t *testing.T) {
	t.Parallel()
	admin, name := live(t, nil)
	c, _ := live(t, nil)
	q, then, begun := NewQueue[int](c, name, nil), NewQueue[int](c, name+"-then", nil), make(chan bool)
	add(t, q, 1, nil)
	work(t, q, nil, func(ctx context.Context, _ Job[int]) error {
		begun <- true
		<-c.closing.Done()
		_, err := then.Add(context.Background(), 1, nil)
		then.AddAsync(context.Background(), 2, nil)
		return err
	})
	next(t, begun)
	c.Close()
	equal(t, len(entries(t, admin, then.name)), 2)
}

// One test has all cases that take ten seconds. It has the log to itself, since it is not parallel.
func TestWritesToASilentNodeAreGivenUpAfterTenSeconds(t *testing.T) {
	logged := make(lines, 99)
	defer log.SetOutput(log.Writer())
	log.SetOutput(logged)
	f := newFake(t)
	f.session = func(call grpc.ServerStream) error {
		for call.RecvMsg(&pb.SessionRequest{}) == nil {
		}
		return nil
	}
	patient, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()

	full, large := f.connect(t), make([]byte, 1<<20)
	defer full.cluster.close(ErrClosed)
	for range backlogBytes >> 20 {
		full.AppendAsync(patient, "s", "n", large)
	}
	_, waited := begin(t, func(ctx context.Context) error { return second(full.AppendAsync(ctx, "s", "n", 0).Wait()) })

	c := f.connect(t)
	c.AppendAsync(t.Context(), "s", "n", 0) // It fails by itself, just before Close would give it up.
	calls := []*PendingAppend{c.AppendAsync(patient, "t", "n", 1), c.AppendAsync(patient, "t", "n", 2)}
	began := time.Now()
	var closes sync.WaitGroup
	closes.Go(func() { c.Close() })
	closes.Go(func() { c.Close() })
	closes.Wait()
	equal(t, time.Since(began) >= defaultTimeout, true)
	is(t, second(calls[0].Wait()), ErrInDoubt)
	is(t, second(calls[1].Wait()), ErrClosed)
	is(t, next(t, waited), context.DeadlineExceeded)
	var warnings []string
	for len(logged) > 0 {
		if _, warning, ok := strings.Cut(<-logged, "Close has given up"); ok {
			warnings = append(warnings, warning)
		}
	}
	equal(t, warnings, []string{" adds or appends that no node has confirmed count=3\n"})
}

func TestFlushWaitsOnlyForEarlierWrites(t *testing.T) {
	s, ctx := newScripted(t, 15), t.Context()
	check(t, s.Flush(ctx))
	func() {
		defer func() { equal(t, recover(), any("boom")) }()
		NewQueue(s.Client, "q", &QueueOptions[int]{Validate: func(int) error { panic("boom") }}).AddAsync(ctx, 0, nil)
	}()
	earlier := s.AppendAsync(ctx, "s", "n", 0)
	done, first := earlier.Done(), s.expect("1 XADD s * n 0")
	short, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
	defer cancel()
	is(t, s.Flush(short), context.DeadlineExceeded)
	flushed := s.writes.flush()
	s.AppendAsync(ctx, "t", "n", 1)
	later := s.expect("2 XADD t * n 1")
	first.answer(fails("WRONGTYPE", ""))
	next(t, flushed)
	select {
	case <-done:
	default:
		t.Fatal("the earlier append has not ended")
	}
	later.reply("1-0")
	check(t, s.Flush(ctx))
	s.writes.mu.Lock()
	defer s.writes.mu.Unlock()
	equal(t, len(s.writes.waves), 1)
}

func TestAddManySendsTheJobsBeforeAnInvalidOne(t *testing.T) {
	t.Parallel()
	for _, options := range []*Options{nil, adding(passOn)} {
		c, name := live(t, options)
		jobs := make([]NewJob[int], 1000)
		jobs[700].Options.KeepResult = true
		added, err := NewQueue[int](c, name, nil).AddMany(t.Context(), jobs)
		equal(t, err.Error(), "jobs[700]: slotcast: invalid argument: KeepResult needs an ID")
		for i, each := range added {
			got := []bool{each.EntryID != "", errors.Is(each.Err, ErrInvalid), each.Err == ErrNotSent}
			equal(t, got, []bool{i < 700, i == 700, i > 700})
		}
		equal(t, len(entries(t, c, name)), 700)
		check(t, c.Flush(t.Context()))
	}
}

func TestACallKeepsWhatItWasGiven(t *testing.T) {
	t.Parallel()
	for _, middleware := range []*Options{nil, adding(passOn)} {
		c, name := live(t, middleware)
		q := NewQueue[[]int](c, name+"-jobs", nil)
		buffer, data, options := []byte{0}, []int{0}, &AddOptions{}
		for i, id := range []string{"a", "b", "c"} {
			buffer[0], data[0], options.ID = id[0], i, id
			c.AppendAsync(t.Context(), name, "n", buffer)
			q.AddAsync(t.Context(), data, options)
		}
		check(t, c.Flush(t.Context()))
		equal(t, entries(t, c, name), [][]any{{"n", "a"}, {"n", "b"}, {"n", "c"}})
		equal(t, entries(t, c, q.name), [][]any{{"data", "[0]", "id", "a"}, {"data", "[1]", "id", "b"}, {"data", "[2]", "id", "c"}})
	}
}

func TestAWriteIsNotSentAgainAfterALongPause(t *testing.T) {
	s, ctx := newScripted(t, 15), t.Context()
	paused := s.AppendAsync(ctx, "s", "n", 0)
	sent := s.expect("1 XADD s * n 0")
	paused.call.appender.mu.Lock()
	paused.call.appender.lanes["s"].batches[0].beganAt = time.Now().Add(-time.Hour)
	paused.call.appender.mu.Unlock()
	sent.answer(fails("INDOUBT", ""))
	is(t, second(paused.Wait()), ErrInDoubt)

	// The pause may also come while the repetition waits for its frame.
	n, err := s.cluster.node(s.cluster.seeds[0])
	check(t, err)
	_, _, err = n.execute(ctx, ctx, command{argv: [][]byte{[]byte("INCR")}}, nil, time.Now().Add(-time.Hour))
	equal(t, strings.Contains(err.Error(), "waited too long"), true)
	s.expectNothing()
	later := s.AppendAsync(ctx, "s", "n", 1)
	s.expect("2 XADD s * n 1").reply("1-0")
	stored(t, later.Wait, "1-0")
}
