// Takes the requests of a handler for its cells to the node, and brings the answers back.

package slotcast

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"slotcast/internal/pb"
)

// A node takes frames of 32 MiB. The rest is room for the token, the names of other calls and the envelope.
const cellRequestBytesMax = commandBytesMax - 4<<10

var (
	errHandlerEnded = errors.New("slotcast: the handler of this job has returned")
	errNotParked    = errors.New("slotcast: the handler has returned ErrParked, but its own job waits for nothing")

	noCells = &pb.CellAnswer{Answer: &pb.CellAnswer_Error{Error: &pb.Error{
		Code: "ERR", Reason: "NOT_UPGRADED",
		Text: "ERR steps, sleeps, signals and children need cluster version 16: upgrade all nodes",
	}}}

	// unusedJournal marks an attempt whose handler has returned without asking for a cell.
	unusedJournal = &journal{}
)

// journal has the calls of one attempt. It is made by the first of them, and its fields need the worker's lock.
type journal struct {
	attempt *attempt
	calls   uint32             // how many have begun
	running map[*cellCall]bool // those that have not returned
	open    map[uint32]*cellRequest
	errors  stepErrors
	idle    sync.Cond
	recap   *recap // nil if the job has none

	answers      int           // how many calls have got their final answer
	lastAnswered *cellCall     // among those outside of all steps
	lastTurn     chan struct{} // it is closed when the call with the latest answer has ended
	ends         int           // how many calls have had their turn
	lastEnded    *cellCall
	endedAt      time.Time
	pauses       int

	parked      []string // the names that have got the answer `park`
	parkedCalls []*cellCall
	parkedAt    time.Time
	knowsParked map[string]bool // the goroutines that have got ErrParked from the node
	isLate      bool            // the node has been told of a late branch
	runsAgain   bool            // a step has ended since the first of them
	fatal       error           // ends the attempt, even if the handler ignores it

	hasReturned, dropsWaits, dropsChildren bool
	left                                   map[*cellCall]bool // the running calls that have lost no race when the handler returned
	ending                                 *ending            // nil until all calls have ended after the handler
}

// cellRequest stays open when its caller gives up, because its answer may still park the job.
type cellRequest struct {
	call        *cellCall
	wire        *pb.CellRequest
	size        int
	askedAt     time.Time
	outcomes    []*pb.ChildOutcome // of the parts so far
	answer      *pb.CellAnswer
	err         error // in place of an answer
	ended       chan struct{}
	hasNoCaller bool
	isCancelled bool // the handler no longer wants this wait, so it must not park the job
}

// openJournal returns nil if the handler has returned without one.
func (a *attempt) openJournal() *journal {
	if a.journal.Load() == nil {
		j := &journal{attempt: a, running: map[*cellCall]bool{}, open: map[uint32]*cellRequest{}, knowsParked: map[string]bool{}}
		j.idle.L = &a.worker.mu
		if a.leased.GetHasRecap() {
			j.recap = &recap{wanted: map[string]bool{}, failed: map[string]bool{}}
		}
		if a.journal.CompareAndSwap(nil, j) {
			context.AfterFunc(a.ctx.real(), func() {
				a.worker.mu.Lock()
				defer a.worker.mu.Unlock()
				j.refuseAll(context.Cause(a.ctx))
			})
		}
	}
	return a.usedJournal()
}

func (a *attempt) usedJournal() *journal {
	if j := a.journal.Load(); j != unusedJournal {
		return j
	}
	return nil
}

// closeJournal takes the error of the handler, and waits for the calls that still count. Only its first use does so.
func (a *attempt) closeJournal(err error) ending {
	if a.journal.Load() == unusedJournal || a.journal.CompareAndSwap(nil, unusedJournal) {
		return ending{}
	}
	j := a.journal.Load()
	if end, isFirst := j.awaitCalls(err); isFirst {
		if *end = j.endingOf(err); end.parked != nil {
			j.noteOutlasting(err, nil)
		}
	}
	return *j.ending
}

// awaitCalls drops the waits of goroutines that the handler has left behind, such as the losers of a race.
func (j *journal) awaitCalls(err error) (_ *ending, isFirst bool) {
	j.attempt.worker.mu.Lock()
	defer j.attempt.worker.mu.Unlock()
	if j.hasReturned {
		return j.ending, false
	}
	j.hasReturned, j.dropsWaits, j.dropsChildren = true, j.parked == nil, j.parked == nil && err != nil
	j.left = map[*cellCall]bool{}
	for call := range j.running {
		j.left[call] = call.inside == nil && j.previousOf(call) == ""
	}
	for _, r := range j.open {
		if j.drops(r) {
			j.refuse(r, errHandlerEnded)
		}
	}
	for len(j.running) > 0 || len(j.open) > 0 {
		j.idle.Wait()
	}
	j.ending = new(ending)
	return j.ending, true
}

