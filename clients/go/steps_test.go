// Steps, sleeps, signals and children where the contract does not lead: Go's own API, and a node that the test plays.

package slotcast

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"slotcast/internal/pb"
)

var (
	parks   = &pb.CellAnswer{Answer: &pb.CellAnswer_Park{Park: true}}
	isEmpty = &pb.CellAnswer{Answer: &pb.CellAnswer_Empty{Empty: true}}
)

// played is a worker with one job, whose node is the test. It needs a bubble of synctest.
type played struct {
	*worker
	job      *attempt
	failures []error
}

func play(t *testing.T, middleware Middleware, handle handler[int]) *played {
	w, attempts := holding(t, seriesFrom(1))
	p := &played{worker: w, job: attempts[0]}
	w.client, w.servesCells = &Client{middleware: middleware}, true
	w.options.OnFailure = func(err error, _ string, _ int) { p.failures = append(p.failures, err) }
	w.queueName, w.read = strings.Clone, func(*attempt) (any, error) { return nil, nil }
	w.handle = func(ctx context.Context, a *attempt, _ any) error { return handle(ctx, Job[int]{attempt: a}) }
	go p.job.run()
	return p
}

// asked returns the requests of the next frame.
func (p *played) asked() []*pb.CellRequest {
	synctest.Wait()
	return p.nextCells()
}

func (p *played) answer(request *pb.CellRequest, answer *pb.CellAnswer) {
	given := &pb.CellAnswer{Token: request.Token, Call: request.Call, Answer: answer.Answer}
	given.Permanent, given.EndsAttempt = answer.Permanent, answer.EndsAttempt
	p.take(&pb.JobServiceWorkResponse{ServesCells: true, Cells: []*pb.CellAnswer{given}}, nil)
	time.Sleep(firstPause)
	synctest.Wait()
}

func TestAJobParksWhateverElseItsHandlerEndsWith(t *testing.T) {
	for _, end := range []func() error{
		func() error { return nil },
		func() error { return Unrecoverable(errors.New("no")) },
		func() error { panic("no") },
		func() error { runtime.Goexit(); return nil },
	} {
		hiding := Middleware{Handle: func(ctx context.Context, _ *Handling, next func(context.Context) error) error {
			if err := next(ctx); err != ErrParked || !IsRetryLater(err) {
				t.Errorf("the middleware has got %v", err)
			}
			return errors.New("its own")
		}}
		for _, middleware := range []Middleware{{}, hiding} {
			synctest.Test(t, func(t *testing.T) {
				p := play(t, middleware, func(ctx context.Context, job Job[int]) error {
					job.Sleep(ctx, "nap", time.Hour)
					job.Sleep(ctx, "later", time.Hour)
					return end()
				})
				p.answer(p.asked()[0], parks)
				equal(t, p.job.outcome.GetParked().GetCells(), []string{"nap"})
				equal(t, len(p.asked())+len(p.failures), 0)
			})
		}
	}
}

func TestAnOutcomeWaitsForTheStepsThatTheHandlerHasLeftButNotForItsWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release, left := make(chan error), make(chan Job[int], 1)
		p := play(t, Middleware{}, func(ctx context.Context, job Job[int]) error {
			go job.Step(ctx, "slow", func(context.Context) error { return <-release })
			time.Sleep(time.Second)
			briefly, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			left <- job
			return job.Sleep(briefly, "nap", time.Hour)
		})
		p.answer(p.asked()[0], isEmpty)
		time.Sleep(time.Minute)
		equal(t, []any{len(p.asked()), p.job.outcome == nil}, []any{0, true})
		release <- nil
		result := p.asked()[0]
		equal(t, []any{result.Name, result.Call, result.Token}, []any{"slow", uint32(1), "a7z"})
		p.answer(result, &pb.CellAnswer{Answer: &pb.CellAnswer_Value{}})
		equal(t, p.failures, []error{context.DeadlineExceeded})
		is(t, (<-left).Sleep(t.Context(), "after", 0), errHandlerEnded)
	})
}

