// What the errors of steps and the order of answers do to an attempt, with a node that the test plays.

package slotcast

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"slotcast/internal/pb"
)

var isStored = &pb.CellAnswer{Answer: &pb.CellAnswer_Value{}}

func failing(err error) func(context.Context) error {
	return func(context.Context) error { return err }
}

func thrown(record []byte) *pb.CellAnswer {
	return &pb.CellAnswer{Answer: &pb.CellAnswer_Thrown{Thrown: record}}
}

// serve is a node for one run: it stores results and errors in cells, and parks waits once nothing else is asked.
func serve(t *testing.T, cells map[string]*pb.CellAnswer, handle handler[int]) (outcome *pb.JobOutcome) {
	synctest.Test(t, func(t *testing.T) {
		p, waits := play(t, Middleware{}, handle), []*pb.CellRequest{}
		store := func(caught []*pb.CaughtError) {
			for _, each := range caught {
				cells[each.Name] = thrown(each.Error)
			}
		}
		for round := 0; round < 100; round++ {
			for _, request := range p.asked() {
				store(request.Caught)
				if _, isResult := request.Kind.(*pb.CellRequest_Result); isResult {
					cells[request.Name] = isStored
				}
				if answer := cells[request.Name]; answer != nil {
					p.answer(request, answer)
				} else if request.GetStep() {
					p.answer(request, isEmpty)
				} else {
					waits = append(waits, request)
				}
			}
			for time.Sleep(time.Second); round > 20 && len(waits) > 0; waits = waits[1:] {
				p.answer(waits[0], parks)
			}
		}
		synctest.Wait()
		outcome = p.job.outcome
		store(outcome.GetParked().GetCaught())
		for _, name := range outcome.Rethrown {
			delete(cells, name)
		}
	})
	return outcome
}

// together is an errgroup with a context.
func together(ctx context.Context, branches ...func(context.Context) error) (first error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ends := make(chan error)
	for _, branch := range branches {
		go func() { ends <- branch(ctx) }()
	}
	for range branches {
		if err := <-ends; err != nil && first == nil {
			first = err
			cancel(err)
		}
	}
	return first
}

func TestACaughtErrorTakesTheSameBranchAfterASleep(t *testing.T) {
	cells, charged := map[string]*pb.CellAnswer{}, []string{}
	handle := func(ctx context.Context, job Job[int]) error {
		err := job.Step(ctx, "card", func(context.Context) error {
			charged = append(charged, "card")
			return fmt.Errorf("paying: %w", &cardError{Code: 51})
		})
		if card, ok := errors.AsType[*cardError](err); !ok || card.Code != 51 {
			return fmt.Errorf("another branch: %v", err)
		}
		job.Step(ctx, "wallet", func(context.Context) error { charged = append(charged, "wallet"); return nil })
		return job.Sleep(ctx, "nap", time.Hour)
	}
	equal(t, serve(t, cells, handle).GetParked().GetCells(), []string{"nap"})
	cells["nap"] = isEmpty
	equal(t, serve(t, cells, handle), plainDone)
	equal(t, charged, []string{"card", "wallet"})
}

func TestOnlyTheErrorThatEndsTheAttemptIsForgotten(t *testing.T) {
	for want, end := range map[string]func(a, b error) error{
		"[b]":   func(_, b error) error { return fmt.Errorf("undone: %w", b) },
		"[a b]": func(a, b error) error { return errors.Join(a, b) },
		"[]":    func(_, b error) error { return fmt.Errorf("its own: %v", b) },
	} {
		outcome := serve(t, map[string]*pb.CellAnswer{}, func(ctx context.Context, job Job[int]) error {
			a, b := job.Step(ctx, "a", failing(errOutage)), job.Step(ctx, "b", failing(errOutage))
			job.Step(ctx, "undo", failing(nil))
			return end(a, b)
		})
		equal(t, fmt.Sprint(outcome.Rethrown), want)
	}
}

func TestAnErrorOfANestedStepIsForgottenWithTheOuterOneInALaterRun(t *testing.T) {
	cells := map[string]*pb.CellAnswer{}
	handle := func(ctx context.Context, job Job[int]) error {
		err := job.Step(ctx, "outer", func(ctx context.Context) error {
			err := job.Step(ctx, "inner", failing(errOutage))
			job.Step(ctx, "undo", failing(nil))
			return err
		})
		if job.Sleep(ctx, "nap", time.Hour) != nil {
			return ErrParked
		}
		return err
	}
	serve(t, cells, handle)
	cells["nap"] = isEmpty
	equal(t, serve(t, cells, handle).Rethrown, []string{"inner", "outer"})
}

