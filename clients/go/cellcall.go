// One call of a handler for a cell, from its beginning to its turn to end.

package slotcast

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"slotcast/internal/pb"
	"slotcast/internal/testjob"
)

const (
	// The nth pause since a call began takes this time divided by n, so that 1,000 parallel steps pause for 75 ms.
	firstPause = 10 * time.Millisecond
	// So many earlier pauses of the run count as one more, which bounds the pauses of a long run to about a second.
	earlierPausesPerStep = 20
)

// cellCall is one call of a handler for a cell. That of a step is in the context of the step's function.
type cellCall struct {
	journal *journal         // nil in a unit test
	double  *testjob.Journal // nil in a worker
	number  uint32
	name    string
	inside  *cellCall // nil unless a step's function has made the call
	// A step stops with any wait inside it, or a function that drops ErrParked would record its fallback for good.
	stoppedBy atomic.Pointer[error]

	// The other fields need the worker's lock.
	answersBefore, endsBefore, pausesBefore int       // the counts of the journal when the call began
	lastAnswered                            *cellCall // among the calls inside this step
	answerNumber                            int       // of its final answer
	previous                                string    // at the time of its final answer
	after, turn                             chan struct{}
	hasAsked, isReplayed                    bool
	hasEnded                                bool // it is a step whose result or error stands for all calls inside it
}

// source is the key of the running step in a context.
func (c *cellCall) source() any {
	if c.journal != nil {
		return c.journal
	}
	return c.double
}

func (c *cellCall) isWithin(step *cellCall) bool {
	return c.inside != nil && (c.inside == step || c.inside.isWithin(step))
}

func (c *cellCall) stopSteps(reason error) error {
	for step := c.inside; step != nil; step = step.inside {
		step.stoppedBy.Store(&reason)
	}
	return reason
}