func TestAStepParksWithACallInsideItEvenIfItsFunctionDropsTheError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var inner, late error
		p := play(t, Middleware{}, func(ctx context.Context, job Job[int]) error {
			go func() {
				late = job.Step(ctx, "late", func(ctx context.Context) error {
					time.Sleep(time.Minute)
					job.Sleep(ctx, "never asked for", time.Hour)
					return nil
				})
			}()
			return job.Step(ctx, "outer", func(ctx context.Context) error {
				inner = job.Step(ctx, "inner", func(ctx context.Context) error {
					job.Sleep(ctx, "nap", time.Hour)
					return nil
				})
				return nil
			})
		})
		defer p.job.ctx.cancel(ErrLeaseLost)
		for _, request := range p.asked() {
			p.answer(request, isEmpty)
		}
		p.answer(p.asked()[0], isEmpty)
		p.answer(p.asked()[0], parks)
		time.Sleep(time.Hour)
		for range 2 {
			for _, request := range p.asked() {
				equal(t, request.Failed, true)
				p.answer(request, isEmpty)
			}
		}
		equal(t, p.job.outcome.GetParked().GetCaught(), nil)
		equal(t, []error{inner, late}, []error{ErrParked, ErrParked})
		equal(t, p.job.outcome.GetParked().GetCells(), []string{"nap"})
	})
}

func TestAStrayErrParkedIsAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := play(t, Middleware{}, func(context.Context, Job[int]) error { return ErrParked })
		synctest.Wait()
		equal(t, p.job.outcome.GetFailed(), errNotParked.Error())
		is(t, Job[int]{attempt: p.job}.Sleep(t.Context(), "after", 0), errHandlerEnded)
	})
}

func TestACancellationEndsOpenRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := play(t, Middleware{}, func(_ context.Context, job Job[int]) error { return job.Sleep(t.Context(), "nap", 1) })
		synctest.Wait()
		p.take(&pb.JobServiceWorkResponse{Cancelled: []*pb.JobCancellation{{Token: "a7z", Reason: "removed"}}}, nil)
		equal(t, len(p.asked()), 0)
		equal(t, p.failures, []error{ErrJobRemoved})
		equal(t, p.job.outcome.GetReleased() != nil, true)
	})
}

func TestAShutdownGivesUpARequestOnlyWhileNoNodeAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := play(t, Middleware{}, func(ctx context.Context, job Job[int]) error { return job.Sleep(ctx, "nap", 1) })
		defer p.job.ctx.cancel(ErrLeaseLost)
		p.wakeDrain = newSignal()
		go p.drain()
		time.Sleep(time.Minute)
		equal(t, p.job.ctx.Err(), nil)
		p.reopen()
		time.Sleep(time.Minute)
		equal(t, context.Cause(p.job.ctx), ErrLeaseLost)
	})
}

func TestASignalWithoutAValueIsTrueIfItsTypeCanBe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []any
		p := play(t, Middleware{}, func(ctx context.Context, job Job[int]) error {
			flag, _, _ := WaitFor[bool](ctx, job, "a", 0)
			text, ok, err := WaitFor[string](ctx, job, "b", 0)
			got = []any{flag, text, ok, err}
			return nil
		})
		for range 2 {
			p.answer(p.asked()[0], &pb.CellAnswer{Answer: &pb.CellAnswer_Value{}})
		}
		equal(t, got, []any{true, "", true, nil})
	})
}

func TestChildrenContinueATraceThatTheirParentsWorkerDoesNotRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parent := &pb.LeasedJob{Token: "t", Fields: []*pb.Field{{Name: []byte("traceparent"), Value: []byte("00-a")}}}
		w, attempts := holding(t, parent)
		w.servesCells = true
		defer attempts[0].ctx.cancel(ErrLeaseLost)
		go Children[int](t.Context(), Job[int]{attempt: attempts[0]}, "c", NewQueue[int](&Client{}, "kids", nil), []int{1}, nil)
		synctest.Wait()
		equal(t, fmt.Sprint(w.nextCells()[0].GetChildren().Jobs[0].Fields), fmt.Sprint(parent.Fields))
	})
}