func (j *journal) drops(r *cellRequest) bool {
	return j.dropsWaits && r.isWait() || j.dropsChildren && r.wire.GetChildren() != nil
}

func (r *cellRequest) isWait() bool { return r.wire.GetSleep() != nil || r.wire.GetSignal() != nil }

// settle takes the error of the handler, and returns what becomes of the job.
func (a *attempt) settle(err error) error {
	switch end := a.closeJournal(err); {
	case end.parked != nil:
		return ErrParked
	case end.failure != nil:
		return end.failure
	case err != nil && wraps(err, ErrParked):
		return errNotParked
	}
	return err
}

// ask returns a final answer in the call's turn. A cancellation by ErrParked ends no wait, since that parks too.
func (j *journal) ask(ctx context.Context, c *cellCall, wire *pb.CellRequest) (*pb.CellAnswer, error) {
	isCancelled := func() bool { return ctx.Err() != nil && !wraps(context.Cause(ctx), ErrParked) }
	if isCancelled() {
		return nil, context.Cause(ctx)
	}
	r := &cellRequest{call: c, wire: wire, askedAt: time.Now(), ended: make(chan struct{})}
	if err := j.submit(r); err != nil {
		return nil, err
	}
	select {
	case <-r.ended:
	case <-ctx.Done():
		if isCancelled() && j.giveUp(r, ctx.Err()) {
			return nil, context.Cause(ctx)
		}
		<-r.ended
	}
	if r.err != nil {
		return nil, c.stopSteps(r.err)
	}
	if c.turn != nil {
		c.awaitTurn()
		// In the run that has cancelled this wait, its answer had not come yet.
		if !r.answer.GetPark() && isCancelled() {
			return nil, context.Cause(ctx)
		}
	}
	return r.answer, nil
}

// giveUp returns false if the answer has come meanwhile.
func (j *journal) giveUp(r *cellRequest, reason error) bool {
	j.attempt.worker.mu.Lock()
	defer j.attempt.worker.mu.Unlock()
	r.hasNoCaller = j.open[r.wire.Call] == r
	r.isCancelled = r.isWait() && reason == context.Canceled && j.parked == nil
	return r.hasNoCaller
}

func (j *journal) submit(r *cellRequest) error {
	a, w := j.attempt, j.attempt.worker
	r.size = proto.Size(r.wire)
	w.mu.Lock()
	defer w.mu.Unlock()
	for step := r.call.inside; step != nil; step = step.inside {
		r.wire.Within = append(r.wire.Within, step.number)
	}
	if slices.Reverse(r.wire.Within); !r.call.hasAsked {
		r.wire.Caught = j.errors.pending()
		r.size += proto.Size(&pb.CellRequest{Caught: r.wire.Caught})
	}
	if r.size > cellRequestBytesMax {
		return Unrecoverable(invalid("the request for %.80q has %d bytes, and the limit is 32 MiB", r.wire.Name, r.size))
	}
	switch j.open[r.wire.Call] = r; {
	case a.ctx.Err() != nil:
		j.refuse(r, context.Cause(a.ctx))
	case j.fatal != nil:
		j.refuse(r, j.fatal)
	case j.drops(r):
		j.refuse(r, errHandlerEnded)
	case w.hasAnswered && !w.servesCells:
		j.answer(r, noCells)
	default:
		if r.call.hasAsked = true; r.wire.Caught != nil {
			j.errors.leave(nil)
		}
		if j.recap == nil {
			j.send(r)
		} else {
			j.recap.held = append(j.recap.held, r)
			j.advanceRecap()
		}
	}
	return nil
}

// stalled returns the attempts whose requests have been open for too long, unless a node serves the worker.
func (w *worker) stalled() (attempts []*attempt) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.hasAnswered {
		return nil
	}
	isOld := func(r *cellRequest) bool { return time.Since(r.askedAt) >= defaultTimeout }
	for _, a := range w.held.byToken {
		if j := a.usedJournal(); j != nil && slices.ContainsFunc(j.unanswered(), isOld) {
			attempts = append(attempts, a)
		}
	}
	return attempts
}

// The functions below need the worker's lock, except for nextCells.

func (j *journal) send(r *cellRequest) {
	w := j.attempt.worker
	r.wire.Token, w.asking = w.held.tokenOf(j.attempt), append(w.asking, r)
	w.wakeSend.raise()
}

