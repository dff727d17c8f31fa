package slotcast

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"slotcast/internal/pb"
)

const (
	// A frame is sent when it reaches this, so it may have one result more.
	workFrameBytes = 1 << 20
	// A large job on a slow link looks like silence too. So each silence doubles the patience for a while, and
	// node.watch still finds a node that hangs.
	silencesMax, silencesTime = 8, 10 * time.Minute
)

// errRelocated ends the calls at the leader of a name that has turned out to have partitions.
var errRelocated = errors.New("slotcast: the queue has partitions")

var cancelCauses = map[string]error{"timeout": ErrJobTimeout, "removed": ErrJobRemoved}

// call makes one call of JobService.Work, and logs if such calls keep failing.
func (w *worker) call(ctx context.Context, n *node) error {
	err := w.converse(ctx, n)
	w.mu.Lock()
	w.hasAnswered = false
	w.mu.Unlock()
	if w.slot != everySlot && w.open.Partitions[0] > 0 && !isPermanent(err) {
		w.slot = everySlot
		return errRelocated
	}
	if now := time.Now(); w.warnAt.IsZero() {
		w.warnAt = now.Add(warnAfter)
	} else if now.After(w.warnAt) && ctx.Err() == nil {
		w.warnAt = now.Add(warnEvery)
		w.warn("slotcast: a worker cannot reach a node that serves it (still trying)", "error", err)
	}
	return err
}

func (w *worker) converse(calling context.Context, n *node) error {
	var sending sync.WaitGroup
	defer sending.Wait()
	ctx, hangUp := untilEither(n.ctx, calling)
	defer hangUp()
	call, err := n.open(ctx, jobService+"Work")
	if err != nil {
		return err
	}
	open := w.reopen()
	sending.Go(func() { w.send(ctx, call, open) })
	patience := defaultTimeout
	silence := time.AfterFunc(math.MaxInt64, hangUp)
	for {
		var frame pb.JobServiceWorkResponse
		if time.Since(w.silentAt) > silencesTime {
			w.silences = 0
		}
		silence.Reset(patience << w.silences)
		err := call.receiveOfJobs(&frame)
		if !silence.Stop() {
			w.silences, w.silentAt = min(w.silences+1, silencesMax), time.Now()
			return linkError{n.address, "the node is silent"}
		}
		if err != nil {
			return err
		}
		patience, w.warnAt = cmp.Or(frame.Ping.AsDuration(), patience), time.Time{}
		arrived, err := attemptsOf(frame.Jobs)
		if err != nil {
			return linkError{n.address, err.Error()}
		}
		cancelled := w.take(&frame, arrived)
		w.launch(arrived)
		for _, a := range cancelled {
			a.log(a.ctx, "slotcast: a job is cancelled", context.Cause(a.ctx))
		}
		for _, warning := range frame.Warnings {
			w.warn("slotcast: a node warns a worker", "warning", warning)
		}
	}
}

// reopen makes all that is unconfirmed due again. It ends all series, since the next node may be too old to know them.
func (w *worker) reopen() *pb.WorkOpen {
	w.mu.Lock()
	defer w.mu.Unlock()
	open := proto.CloneOf(w.open)
	open.Relocates = w.slot != everySlot
	w.starts, w.ended, w.asking, w.hasAnswered = nil, nil, nil, false
	for _, a := range w.held.all() {
		token := w.held.tokenOf(a)
		open.Held = append(open.Held, token)
		if a.timing != nil {
			w.starts = append(w.starts, a)
		}
		if a.progress != nil {
			w.progress[token] = *a.progress
		}
		if a.outcome != nil {
			w.ended = append(w.ended, a)
		}
		if j := a.usedJournal(); j != nil {
			w.asking = append(w.asking, j.unanswered()...)
		}
	}
	return open
}

