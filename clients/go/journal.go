// Takes the requests of a handler for its cells to the node, and brings the answers back.

package slotcast

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"slotcast/internal/pb"
)

// A node takes frames of 32 MiB. The rest is room for the token and the envelope.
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
	attempt  *attempt
	calls    uint32 // how many have begun
	running  int    // those that have not returned
	open     map[uint32]*cellRequest
	parked   []string // the names that have got the answer `park`
	isClosed bool
	idle     sync.Cond
}

// cellRequest stays open when its caller gives up, because its answer may still park the job.
type cellRequest struct {
	wire     *pb.CellRequest
	size     int
	askedAt  time.Time
	outcomes []*pb.ChildOutcome // of the parts so far
	answer   *pb.CellAnswer     // nil if the attempt was cancelled
	ended    chan struct{}
}

// openJournal returns nil if the handler has returned without one.
func (a *attempt) openJournal() *journal {
	if a.journal.Load() == nil {
		j := &journal{attempt: a, open: map[uint32]*cellRequest{}, idle: sync.Cond{L: &a.worker.mu}}
		if a.journal.CompareAndSwap(nil, j) {
			context.AfterFunc(a.ctx.real(), func() {
				a.worker.mu.Lock()
				defer a.worker.mu.Unlock()
				j.answerAll(nil)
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

// closeJournal waits for running steps and open requests, and returns the cells that the job must wait for.
func (a *attempt) closeJournal() (parked []string) {
	if a.journal.Load() == unusedJournal || a.journal.CompareAndSwap(nil, unusedJournal) {
		return nil
	}
	j := a.journal.Load()
	a.worker.mu.Lock()
	defer a.worker.mu.Unlock()
	for j.running > 0 || len(j.open) > 0 {
		j.idle.Wait()
	}
	j.isClosed = true
	return j.parked
}

// settle takes the error of the handler. A job that must wait is parked, however its handler has ended.
func (a *attempt) settle(err error) error {
	switch {
	case a.closeJournal() != nil:
		return ErrParked
	case err != nil && wraps(err, ErrParked):
		return errNotParked
	}
	return err
}

func (j *journal) Begin() (call uint32, _ error) {
	j.attempt.worker.mu.Lock()
	defer j.attempt.worker.mu.Unlock()
	switch {
	case j.parked != nil:
		return 0, ErrParked
	case j.isClosed:
		return 0, errHandlerEnded
	}
	j.calls++
	j.running++
	return j.calls, nil
}

func (j *journal) End() {
	j.attempt.worker.mu.Lock()
	defer j.attempt.worker.mu.Unlock()
	j.running--
	j.idle.Broadcast()
}

func (j *journal) Ask(ctx context.Context, wire *pb.CellRequest) (*pb.CellAnswer, error) {
	r := &cellRequest{wire: wire, size: proto.Size(wire), askedAt: time.Now(), ended: make(chan struct{})}
	if r.size > cellRequestBytesMax {
		return nil, Unrecoverable(invalid("the request for %.80q has %d bytes, and the limit is 32 MiB", wire.Name, r.size))
	}
	j.submit(r)
	select {
	case <-r.ended:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if r.answer == nil {
		return nil, context.Cause(j.attempt.ctx)
	}
	return r.answer, nil
}

func (j *journal) submit(r *cellRequest) {
	a, w := j.attempt, j.attempt.worker
	w.mu.Lock()
	defer w.mu.Unlock()
	switch j.open[r.wire.Call] = r; {
	case a.ctx.Err() != nil:
		j.answer(r, nil)
	case w.hasAnswered && !w.servesCells:
		j.answer(r, noCells)
	default:
		r.wire.Token, w.asking = w.held.tokenOf(a), append(w.asking, r)
		w.wakeSend.raise()
	}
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

func (j *journal) answer(r *cellRequest, answer *pb.CellAnswer) {
	if part := answer.GetChildren(); part != nil {
		if r.outcomes = append(r.outcomes[:min(int(part.First), len(r.outcomes))], part.Outcomes...); part.More {
			return
		}
		part.Outcomes = r.outcomes
	}
	if answer.GetPark() {
		j.parked = append(j.parked, r.wire.Name)
	}
	r.answer = answer
	delete(j.open, r.wire.Call)
	close(r.ended)
	j.idle.Broadcast()
}

func (j *journal) answerAll(answer *pb.CellAnswer) {
	for _, r := range j.open {
		j.answer(r, answer)
	}
}

// unanswered returns the open requests in the order of their calls.
func (j *journal) unanswered() (requests []*cellRequest) {
	for _, call := range slices.Sorted(maps.Keys(j.open)) {
		requests = append(requests, j.open[call])
	}
	return requests
}

// takeCells fails the open requests if the first frame of a call shows that its node would never answer them.
func (w *worker) takeCells(frame *pb.JobServiceWorkResponse) {
	if !w.hasAnswered {
		if w.hasAnswered, w.servesCells = true, frame.ServesCells; !w.servesCells {
			for _, a := range w.held.byToken {
				if j := a.usedJournal(); j != nil {
					j.answerAll(noCells)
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
		cells, count = append(cells, r.wire), count+1
	}
	w.asking = slices.Delete(w.asking, 0, count)
	return cells
}
