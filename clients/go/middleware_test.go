package slotcast

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

type proceed = func(context.Context) error

type contextKey struct{}

// Programs compare these.
var _ = []bool{Options{} == Options{}, Job[int]{} == Job[int]{}, DeadLetter{} == DeadLetter{}, AddOptions{} == AddOptions{}}

func adding(f wrapper[Adding]) *Options { return &Options{Middleware: &Middleware{Add: f}} }

func entries(t *testing.T, c *Client, stream string) (all [][]any) {
	for _, row := range as[[]any](do(t, c, "XRANGE", stream, "-", "+")) {
		all = append(all, as[[]any](as[[]any](row)[1]))
	}
	return all
}

func TestMiddlewareWrapsAddingAndHandlingFromTheOutside(t *testing.T) {
	t.Parallel()
	steps, handled := make(chan string, 99), make(chan Handling, 9)
	layer := func(name string) *Middleware {
		return &Middleware{
			Add: func(ctx context.Context, job *Adding, next proceed) error {
				job.Fields["by"] += name
				err := next(ctx)
				steps <- fmt.Sprintln(name, job.Data, job.EntryID != "", job.Duplicate)
				return err
			},
			Handle: func(ctx context.Context, job *Handling, next proceed) error {
				err := next(context.WithValue(ctx, contextKey{}, as[string](ctx.Value(contextKey{}))+name))
				handled <- *job
				return err
			},
		}
	}
	c, name := live(t, &Options{Middleware: Chain(layer("a"), nil, &Middleware{}, layer("b"))})
	q := NewQueue[int](c, name, nil)
	work(t, q, nil, Returning(func(ctx context.Context, _ Job[int]) (any, error) { return ctx.Value(contextKey{}), nil }))
	var result string
	check(t, q.Run(t.Context(), 7, &result, &AddOptions{ID: "x", Order: "o"}))
	equal(t, result, "ab")
	add(t, q, 8, &AddOptions{ID: "x"})
	for _, want := range []string{"b 7 true false\n", "a 7 true false\n", "b 8 true true\n", "a 8 true true\n"} {
		equal(t, next(t, steps), want)
	}
	job := next(t, handled)
	equal(t, job, Handling{name, "workers", 7, "x", job.EntryID, 1, map[string]string{"by": "ab"}, "ab", ""})
}

func TestJobsKeepTheirOrderThroughMiddleware(t *testing.T) {
	t.Parallel()
	var running, most, ended atomic.Int64
	c, name := live(t, adding(func(ctx context.Context, job *Adding, next proceed) error {
		most.Store(max(most.Load(), running.Add(1)))
		if job.Data.(int)%100 == 0 {
			time.Sleep(time.Millisecond)
		}
		defer ended.Add(1)
		defer running.Add(-1)
		return next(ctx)
	}))
	q, jobs := NewQueue[int](c, name, nil), make([]NewJob[int], 3*addManyStep)
	var calls []*PendingAdd
	for i := range 500 {
		calls = append(calls, q.AddAsync(t.Context(), i, nil))
	}
	for _, call := range calls {
		<-call.Done()
		check(t, second(call.Wait()))
	}
	equal(t, []int64{ended.Load(), c.backlog.bytes.Load()}, []int64{500, 0})
	for i := range jobs {
		jobs[i].Data = 500 + i
	}
	check(t, second(q.AddMany(t.Context(), jobs)))
	stored := entries(t, c, name)
	equal(t, []int{len(stored), int(ended.Load())}, []int{500 + len(jobs), 500 + len(jobs)})
	for i, fields := range stored {
		equal(t, fields, []any{"data", fmt.Sprint(i)})
	}
	equal(t, most.Load() <= 2*addManyStep, true)
}