func (w *worker) take(frame *pb.JobServiceWorkResponse, arrived []*attempt) (cancelled []*attempt) {
	for _, a := range arrived {
		w.serial++
		a.worker, a.serial, a.ctx = w, w.serial, &jobContext{root: w.root}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, tokens := range frame.ConfirmedSeries {
		w.held.confirmSeries(tokens)
	}
	for _, token := range frame.Confirmed {
		w.held.confirm(token)
	}
	for _, each := range frame.Cancelled {
		if a := w.held.find(each.Token); a != nil && a.ctx.Err() == nil {
			a.ctx.cancel(cmp.Or(cancelCauses[each.Reason], ErrLeaseLost))
			cancelled = append(cancelled, a)
		}
	}
	w.takeCells(frame)
	w.held.add(arrived)
	w.running += len(arrived)
	if frame.Ping != nil {
		w.pinged = true
		w.wakeSend.raise()
	}
	copy(w.open.Partitions, frame.Partitions)
	w.open.Resumes = w.open.Resumes || frame.Ready
	return cancelled
}

func (w *worker) send(ctx context.Context, call stream, open *pb.WorkOpen) {
	for ; ; open = nil {
		frame := w.nextFrame()
		frame.Open, frame.Drain = open, w.taking.Err() != nil
		if proto.Size(frame) > 0 {
			call.send(frame)
		}
		if cells := w.nextCells(); cells != nil {
			call.send(&pb.JobServiceWorkRequest{Cells: cells})
		}
		select {
		case <-w.wakeSend:
			w.gather()
		case <-ctx.Done():
			return
		}
	}
}

func (w *worker) nextFrame() *pb.JobServiceWorkRequest {
	w.mu.Lock()
	defer w.mu.Unlock()
	frame, size := &pb.JobServiceWorkRequest{Late: w.late}, 0
	for _, a := range w.starts {
		if !a.fitsDone() {
			frame.Started = append(frame.Started, &pb.JobStart{Token: w.held.tokenOf(a), Elapsed: durationpb.New(a.elapsed())})
		}
	}
	w.starts, w.late = nil, nil
	addProgress := func(token string) {
		if value, ok := w.progress[token]; ok {
			frame.Progress, size = append(frame.Progress, &pb.JobProgress{Token: token, Value: value}), size+len(token)+len(value)
			delete(w.progress, token)
		}
	}
	for token := range w.progress {
		if size >= workFrameBytes {
			break
		}
		addProgress(token)
	}
	count, done := 0, w.ended[:0]
	// One goes in any case, or constant progress could hold outcomes back.
	for ; count < len(w.ended) && (size < workFrameBytes || count == 0); count++ {
		a := w.ended[count]
		if a.fitsDone() {
			done, size = append(done, a), size+len(a.leased.Token)
			continue
		}
		outcome := &pb.JobOutcome{
			Token: w.held.tokenOf(a), Outcome: a.outcome.Outcome, Failure: a.outcome.Failure,
			Rethrown: a.outcome.Rethrown, Recapped: a.outcome.Recapped,
		}
		addProgress(outcome.Token) // the node ignores progress that follows the outcome
		frame.Outcomes, size = append(frame.Outcomes, outcome), size+proto.Size(outcome)
	}
	frame.Done = runsOf(done)
	if w.ended = slices.Delete(w.ended, 0, count); w.pinged {
		w.pinged, frame.Running = false, w.runningTokens()
	}
	if size >= workFrameBytes {
		w.wakeSend.raise()
	}
	return frame
}

// runsOf sorts attempts of series, since their goroutines end in any order.
func runsOf(done []*attempt) (runs []*pb.TokenSeries) {
	slices.SortFunc(done, func(a, b *attempt) int { return cmp.Compare(a.serial, b.serial) })
	for i, a := range done {
		if i > 0 && done[i-1].series == a.series && done[i-1].number+1 == a.number {
			runs[len(runs)-1].Count++
		} else {
			runs = append(runs, &pb.TokenSeries{Pattern: a.leased.Token, First: a.number, Count: 1})
		}
	}
	return runs
}

// runningTokens includes the jobs whose outcomes wait for a frame, since their leases must last until their turn.
func (w *worker) runningTokens() (tokens []string) {
	running := slices.DeleteFunc(w.held.all(), func(a *attempt) bool { return a.outcome != nil })
	for _, a := range append(running, w.ended...) {
		tokens = append(tokens, w.held.tokenOf(a))
	}
	return tokens
}