func TestAWaitHidesNoErrorOfAStep(t *testing.T) {
	for want, end := range map[string]func(step, wait error) error{
		"outage":                        func(step, wait error) error { return step },
		"outage (the handler has not r": func(step, wait error) error { return wait },
		"o":                             func(step, wait error) error { return errors.Join(wait, step) },
		"ou":                            func(step, wait error) error { return fmt.Errorf("%w %w", wait, step) },
	} {
		outcome := serve(t, map[string]*pb.CellAnswer{}, func(ctx context.Context, job Job[int]) error {
			waited := make(chan error)
			go func() { waited <- job.Sleep(ctx, "approval", time.Hour) }()
			return end(job.Step(ctx, "ask", failing(errOutage)), <-waited)
		})
		if !strings.HasPrefix(outcome.GetFailed(), want) {
			t.Errorf("got %v, want a failure with %s", outcome, want)
		}
	}
}

func TestAStepThatFailsAfterTheHandlerHasReturnedFailsTheAttempt(t *testing.T) {
	outcome := serve(t, map[string]*pb.CellAnswer{}, func(ctx context.Context, job Job[int]) error {
		go job.Step(ctx, "send", func(context.Context) error { time.Sleep(time.Minute); return errOutage })
		time.Sleep(time.Second)
		return nil
	})
	equal(t, strings.HasPrefix(outcome.GetFailed(), "outage"), true)
}

func TestAStepThatAGroupHasCancelledStaysSoUntilTheAttemptFails(t *testing.T) {
	cells, runs := map[string]*pb.CellAnswer{}, 0
	handle := func(ctx context.Context, job Job[int]) error {
		err := together(ctx, func(ctx context.Context) error {
			return job.Step(ctx, "slow", func(ctx context.Context) error { runs++; <-ctx.Done(); return ctx.Err() })
		}, func(ctx context.Context) error {
			return job.Sleep(ctx, "cancelled", time.Hour)
		}, func(ctx context.Context) error {
			return job.Step(ctx, "bad", failing(errOutage))
		})
		return errors.Join(job.Sleep(ctx, "nap", time.Hour), map[bool]error{true: err}[cells["nap"] != nil])
	}
	equal(t, serve(t, cells, handle).GetParked().GetCells(), []string{"nap"})
	cells["nap"] = isEmpty
	equal(t, slices.Contains(serve(t, cells, handle).Rethrown, "slow"), true)
	equal(t, runs, 1)
}

func TestAWaitInAGroupCancelsNoStep(t *testing.T) {
	cells := map[string]*pb.CellAnswer{}
	outcome := serve(t, cells, func(ctx context.Context, job Job[int]) error {
		return together(ctx, func(ctx context.Context) error {
			return job.Step(ctx, "slow", func(ctx context.Context) error { time.Sleep(time.Minute); return ctx.Err() })
		}, func(ctx context.Context) error {
			return job.Sleep(ctx, "nap", time.Hour)
		})
	})
	equal(t, []any{cells["slow"], outcome.GetParked().GetRunsAgain()}, []any{isStored, true})
}

func TestARecoveredPanicOfAStepComesAgain(t *testing.T) {
	cells, runs, seen := map[string]*pb.CellAnswer{}, 0, []any{}
	for range 2 {
		serve(t, cells, func(ctx context.Context, job Job[int]) error {
			func() {
				defer func() { seen = append(seen, recover()) }()
				job.Step(ctx, "a", func(context.Context) error { runs++; panic("no") })
			}()
			return job.Sleep(ctx, "nap", time.Hour)
		})
	}
	equal(t, append(seen, runs), []any{"no", "no", 1})
}

func TestAHandlerThatComparesWithEqualsFailsInsteadOfPayingTwice(t *testing.T) {
	cells := map[string]*pb.CellAnswer{}
	handle := func(ctx context.Context, job Job[int]) error {
		if err := job.Step(ctx, "card", failing(errOutage)); err != errOutage {
			return err
		}
		return job.Sleep(ctx, "nap", time.Hour)
	}
	serve(t, cells, handle)
	equal(t, strings.Contains(serve(t, cells, handle).GetRejected(), "errors.Is"), true)
}

