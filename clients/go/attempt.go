package slotcast

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"slotcast/internal/pb"
)

// Progress waits this long for a newer value, since each one that is sent is a write.
const progressDelay = 50 * time.Millisecond

// plainDone is the outcome of all jobs that are done and have no result. It is never changed.
var plainDone = &pb.JobOutcome{Outcome: &pb.JobOutcome_Done{}}

// attempt is one delivery of a job to a worker. It is kept small, since each job leaves one as garbage.
type attempt struct {
	leased *pb.LeasedJob // of its whole series, if it has come in one
	number uint32        // in that series
	offset uint32        // of its values in that series
	serial uint64        // its place among the deliveries of its worker

	worker *worker
	ctx    *jobContext
	done   atomic.Pointer[pb.JobOutcome] // the outcome with its result, if there is one

	journal atomic.Pointer[journal] // nil until the handler asks for a cell, or returns

	handling *Handling       // nil without middleware
	inner    context.Context // the one that the handler has got, with the values of the middleware

	// These need the worker's lock.
	series   *heldSeries // nil once it is held by its token
	progress *[]byte
	outcome  *pb.JobOutcome
	timing   *timing // only a job with a time limit has it, once its handler has begun
}

type timing struct{ startedAt, endedAt time.Time }

func (a *attempt) id() string {
	return a.idOr(a.entry())
}

func (a *attempt) idOr(entry string) string {
	for _, field := range a.leased.Fields {
		if string(field.Name) == "id" { // it is not UTF-8
			return string(field.Value)
		}
	}
	return cmp.Or(a.ownID(), entry)
}

// run ends in deferred calls, because the user's functions may end the goroutine.
func (a *attempt) run() {
	a.inner = a.ctx
	var outcome *pb.JobOutcome
	err, isUnreadable := errExited, true
	defer func() { a.finish(outcome) }()
	defer func() {
		end := a.closeJournal(err)
		if end.failure != nil && !wraps(err, end.failure) {
			err = end.failure
		}
		switch {
		case a.ctx.Err() != nil:
			outcome = released(0) // the handler may have returned early because of that, with the work undone
		case end.parked != nil:
			outcome = &pb.JobOutcome{Outcome: &pb.JobOutcome_Parked{Parked: end.parked}}
		case err == nil:
			outcome = cmp.Or(a.done.Load(), plainDone)
		case isUnreadable:
			outcome = outcomeOf(Unrecoverable(err))
		default:
			outcome = outcomeOf(err)
			outcome.Rethrown, outcome.Recapped = end.rethrown, a.recapped()
		}
		if err != nil && end.parked == nil {
			a.report(err, isUnreadable)
		}
	}()
	wrap := a.worker.client.middleware.Handle
	if wrap != nil {
		a.handling = a.describe()
	}
	var data any
	unreadable := catch(func() (err error) {
		data, err = a.worker.read(a)
		return err
	})
	if _, hasPanicked := unreadable.(*PanicError); hasPanicked {
		unreadable = dataError{unreadable}
	}
	handle := a.worker.handle
	if isUnreadable = unreadable != nil; isUnreadable {
		refusal := Unrecoverable(unreadable)
		handle = func(context.Context, *attempt, any) error { return refusal }
	}
	err = catch(func() error {
		if client := a.worker.client; client.propagator != nil {
			a.inner = client.withTrace(a.ctx, a.fields())
		}
		if a.leased.Timeout != nil {
			a.start()
			defer a.stop()
		}
		if wrap != nil {
			return a.handleWithin(wrap, handle, data)
		}
		return a.settle(handle(a.inner, a, data))
	})
}

func (a *attempt) describe() *Handling {
	job := &Handling{
		Queue: a.worker.queueName(a.leased.Queue), Group: cmp.Or(a.worker.options.Group, workersGroup),
		ID: a.id(), EntryID: a.entry(), Delivery: int(a.leased.Delivery), Fields: map[string]string{},
		Tenant: a.leased.Tenant,
	}
	for _, field := range slices.Backward(a.fields()) {
		if name := string(field.Name); !isOwnField(name) {
			job.Fields[name] = string(field.Value)
		}
	}
	return job
}