func TestAddsWithMiddlewareDoNotWaitForEachOther(t *testing.T) {
	s := newScripted(t, 15)
	s.middleware.Add = func(ctx context.Context, _ *Adding, next proceed) error { return next(ctx) }
	q := NewQueue[int](s.Client, "plain", nil)
	var calls []*PendingAdd
	for i := range 100 {
		calls = append(calls, q.AddAsync(t.Context(), i, nil)) // the node answers none of them
	}
	s.cluster.close(ErrClosed)
	for _, call := range calls {
		is(t, second(call.Wait()), ErrClosed)
	}
}

func TestAnAddTellsWhatItsMiddlewareHasDone(t *testing.T) {
	t.Parallel()
	refused := errors.New("refused")
	setting := func(name, value string) wrapper[Adding] {
		return func(ctx context.Context, job *Adding, next proceed) error {
			job.Fields[name] = value
			next(ctx)
			return nil
		}
	}
	for title, each := range map[string]struct {
		wrap   wrapper[Adding]
		want   error
		stored int
	}{
		"never":        {func(context.Context, *Adding, proceed) error { return nil }, errNoNext, 0},
		"refusing":     {func(context.Context, *Adding, proceed) error { return refused }, refused, 0},
		"twice":        {func(ctx context.Context, _ *Adding, next proceed) error { next(ctx); return next(ctx) }, errNextAgain, 1},
		"an own field": {setting("id", "a"), ErrInvalid, 0},
		"no text":      {setting("a", "\xff"), ErrInvalid, 0},
	} {
		t.Run(title, func(t *testing.T) {
			c, name := live(t, adding(each.wrap))
			q := NewQueue[int](c, name, nil)
			is(t, second(q.Add(t.Context(), 1, nil)), each.want)
			is(t, second(q.AddAsync(t.Context(), 1, nil).Wait()), each.want)
			is(t, second(q.AddMany(t.Context(), make([]NewJob[int], 1))), each.want)
			equal(t, len(entries(t, c, name)), 3*each.stored)
		})
	}
}

func TestAddManyStopsAtAMiddlewareThatPanics(t *testing.T) {
	t.Parallel()
	c, name := live(t, adding(func(ctx context.Context, job *Adding, next proceed) error {
		if job.Data == 1 {
			panic("boom")
		}
		return next(ctx)
	}))
	added, err := NewQueue[int](c, name, nil).AddMany(t.Context(), []NewJob[int]{{Data: 0}, {Data: 1}, {Data: 2}})
	equal(t, err.Error(), "jobs[1]: panic: boom")
	equal(t, []error{added[0].Err, added[2].Err}, []error{nil, ErrNotSent})
	equal(t, len(entries(t, c, name)), 1)
}

type fixedTrace struct{ changingTrace }

func (fixedTrace) Inject(_ context.Context, fields map[string]string) {
	fields["traceparent"], fields["tracestate"], fields["b3"], fields["data"] = "old", "old", "old", "old"
}

func TestTheTraceOfAMiddlewareWinsAndComesLast(t *testing.T) {
	t.Parallel()
	options := adding(func(ctx context.Context, job *Adding, next proceed) error {
		job.Fields["traceparent"], job.Fields["zone"] = "new", time.Now().String()
		return next(ctx)
	})
	options.Propagator = fixedTrace{}
	c, name := live(t, options)
	q, daily := NewQueue[int](c, name, nil), &AddOptions{Every: Schedule{Name: "a", Interval: 24 * time.Hour}}
	add(t, q, 1, nil)
	fields := entries(t, c, name)[0]
	equal(t, fields, []any{"data", "1", "b3", "old", "zone", fields[5], "traceparent", "new"})
	equal(t, add(t, q, 2, daily), add(t, q, 2, daily))
}