func TestANewCallRepeatsARequestWithoutAWholeAnswer(t *testing.T) {
	part := func(first uint32, result string, more bool) *pb.CellAnswer {
		outcomes := []*pb.ChildOutcome{{State: "done", Result: []byte(result)}}
		return &pb.CellAnswer{Answer: &pb.CellAnswer_Children{Children: &pb.ChildOutcomes{First: first, Outcomes: outcomes, More: more}}}
	}
	synctest.Test(t, func(t *testing.T) {
		var results []int
		p := play(t, Middleware{}, func(ctx context.Context, job Job[int]) (err error) {
			results, _ = Children[int](ctx, job, "c", NewQueue[int](&Client{}, "kids", nil), []int{1, 2}, nil)
			return job.Sleep(ctx, "nap", 1)
		})
		p.answer(p.asked()[0], part(0, "9", true))
		p.reopen()
		again := p.asked()[0]
		p.answer(again, part(0, "3", true))
		p.answer(again, part(1, "4", false))
		equal(t, results, []int{3, 4})

		p.reopen()
		p.take(&pb.JobServiceWorkResponse{Ready: true}, nil) // this node is older
		equal(t, len(p.asked()), 0)
		equal(t, []bool{hasReason(p.failures[0], "NOT_UPGRADED"), IsUnrecoverable(p.failures[0])}, []bool{true, false})
	})
}

func TestALargeRequestHasAFrameOfItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := play(t, Middleware{}, func(ctx context.Context, job Job[int]) error {
			for _, size := range []int{1, 1, workFrameBytes, workFrameBytes, 1} {
				go job.Sleep(ctx, strings.Repeat("x", size), 1)
				time.Sleep(time.Second)
			}
			<-ctx.Done()
			return nil
		})
		time.Sleep(time.Minute)
		equal(t, []int{len(p.asked()), len(p.asked()), len(p.asked()), len(p.asked())}, []int{2, 1, 1, 1})
		p.job.ctx.cancel(ErrLeaseLost)
	})
}

func TestWhatNoAttemptCouldSendOrReadIsPermanent(t *testing.T) {
	ctx, job := t.Context(), Job[int]{}
	kids := NewQueue(&Client{}, "kids", &QueueOptions[int]{Validate: func(n int) error { return map[int]error{2: ErrClosed}[n] }})
	children := func(q *Queue[int], all ChildOptions, items ...int) error {
		return second(Children[int](ctx, job, "c", q, items, &ChildrenOptions{All: all}))
	}
	for text, err := range map[string]error{
		`hold the result of the step "a"`: second(Step(ctx, job, "a", func(context.Context) (float64, error) { return math.NaN(), nil })),
		`the step "b" is not valid`:       second(Step(ctx, job, "b", func(context.Context) (fmt.Stringer, error) { return time.Hour, nil })),
		`"\xff" is not UTF-8`:             job.Sleep(ctx, "\xff", 1),
		`child 1 of "c"`:                  children(kids, ChildOptions{}, 1, 2),
		"Order is not UTF-8":              children(kids, ChildOptions{Order: "\xff"}, 1),
		"only one of":                     children(kids, ChildOptions{Delay: 1, At: time.Now()}, 1),
		"is nil":                          children(nil, ChildOptions{}),
		"is empty":                        children(NewQueue[int](&Client{}, "", nil), ChildOptions{}),
	} {
		if !IsUnrecoverable(err) || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want a permanent error with %s", err, text)
		}
	}
}