// handleWithin shows the middleware that a cancelled attempt is no success, even if its handler returns nil.
func (a *attempt) handleWithin(wrap wrapper[Handling], handle boundHandler, data any) error {
	var cause error
	err := around(a.inner, wrap, a.handling, func(ctx context.Context) error {
		a.inner = ctx
		if err := a.settle(catch(func() error { return handle(ctx, a, data) })); err != nil {
			return err
		}
		cause = context.Cause(a.ctx)
		return cause
	})
	if cause != nil && wraps(err, cause) {
		return nil
	}
	return err
}

// report logs an error, unless OnFailure takes it or it only repeats a cancellation.
func (a *attempt) report(err error, isUnreadable bool) {
	switch onFailure := a.worker.options.OnFailure; {
	case IsRetryLater(err):
	case onFailure != nil && !isUnreadable:
		a.log(a.inner, "slotcast: OnFailure has failed", catch(func() error {
			onFailure(err, a.id(), int(a.leased.Delivery))
			return nil
		}))
	case a.ctx.Err() == nil || !wraps(err, context.Canceled) && !wraps(err, ErrLeaseLost):
		a.log(a.inner, "slotcast: a job has failed", err)
	}
}

// start tells the node that the handler begins, and with it the job's time limit.
func (a *attempt) start() {
	w := a.worker
	w.mu.Lock()
	defer w.mu.Unlock()
	if a.outcome == nil {
		a.timing, w.starts = &timing{startedAt: time.Now()}, append(w.starts, a)
		w.wakeSend.raise()
	}
}

func (a *attempt) stop() {
	now := time.Now()
	a.worker.mu.Lock()
	defer a.worker.mu.Unlock()
	if a.timing != nil {
		a.timing.endedAt = now
	}
}

// elapsed needs the worker's lock. The time that an outcome waits for its frame does not count.
func (a *attempt) elapsed() time.Duration {
	if a.timing.endedAt.IsZero() {
		return time.Since(a.timing.startedAt)
	}
	return a.timing.endedAt.Sub(a.timing.startedAt)
}

// fitsDone tells whether it is enough to name the job among the tokens of its series. It needs the worker's lock.
func (a *attempt) fitsDone() bool {
	return a.series != nil && a.outcome == plainDone && (a.timing == nil || a.elapsed() < a.leased.Timeout.AsDuration())
}

// log ignores nil.
func (a *attempt) log(ctx context.Context, message string, err error) {
	if err == nil {
		return
	}
	facts := []any{"queue", a.leased.Queue, "job", a.id(), "delivery", a.leased.Delivery, "error", reasonOf(err)}
	if _, isCause := err.(*leaseEnd); !isCause && err != ErrLeaseLost {
		facts = append(facts, "stack", FailureOf(err).String())
	}
	slog.ErrorContext(ctx, message, facts...)
}

func (a *attempt) setResult(result any) {
	if a.handling != nil {
		a.handling.Result = result
	}
	if !a.leased.KeepResult {
		return
	}
	var text []byte
	err := catch(func() (err error) {
		text, err = marshalAtMost(result, resultBytesMax)
		return err
	})
	outcome := &pb.JobOutcome{Outcome: &pb.JobOutcome_Done{Done: text}}
	if err != nil {
		a.log(a.inner, "slotcast: the result of a job is dropped", err)
		outcome.Outcome = &pb.JobOutcome_DoneWithoutResult{DoneWithoutResult: reasonOf(err)}
	}
	a.done.Store(outcome)
}

func (a *attempt) setProgress(text []byte) {
	w := a.worker
	w.mu.Lock()
	defer w.mu.Unlock()
	if a.outcome != nil || a.ownID() == "" {
		return
	}
	if len(w.progress) == 0 {
		time.AfterFunc(progressDelay, w.wakeSend.raise)
	}
	a.progress, w.progress[w.held.tokenOf(a)] = &text, text
}

// finish keeps the first outcome.
func (a *attempt) finish(outcome *pb.JobOutcome) {
	a.ctx.cancel(nil)
	w := a.worker
	w.mu.Lock()
	defer w.mu.Unlock()
	if a.outcome == nil {
		if a.outcome, w.ended = outcome, append(w.ended, a); len(w.ended) == 1 {
			w.wakeSend.raise()
		}
		if w.running--; w.running == 0 {
			w.wakeDrain.raise()
		}
	}
}