func TestNoMiddlewareLosesAJob(t *testing.T) {
	t.Parallel()
	seen := make(chan string, 9)
	c, name := live(t, &Options{Middleware: &Middleware{Handle: func(ctx context.Context, job *Handling, next proceed) error {
		switch job.ID {
		case "never":
			return nil
		case "twice":
			next(ctx)
		case "exit":
			runtime.Goexit()
		}
		err := next(ctx)
		if job.ID == "unreadable" || job.ID == "slow" {
			seen <- err.Error()
		}
		return err
	}}})
	q := NewQueue[int](c, name, nil)
	var runs atomic.Int64
	options := &WorkOptions{MaxDeliveries: 1, OnFailure: func(err error, id string, _ int) {
		if id == "slow" {
			t.Error("a handler that has returned nil is reported with", err)
		}
	}}
	stop, ended := work(t, q, options, func(ctx context.Context, job Job[int]) error {
		if runs.Add(1); job.ID == "slow" {
			<-ctx.Done()
		}
		return nil
	})
	for id, want := range map[string]error{"never": errNoNext, "twice": errNextAgain, "exit": errExited} {
		dead, _ := errors.AsType[*DeadJobError](q.Run(t.Context(), 1, nil, &AddOptions{ID: id}))
		equal(t, dead.Reason, want.Error())
	}
	equal(t, runs.Load(), 1)
	is(t, NewQueue[string](c, name, nil).Run(t.Context(), "a", nil, &AddOptions{ID: "unreadable"}), ErrJobDead)
	equal(t, strings.HasPrefix(next(t, seen), "the data is not valid"), true)
	is(t, q.Run(t.Context(), 1, nil, &AddOptions{ID: "slow", Timeout: 50 * time.Millisecond}), ErrJobDead)
	equal(t, next(t, seen), ErrJobTimeout.Error())
	stop()
	check(t, next(t, ended))
}

func TestWorkDoesNotOutlastItsMiddleware(t *testing.T) {
	var late proceed
	is(t, around(t.Context(), func(_ context.Context, _ *int, next proceed) error {
		late = next
		return nil
	}, nil, nil), errNoNext)
	is(t, late(t.Context()), errNextAgain)

	begun, steps := make(chan bool), []string{}
	around(t.Context(), func(ctx context.Context, _ *int, next proceed) error {
		go next(ctx)
		<-begun
		return nil
	}, nil, func(context.Context) error {
		close(begun)
		time.Sleep(10 * time.Millisecond)
		steps = append(steps, "ended")
		return nil
	})
	equal(t, steps, []string{"ended"})
}

func TestAJobHasAtMost64FurtherFields(t *testing.T) {
	t.Parallel()
	seen := make(chan int, 1)
	c, name := live(t, &Options{Middleware: &Middleware{
		Add: func(ctx context.Context, job *Adding, next proceed) error {
			for i := range job.Data.(int) {
				job.Fields[fmt.Sprint("field", i)] = "x"
			}
			return next(ctx)
		},
		Handle: func(ctx context.Context, job *Handling, next proceed) error {
			seen <- len(job.Fields)
			return next(ctx)
		},
	}})
	q := NewQueue[int](c, name, nil)
	is(t, second(q.Add(t.Context(), 65, nil)), ErrInvalid)
	add(t, q, 64, &AddOptions{ID: "a", Order: "a", Timeout: time.Minute, KeepResult: true})
	collect(t, q, nil)
	equal(t, next(t, seen), 64)
}

func TestAFailureWithoutDataNamesOnlyTheTypeOfAValidatorsError(t *testing.T) {
	t.Parallel()
	seen := make(chan string, 9)
	c, name := live(t, &Options{Middleware: &Middleware{Handle: func(ctx context.Context, _ *Handling, next proceed) error {
		err := next(ctx)
		seen <- FailureWithoutData(err).String()
		return err
	}}})
	q := NewQueue(c, name, &QueueOptions[int8]{Validate: func(data int8) error {
		if data == 43 {
			panic(data)
		}
		return fmt.Errorf("%d is no card", data)
	}})
	collect(t, q, nil)
	for data, want := range map[string]string{
		"42": "*errors.errorString", "43": "panic", "4242": "*json.UnmarshalTypeError", "x": "*json.SyntaxError",
	} {
		check(t, second(c.Append(t.Context(), name, "data", data)))
		equal(t, next(t, seen), want)
	}
}