func TestSomeErrorsEndTheAttemptEvenIfTheHandlerIgnoresThem(t *testing.T) {
	differs := &pb.CellAnswer{Answer: &pb.CellAnswer_Error{Error: &pb.Error{Text: "ERR they differ"}}, Permanent: true, EndsAttempt: true}
	for want, answer := range map[string]*pb.CellAnswer{"they differ": differs, "cannot be made again": thrown([]byte(`{}`))} {
		outcome := serve(t, map[string]*pb.CellAnswer{"a": answer}, func(ctx context.Context, job Job[int]) error {
			job.Step(ctx, "a", failing(nil))
			job.Step(ctx, "b", func(context.Context) error { t.Error("it has gone on"); return nil })
			return nil
		})
		equal(t, strings.Contains(outcome.GetRejected(), want), true)
	}
}

func TestCallsEndInTheOrderOfTheirAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ends := make(chan string, 1000)
		p := play(t, Middleware{}, func(ctx context.Context, job Job[int]) error {
			for i := range cap(ends) {
				go func() {
					job.Step(ctx, fmt.Sprint(i), failing(nil))
					ends <- fmt.Sprint(i)
				}()
			}
			time.Sleep(100 * time.Millisecond)
			return nil
		})
		frame, want := &pb.JobServiceWorkResponse{ServesCells: true}, []string{}
		for _, request := range slices.Backward(p.asked()) {
			frame.Cells = append(frame.Cells, &pb.CellAnswer{Token: request.Token, Call: request.Call, Answer: isStored.Answer})
			want = append(want, request.Name)
		}
		start := time.Now()
		p.take(frame, nil)
		for _, name := range want {
			equal(t, <-ends, name)
		}
		equal(t, time.Since(start) < 100*time.Millisecond, true)
		time.Sleep(time.Second)
	})
}

func TestOnlyAnotherGoroutineIsALateBranch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := play(t, Middleware{}, func(ctx context.Context, job Job[int]) error {
			time.AfterFunc(time.Minute, func() { job.Step(ctx, "late", failing(nil)) })
			job.Sleep(ctx, "nap", time.Hour)
			return job.Step(ctx, "cleanup", failing(nil))
		})
		p.answer(p.asked()[0], parks)
		equal(t, p.nextFrame().Late, nil)
		time.Sleep(time.Hour)
		late := p.nextFrame().Late[0]
		equal(t, []any{late.Token, late.Cell, late.After.AsDuration()}, []any{"a7z", "nap", time.Minute})
	})
}

func TestAHandlerThatOutlastsALosingWaitGetsAnotherRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := play(t, Middleware{}, func(ctx context.Context, job Job[int]) error {
			go job.Sleep(ctx, "loser", time.Hour)
			time.Sleep(time.Millisecond)
			job.Step(ctx, "winner", failing(nil))
			time.Sleep(time.Minute)
			return nil
		})
		time.Sleep(time.Second)
		asked := p.asked()
		p.answer(asked[1], isStored)
		p.answer(asked[0], parks)
		time.Sleep(time.Hour)
		equal(t, p.nextFrame().Late[0].After.AsDuration() > time.Minute, true)
	})
}

func TestARecordedErrorIsForgottenIfTheHandlerReturnsWhatIsOrAsHasFound(t *testing.T) {
	for _, pick := range []func(error) error{
		func(err error) error { card, _ := errors.AsType[*cardError](err); return card },
		func(err error) error { return map[bool]error{true: errStolen}[errors.Is(err, errStolen)] },
	} {
		cells := map[string]*pb.CellAnswer{}
		handle := func(ctx context.Context, job Job[int]) error {
			picked := pick(job.Step(ctx, "card", failing(errStolen)))
			if err := job.Sleep(ctx, "nap", time.Hour); err != nil {
				return err
			}
			return fmt.Errorf("giving up: %w", picked)
		}
		serve(t, cells, handle)
		cells["nap"] = isEmpty
		equal(t, serve(t, cells, handle).Rethrown, []string{"card"})
	}
}

func TestAnErrorThatDoesNotEqualItselfIsForgottenToo(t *testing.T) {
	outcome := serve(t, map[string]*pb.CellAnswer{}, func(ctx context.Context, job Job[int]) error {
		err := job.Step(ctx, "read", failing(badReading{math.NaN()}))
		job.Step(ctx, "undo", failing(nil))
		return err
	})
	equal(t, outcome.Rethrown, []string{"read"})
}
