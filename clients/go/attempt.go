package slotcast

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"slotcast/internal/pb"
)

// Progress waits this long for a newer value, since each one that is sent is a write.
const progressDelay = 50 * time.Millisecond

// attempt is one delivery of a job to a worker.
type attempt struct {
	*pb.LeasedJob
	worker *worker
	ctx    context.Context
	cancel context.CancelCauseFunc
	done   atomic.Pointer[pb.JobOutcome] // the outcome with its result, if there is one

	// These need the worker's lock.
	progress           []byte
	outcome            *pb.JobOutcome
	startedAt, endedAt time.Time // only a job with a time limit has them
}

func (a *attempt) id() string {
	for _, field := range a.Fields {
		if string(field.Name) == "id" { // it is not UTF-8
			return string(field.Value)
		}
	}
	return cmp.Or(a.Id, a.Entry)
}

// run ends in deferred calls, because the user's functions may end the goroutine.
func (a *attempt) run() {
	var handler func(context.Context) error
	var outcome *pb.JobOutcome
	err := errExited
	defer func() { a.finish(outcome) }()
	defer func() {
		switch {
		case a.ctx.Err() != nil:
			outcome = released(0) // the handler may have returned early because of that, with the work undone
		case err == nil:
			outcome = cmp.Or(a.done.Load(), &pb.JobOutcome{Outcome: &pb.JobOutcome_Done{}})
		case handler == nil:
			outcome = outcomeOf(Unrecoverable(err))
		default:
			outcome = outcomeOf(err)
		}
		if _, later := find[retryLater](err); err == nil || later {
			return
		}
		if report := a.worker.options.OnFailure; report != nil && handler != nil {
			a.log("slotcast: OnFailure has failed", catch(func() error {
				report(err, a.id(), int(a.Delivery))
				return nil
			}))
		} else if a.ctx.Err() == nil {
			a.log("slotcast: a job has failed", err)
		}
	}()
	err = catch(func() (err error) {
		if handler, err = a.worker.bind(a); err != nil {
			return err
		}
		ctx := a.worker.client.withTrace(a.ctx, entryOf(a.Entry, a.Fields))
		if a.Timeout != nil {
			a.start()
			defer a.stop()
		}
		return handler(ctx)
	})
}

// start tells the node that the handler begins, and with it the job's time limit.
func (a *attempt) start() {
	w := a.worker
	w.mu.Lock()
	defer w.mu.Unlock()
	if a.outcome == nil {
		a.startedAt, w.starts = time.Now(), append(w.starts, a)
		w.wakeSend.raise()
	}
}

func (a *attempt) stop() {
	now := time.Now()
	a.worker.mu.Lock()
	defer a.worker.mu.Unlock()
	a.endedAt = now
}

// elapsed needs the worker's lock. The time that an outcome waits for its frame does not count.
func (a *attempt) elapsed() time.Duration { return cmp.Or(a.endedAt, time.Now()).Sub(a.startedAt) }

// log ignores nil.
func (a *attempt) log(message string, err error) {
	if err == nil {
		return
	}
	facts := []any{"queue", a.Queue, "job", a.id(), "delivery", a.Delivery, "error", reasonOf(err)}
	if panicked, _ := find[*PanicError](err); panicked != nil {
		facts = append(facts, "stack", string(panicked.Stack))
	}
	slog.Error(message, facts...)
}

func (a *attempt) setResult(result any) {
	if !a.KeepResult {
		return
	}
	var text []byte
	err := catch(func() (err error) {
		text, err = marshalAtMost(result, resultBytesMax)
		return err
	})
	outcome := &pb.JobOutcome{Outcome: &pb.JobOutcome_Done{Done: text}}
	if err != nil {
		a.log("slotcast: the result of a job is dropped", err)
		outcome.Outcome = &pb.JobOutcome_DoneWithoutResult{DoneWithoutResult: reasonOf(err)}
	}
	a.done.Store(outcome)
}

func (a *attempt) setProgress(text []byte) {
	w := a.worker
	w.mu.Lock()
	defer w.mu.Unlock()
	if a.outcome != nil || a.Id == "" {
		return
	}
	if len(w.progress) == 0 {
		time.AfterFunc(progressDelay, w.wakeSend.raise)
	}
	a.progress, w.progress[a.Token] = text, text
}

// finish keeps the first outcome.
func (a *attempt) finish(outcome *pb.JobOutcome) {
	a.cancel(nil)
	w := a.worker
	w.mu.Lock()
	defer w.mu.Unlock()
	if a.outcome == nil {
		outcome.Token = a.Token
		a.outcome, w.outcomes = outcome, append(w.outcomes, outcome)
		w.running--
		w.wakeSend.raise()
		w.wakeDrain.raise()
	}
}
