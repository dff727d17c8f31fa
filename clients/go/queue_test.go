package slotcast

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"runtime"
	"strings"
	"testing"
	"time"
)

func add[T any](t *testing.T, q *Queue[T], data T, options *AddOptions) string {
	t.Helper()
	id, err := q.Add(t.Context(), data, options)
	check(t, err)
	return id
}

type handler[T any] = func(context.Context, Job[T]) error

func work[T any](t *testing.T, q *Queue[T], options *WorkOptions, f handler[T]) (stop func(), ended chan error) {
	return begin(t, func(ctx context.Context) error { return q.Work(ctx, f, options) })
}

// collect runs a worker that only passes its jobs on.
func collect[T any](t *testing.T, q *Queue[T], options *WorkOptions) chan Job[T] {
	jobs := make(chan Job[T], 1000)
	work(t, q, options, func(_ context.Context, job Job[T]) error {
		jobs <- job
		return nil
	})
	return jobs
}

func groupFact(t *testing.T, c *Client, queue, name string) any {
	t.Helper()
	return as[map[string]any](do(t, c, "XINFO", "SETTINGS", queue, workersGroup))[name]
}

func TestJobsForLaterCanBeCancelled(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	q := NewQueue[int](c, "{tag}"+name, nil)
	later := add(t, q, 1, &AddOptions{ID: "a", At: time.Now().Add(time.Hour)})
	for i, id := range []string{later[len(laterPrefix):], later, later} {
		cancelled, err := q.Cancel(t.Context(), id)
		check(t, err)
		equal(t, cancelled, i == 1)
	}
	equal(t, add(t, q, 2, &AddOptions{ID: "a"}), later)
	equal(t, do(t, c, "GET", "{tag}"+name+":id:a"), any(later))
	add(t, q, 3, &AddOptions{ID: "b", At: time.Now().Add(50 * time.Millisecond)})
	job := next(t, collect(t, q, &WorkOptions{KeepFinished: Unlimited, MaxDeliveries: Unlimited}))
	equal(t, job, Job[int]{
		Data: 3, ID: "b", EntryID: job.EntryID, Delivery: 1, Queue: q.name,
		IdempotencyKey: job.IdempotencyKey, attempt: job.attempt,
	})
	equal(t, job.IdempotencyKey != "", true)
	eventually(t, func() bool { return groupFact(t, c, q.name, "leased") == int64(0) })
	equal(t, do(t, c, "XLEN", q.name), any(int64(1)))
}

type changingTrace struct{}

func (changingTrace) Inject(_ context.Context, fields map[string]string) {
	fields["traceparent"] = time.Now().String()
}

func (changingTrace) Extract(ctx context.Context, _ map[string]string) context.Context { return ctx }

func TestAnotherTraceDoesNotReplaceASchedule(t *testing.T) {
	t.Parallel()
	c, name := live(t, &Options{Propagator: changingTrace{}})
	q, daily := NewQueue[int](c, name, nil), &AddOptions{Every: Schedule{Name: "a", Cron: "0 9 * * *"}}
	equal(t, add(t, q, 1, daily), add(t, q, 1, daily))
}

func TestFailuresBecomeDeadLettersAndComeBack(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	q := NewQueue(c, name, &QueueOptions[string]{Validate: func(data string) error {
		if data == "" {
			return errors.New("empty")
		}
		return nil
	}})
	type death struct {
		reason     string
		deliveries int
	}
	raw := func(fields ...any) string {
		id, err := c.Append(t.Context(), name, fields...)
		check(t, err)
		return id
	}
	want := map[string]death{
		add(t, q, "panic", nil):  {"panic: boom", 2},
		add(t, q, "long", nil):   {"\uFFFD" + strings.Repeat("é", 126), 2},
		add(t, q, "nil", nil):    {"*fs.PathError: <nil>", 2},
		add(t, q, "exit", nil):   {errExited.Error(), 2},
		add(t, q, "reject", nil): {"no\nuse", 1},
		raw("other", 1):          {"the entry has no field data", 1},
		raw("data", ""):          {"the data is not JSON: unexpected end of JSON input", 1},
		raw("data", "\"\xff\""):  {"the data is not JSON: it is not UTF-8", 1},
		raw("data", `""`):        {"the data is not valid: empty", 1},
		raw("data", 1):           {"the data is not valid: " + json.Unmarshal([]byte("1"), new("")).Error(), 1},
	}
	failures := make(chan error, 99)
	options := &WorkOptions{Concurrency: 3, MaxDeliveries: 2, Backoff: &Backoff{}}
	options.OnFailure = func(err error, _ string, _ int) { failures <- err }
	stop, ended := work(t, q, options, func(_ context.Context, job Job[string]) error {
		switch job.Data {
		case "long":
			return errors.New("\xff" + strings.Repeat("é", 1<<20))
		case "exit":
			runtime.Goexit()
		case "nil":
			return (*fs.PathError)(nil)
		case "reject":
			return Unrecoverable(errors.New("no\nuse"))
		}
		panic("boom")
	})
	var letters []DeadLetter
	eventually(t, func() bool {
		letters, _ = q.DeadLetters(t.Context(), nil)
		return len(letters) == len(want)
	})
	stop()
	check(t, next(t, ended))
	equal(t, len(failures), 9)
	for _, letter := range letters {
		equal(t, death{letter.Reason, letter.Deliveries}, want[letter.EntryID])
	}
	page, err := q.DeadLetters(t.Context(), &DeadLettersOptions{After: letters[0].ID, Count: 2})
	check(t, err)
	equal(t, page, letters[1:3])
	count, err := q.Redrive(t.Context())
	check(t, err)
	equal(t, count, len(want))
	equal(t, do(t, c, "XLEN", name), any(int64(len(want))))
}