func TestChildrenPassThroughMiddlewareWithTheirOptions(t *testing.T) {
	t.Parallel()
	seen := make(chan string, 9)
	c, name := live(t, &Options{Middleware: &Middleware{
		Add: func(ctx context.Context, job *Adding, next func(context.Context) error) error {
			job.Fields["from"] = fmt.Sprint(job.Data)
			return next(ctx)
		},
		Handle: func(ctx context.Context, job *Handling, next func(context.Context) error) error {
			if strings.HasSuffix(job.Queue, "kids") {
				seen <- fmt.Sprint(job.Fields)
			}
			return next(ctx)
		},
	}})
	parents, kids, ctx := NewQueue[int](c, name, nil), NewQueue[int](c, name+"kids", nil), t.Context()
	later := time.Now().Add(time.Hour).Truncate(time.Millisecond)
	options := &ChildrenOptions{All: ChildOptions{Order: "all", At: later}, Each: func(i int) ChildOptions {
		return []ChildOptions{{Order: "own", Delay: 1}, {}}[i]
	}}
	work(t, kids, nil, Returning(func(_ context.Context, job Job[int]) (int, error) { return job.Data * 2, nil }))
	work(t, parents, nil, Returning(func(ctx context.Context, job Job[int]) ([]int, error) {
		if _, ok, err := WaitFor[struct{}](ctx, job, "go", Unlimited); !ok {
			return nil, err
		}
		return Children[int](ctx, job, "c", kids, []int{1, 2}, options)
	}))
	add(t, parents, 0, &AddOptions{ID: "a", KeepResult: true})
	eventually(t, func() bool { job, _ := parents.Get(ctx, "a"); return job.WaitsFor == "go" })
	check(t, second(parents.Signal(ctx, "a", "go", nil)))
	equal(t, next(t, seen), "map[from:1]")
	var parent JobInfo[int]
	eventually(t, func() bool { parent, _ = parents.Get(ctx, "a"); return parent.WaitsFor == "c" })
	prefix := parent.Cells[1].Children.IDPrefix
	child, err := kids.Get(ctx, prefix+"1")
	check(t, err)
	equal(t, []any{child.Order, child.DueAt.UnixMilli(), *child.Parent}, []any{"all", later.UnixMilli(), JobParent{name, "a"}})
	check(t, second(kids.Retry(ctx, prefix+"1")))
	var results []int
	check(t, parents.Wait(ctx, "a", &results))
	equal(t, results, []int{2, 4})
}

func TestTheRowsOfSignalsAndRemovals(t *testing.T) {
	ctx, tx := t.Context(), &notingTx{}
	plain, parts := NewQueue[int](&Client{}, "q", nil), NewQueue(&Client{}, "p", &QueueOptions[int]{Partitions: 2})
	for _, err := range []error{
		plain.SignalInTransaction(ctx, nil, "a", "go", 1),
		plain.SignalInTransaction(ctx, tx, "", "go", 1),
		plain.SignalInTransaction(ctx, tx, "a", "", 1),
		plain.SignalInTransaction(ctx, tx, "a", strings.Repeat("x", 257), 1),
		plain.SignalInTransaction(ctx, tx, "a", "go", strings.Repeat("x", 1<<20)),
		plain.RemoveInTransaction(ctx, tx, "\x00"),
		plain.Tenant("\xff").RemoveInTransaction(ctx, tx, "a"),
		plain.Group("audit").Tenant("acme").RemoveInTransaction(ctx, tx, "a"),
	} {
		is(t, err, ErrInvalid)
	}
	equal(t, tx.args, nil)
	check(t, plain.SignalInTransaction(ctx, tx, "a", "go", nil))
	equal(t, tx.args, []any{"q", "null", "a", nil, nil, `{"signal":"go"}`})
	check(t, parts.Tenant("acme").SignalInTransaction(ctx, tx, "b", "go", []int{1}))
	equal(t, tx.args, []any{"p", "[1]", "b", nil, nil, `{"partitions":2,"signal":"go","tenant":"acme"}`})
	check(t, plain.RemoveInTransaction(ctx, tx, "c"))
	equal(t, tx.args, []any{"q", "null", "c", nil, nil, `{"remove":true}`})
	check(t, parts.Tenant("acme").RemoveInTransaction(ctx, tx, "d"))
	equal(t, tx.args, []any{"p", "null", "d", nil, nil, `{"partitions":2,"remove":true,"tenant":"acme"}`})
}