func (j *journal) answer(r *cellRequest, answer *pb.CellAnswer) {
	if r.wire.GetRecap() {
		j.close(r)
		j.recap.takePage(answer.GetRecap().GetCells())
		j.advanceRecap()
		return
	}
	if part := answer.GetChildren(); part != nil {
		if r.outcomes = append(r.outcomes[:min(int(part.First), len(r.outcomes))], part.Outcomes...); part.More {
			return
		}
		part.Outcomes = r.outcomes
	}
	if answer.EndsAttempt {
		j.abort(refusalOf(answer))
		return
	}
	_, isResult := r.wire.Kind.(*pb.CellRequest_Result)
	switch goesOn := r.wire.GetStep() && !r.wire.Failed && answer.GetEmpty(); {
	case goesOn || answer.GetError() != nil:
	case answer.GetPark():
		if !r.isCancelled {
			j.parkedCalls = append(j.parkedCalls, r.call)
			j.parked, j.parkedAt = append(j.parked, r.wire.Name), cmp.Or(j.parkedAt, time.Now())
		}
		j.giveTurn(r)
	default:
		c := r.call
		j.answers++
		c.previous, c.answerNumber, *j.lastAnsweredBeside(c) = j.previousOf(c), j.answers, c
		if j.giveTurn(r); isResult {
			j.noteEnd(c)
		}
	}
	r.answer = answer
	j.close(r)
}

func (j *journal) giveTurn(r *cellRequest) {
	if !r.hasNoCaller {
		r.call.after, r.call.turn = j.lastTurn, make(chan struct{})
		j.lastTurn = r.call.turn
	}
}

// noteEnd takes a step that has a result or an error to record.
func (j *journal) noteEnd(step *cellCall) {
	step.hasEnded, j.runsAgain = true, j.parked != nil
	j.errors.leave(step)
}

func (j *journal) lastAnsweredBeside(c *cellCall) **cellCall {
	if c.inside != nil {
		return &c.inside.lastAnswered
	}
	return &j.lastAnswered
}

// previousOf names the last call beside this one that has got its final answer since this one began.
func (j *journal) previousOf(c *cellCall) string {
	if last := *j.lastAnsweredBeside(c); last != nil && last != c && last.answerNumber > c.answersBefore {
		return last.name
	}
	return c.previous
}

func (j *journal) close(r *cellRequest) {
	delete(j.open, r.wire.Call)
	if c := j.recap; c != nil {
		c.held = slices.DeleteFunc(c.held, func(each *cellRequest) bool { return each == r })
	}
	close(r.ended)
	j.idle.Broadcast()
}

func (j *journal) refuse(r *cellRequest, err error) {
	r.err = err
	j.close(r)
}

func (j *journal) refuseAll(err error) {
	for _, r := range j.open {
		j.refuse(r, err)
	}
}

// abort ends the attempt with an error that the handler must not go past.
func (j *journal) abort(err error) {
	j.fatal = cmp.Or(j.fatal, err)
	j.refuseAll(j.fatal)
}

// unanswered returns the requests that are open at the node, in the order of their calls.
func (j *journal) unanswered() (requests []*cellRequest) {
	for _, call := range slices.Sorted(maps.Keys(j.open)) {
		if r := j.open[call]; j.recap == nil || !slices.Contains(j.recap.held, r) {
			requests = append(requests, r)
		}
	}
	return requests
}

// takeCells fails the open requests if the first frame of a call shows that its node would never answer them.
func (w *worker) takeCells(frame *pb.JobServiceWorkResponse) {
	if !w.hasAnswered {
		if w.hasAnswered, w.servesCells = true, frame.ServesCells; !w.servesCells {
			for _, a := range w.held.byToken {
				if j := a.usedJournal(); j != nil {
					for _, r := range j.open {
						j.answer(r, noCells)
					}
				}
			}
		}
	}
	for _, answer := range frame.Cells {
		if a := w.held.byToken[answer.Token]; a != nil {
			if j := a.usedJournal(); j != nil && j.open[answer.Call] != nil {
				j.answer(j.open[answer.Call], answer)
			}
		}
	}
}

// nextCells returns the requests for a frame of their own, in which a large one is alone.
func (w *worker) nextCells() (cells []*pb.CellRequest) {
	w.mu.Lock()
	defer w.mu.Unlock()
	count, size := 0, 0
	for _, r := range w.asking {
		select {
		case <-r.ended:
			count++
			continue
		default:
		}
		if size += r.size + len(r.wire.Token); size > workFrameBytes && cells != nil {
			w.wakeSend.raise()
			break
		}
		r.wire.Previous = r.call.journal.previousOf(r.call)
		cells, count = append(cells, r.wire), count+1
	}
	w.asking = slices.Delete(w.asking, 0, count)
	return cells
}