// beginCall numbers a call of the handler. Unless it fails, end must follow.
func (j Job[T]) beginCall(ctx context.Context, name string) (*cellCall, error) {
	call := &cellCall{name: name}
	if !utf8.ValidString(name) {
		return nil, Unrecoverable(invalid("the name %.80q is not UTF-8", name))
	}
	if j.attempt != nil {
		if call.journal = j.attempt.openJournal(); call.journal == nil {
			return nil, errHandlerEnded
		}
	} else if j.recorder != nil {
		call.double = &j.recorder.Journal
	} else {
		call.double = new(testjob.Journal)
	}
	if call.inside, _ = ctx.Value(call.source()).(*cellCall); call.journal != nil {
		return call, call.journal.begin(call)
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	call.number = call.double.Begin()
	return call, nil
}

func (j *journal) begin(c *cellCall) error {
	j.attempt.worker.mu.Lock()
	defer j.attempt.worker.mu.Unlock()
	if j.ending == nil {
		j.errors.goOn()
	}
	switch {
	case j.fatal != nil:
		return c.stopSteps(j.fatal)
	case j.parked != nil:
		j.noteLate(0)
		return c.stopSteps(ErrParked)
	case j.ending != nil || j.hasReturned && c.inside == nil:
		return errHandlerEnded
	}
	j.calls++
	j.running[c] = true
	c.number, c.answersBefore, c.endsBefore, c.pausesBefore = j.calls, j.answers, j.ends, j.pauses
	return nil
}

// end passes the turn on, just before the handler gets what the call returns.
func (c *cellCall) end() {
	j := c.journal
	if j == nil {
		return
	}
	j.attempt.worker.mu.Lock()
	defer j.attempt.worker.mu.Unlock()
	if c.turn != nil {
		j.ends, j.lastEnded, j.endedAt = j.ends+1, c, time.Now()
		close(c.turn)
	}
	delete(j.running, c)
	j.idle.Broadcast()
}

// awaitTurn lets calls end in the order of their answers. Its pause lets the goroutine before it reach its channel.
func (c *cellCall) awaitTurn() {
	j := c.journal
	if c.after != nil {
		<-c.after
	}
	var pause time.Duration
	j.attempt.worker.mu.Lock()
	if j.ends > c.endsBefore && !j.lastEnded.isWithin(c) {
		n := 1 + j.pauses - c.pausesBefore + c.pausesBefore/earlierPausesPerStep
		if pause = firstPause/time.Duration(n) - time.Since(j.endedAt); pause > 0 {
			j.pauses++
		}
	}
	j.attempt.worker.mu.Unlock()
	time.Sleep(pause)
}

// ask turns the answers `park` and `error` into errors.
func (c *cellCall) ask(ctx context.Context, request *pb.CellRequest) (answer *pb.CellAnswer, err error) {
	if request.Call, request.Name = c.number, c.name; c.journal != nil {
		answer, err = c.journal.ask(ctx, c, request)
	} else {
		answer = c.double.Ask(request)
	}
	switch {
	case err != nil:
		return nil, err
	case answer.GetPark():
		c.journal.noteParkedGoroutine()
		return nil, c.stopSteps(ErrParked)
	case answer.GetError() != nil:
		return nil, refusalOf(answer)
	}
	return answer, nil
}

func refusalOf(answer *pb.CellAnswer) error {
	if answer.Permanent {
		return Unrecoverable(replyError(answer.GetError()))
	}
	return replyError(answer.GetError())
}

// step returns the stored result. It asks even if the context has ended, since an earlier run may have been quicker.
func (c *cellCall) step(ctx context.Context, run func(context.Context) ([]byte, error)) ([]byte, error) {
	lasting := context.WithoutCancel(ctx)
	answer, err := c.ask(lasting, &pb.CellRequest{Kind: &pb.CellRequest_Step{Step: true}})
	if thrown, ok := answer.GetAnswer().(*pb.CellAnswer_Thrown); ok {
		return nil, c.throwAgain(thrown.Thrown)
	} else if !answer.GetEmpty() {
		return answer.GetValue(), err
	}
	ctx = c.contextOfFunction(ctx)
	result, err := c.runFunction(ctx, run)
	if stop := c.stoppedBy.Load(); stop != nil {
		c.journal.noteOutlasting(err, c)
		err = *stop
	}
	if err == nil {
		if answer, err = c.ask(lasting, &pb.CellRequest{Kind: &pb.CellRequest_Result{Result: result}}); !IsUnrecoverable(err) {
			return answer.GetValue(), err
		}
	}
	isCancelled := ctx.Err() == context.Canceled && (wraps(err, context.Canceled) || wraps(err, context.Cause(ctx)))
	c.fail(err, stepEnd{IsCancelled: isCancelled})
	return nil, err
}

// runFunction also tells the node of a function that panics or ends its goroutine.
func (c *cellCall) runFunction(ctx context.Context, run func(context.Context) ([]byte, error)) (result []byte, err error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	hasReturned := false
	defer func() {
		if value := recover(); value != nil {
			c.fail(&PanicError{Value: value}, stepEnd{IsPanic: true})
			panic(value)
		} else if !hasReturned {
			c.fail(errExited, stepEnd{})
		}
	}()
	result, err = run(ctx)
	hasReturned = true
	return result, err
}

// contextOfFunction ignores a cancellation by ErrParked, as an errgroup makes it: a wait must not stop a step beside it.
func (c *cellCall) contextOfFunction(ctx context.Context) context.Context {
	_, hasDeadline := ctx.Deadline() // which a context of our own could not pass on with its cause
	if j := c.journal; j != nil && !hasDeadline && ctx.Done() != j.attempt.ctx.Done() {
		given := ctx
		own, cancel := context.WithCancelCause(context.WithoutCancel(given))
		follow := func() {
			if cause := context.Cause(given); !wraps(cause, ErrParked) {
				cancel(cause)
			}
		}
		if ctx = own; given.Err() != nil {
			follow()
		}
		stop := context.AfterFunc(given, follow)
		context.AfterFunc(j.attempt.ctx.real(), func() {
			stop()
			cancel(context.Cause(j.attempt.ctx))
		})
	}
	return context.WithValue(ctx, c.source(), c)
}

// fail waits for the turn of a step that has no result, and keeps its error for the handler's next call.
func (c *cellCall) fail(err error, end stepEnd) {
	j := c.journal
	if j == nil {
		return
	}
	isKept := c.stoppedBy.Load() == nil && !wraps(err, ErrParked)
	var record []byte
	if isKept {
		j.attempt.worker.mu.Lock()
		end.IsAlone = c.inside == nil && len(j.running) == 1 && j.previousOf(c) == ""
		inner := j.errors.filter(func(each *stepError) bool { return each.call.inside == c })
		j.attempt.worker.mu.Unlock()
		for _, each := range inner.foundIn(err) {
			end.From = append(append(end.From, each.call.name), each.From...)
		}
		record = recordOf(err, end)
	}
	// The handler gets the function's error, whatever the answer is.
	_, _ = c.ask(context.Background(), &pb.CellRequest{Kind: &pb.CellRequest_Step{Step: true}, Failed: true})
	if isKept {
		c.keep(&stepError{stepEnd: end, err: err, pending: &pb.CaughtError{Name: c.name, Error: record}})
	}
}

func (c *cellCall) keep(e *stepError) {
	j := c.journal
	if j == nil {
		return
	}
	j.attempt.worker.mu.Lock()
	defer j.attempt.worker.mu.Unlock()
	if e.call, e.calls = c, j.calls; e.pending != nil {
		e.pending.Previous = c.previous
		j.noteEnd(c)
	}
	j.errors = append(j.errors, e)
}

func (c *cellCall) throwAgain(record []byte) error {
	err, end, fault := revive(record)
	if fault != nil {
		fault = Unrecoverable(fmt.Errorf("the recorded error of the step %q cannot be made again: %w", c.name, fault))
		c.journal.attempt.worker.mu.Lock()
		defer c.journal.attempt.worker.mu.Unlock()
		c.journal.abort(fault)
		return fault
	}
	c.isReplayed = true
	if c.keep(&stepError{stepEnd: end, err: err, isSeen: true}); end.IsPanic {
		panicked, _ := errors.AsType[*PanicError](err)
		panic(panicked.Value)
	}
	return err
}