func TestAHugeJobIsDone(t *testing.T) {
	c, name := live(t, nil)
	q := NewQueue[string](c, name, nil)
	add(t, q, strings.Repeat("x", 5<<20), nil) // gRPC's usual limit is 4 MiB
	equal(t, len(next(t, collect(t, q, nil)).Data), 5<<20)
}

func TestAShutdownFinishesTheRunningJobs(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	other, _ := live(t, nil)
	q := NewQueue[int](c, name, nil)
	for i := range 5 {
		add(t, q, i, nil)
	}
	started, proceed := make(chan int, 9), make(chan struct{})
	options := &WorkOptions{Concurrency: 2, Lease: time.Second}
	_, ended := work(t, q, options, func(ctx context.Context, job Job[int]) error {
		started <- job.Data
		select {
		case <-proceed:
		case <-t.Context().Done():
		}
		_, err := c.Do(ctx, "PING")
		return err
	})
	equal(t, next(t, started)+next(t, started), 0+1)
	go c.Close()
	time.Sleep(1500 * time.Millisecond) // longer than the lease
	equal(t, groupFact(t, other, name, "leased"), any(int64(2)))
	close(proceed)
	check(t, next(t, ended))
	equal(t, do(t, other, "XLEN", name), any(int64(3)))
	equal(t, len(started), 0)
}

func TestAShutdownWithATimeoutPassesJobsOn(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	q := NewQueue[int](c, name, nil)
	add(t, q, 1, nil)
	contexts := make(chan context.Context, 1)
	options := &WorkOptions{ShutdownTimeout: 50 * time.Millisecond, Backoff: &Backoff{time.Hour, time.Hour}}
	options.Lease = time.Hour
	stop, ended := work(t, q, options, func(ctx context.Context, _ Job[int]) error {
		contexts <- ctx
		<-t.Context().Done()
		return nil
	})
	ctx := next(t, contexts)
	stop()
	check(t, next(t, ended))
	is(t, context.Cause(ctx), ErrLeaseLost)
	equal(t, next(t, collect(t, q, options)).Delivery, 1)
}

func TestJobsInTransitAreGivenBackUncounted(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	q := NewQueue[int](c, name, nil)
	const total = 600
	for range total {
		go q.Add(t.Context(), 1, nil)
	}
	done := make(chan int, 2*total)
	for len(done) < total {
		ctx, stop := context.WithTimeout(t.Context(), patience)
		check(t, q.Work(ctx, func(_ context.Context, job Job[int]) error {
			done <- job.Delivery
			stop()
			return nil
		}, &WorkOptions{Concurrency: 100}))
		equal(t, ctx.Err(), context.Canceled)
		equal(t, groupFact(t, c, name, "leased"), any(int64(0)))
	}
	for range total {
		equal(t, <-done, 1)
	}
}

func TestALostLeaseCancelsTheHandler(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	q := NewQueue[int](c, name, nil)
	id := add(t, q, 1, nil)
	causes := make(chan error, 9)
	stop, ended := work(t, q, nil, func(ctx context.Context, _ Job[int]) error {
		c.Do(ctx, "XCLAIM", name, workersGroup, "other", 0, id)
		select {
		case <-ctx.Done():
		case <-t.Context().Done():
		}
		causes <- context.Cause(ctx)
		return ctx.Err()
	})
	is(t, next(t, causes), ErrLeaseLost)
	stop()
	check(t, next(t, ended))
	equal(t, groupFact(t, c, name, "leased"), any(int64(1)))
}

func TestAWorkerOutlastsItsQueueButNotAnotherType(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	q := NewQueue[int](c, name, nil)
	seen := make(chan int, 9)
	_, ended := work(t, q, nil, func(ctx context.Context, job Job[int]) error {
		if job.Data == 0 {
			c.Do(ctx, "DEL", name)
		}
		seen <- job.Data
		return nil
	})
	for i := range 3 {
		add(t, q, i, nil)
		equal(t, next(t, seen), i)
		if i == 1 {
			time.Sleep(100 * time.Millisecond) // now it waits for a job
			do(t, c, "DEL", name)
		}
	}
	equal(t, groupFact(t, c, name, "lease"), any(int64(30_000)))
	do(t, c, "SET", name, "text")
	equal(t, hasCode(next(t, ended), "WRONGTYPE"), true)
}
