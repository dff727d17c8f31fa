// Tells the node of a branch that was still busy when its job parked, so that the job runs again for it.

package slotcast

import (
	"runtime"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"slotcast/internal/pb"
)

// Code that has outlasted a wait gets more time than a late call, since it may be slower in the next run.
const outlastingMargin = time.Second

// noteOutlasting takes the end of a step's function, or for nil that of the handler. If only the losers of races have
// parked, it needs another run, or the job would wait for what nobody needs.
func (j *journal) noteOutlasting(err error, step *cellCall) {
	if j == nil || wraps(err, ErrParked) {
		return
	}
	j.attempt.worker.mu.Lock()
	defer j.attempt.worker.mu.Unlock()
	waits := slices.DeleteFunc(slices.Clone(j.parkedCalls), func(c *cellCall) bool { return step != nil && !c.isWithin(step) })
	if len(waits) > 0 && !j.runsAgain && !slices.ContainsFunc(waits, func(c *cellCall) bool { return j.previousOf(c) == "" }) {
		j.noteLate(outlastingMargin)
	}
}

// noteParkedGoroutine takes nil, since a job in a unit test has no journal.
func (j *journal) noteParkedGoroutine() {
	if j == nil {
		return
	}
	name := goroutineName()
	j.attempt.worker.mu.Lock()
	defer j.attempt.worker.mu.Unlock()
	j.knowsParked[name] = true
}

// noteLate needs the worker's lock. A goroutine that goes on after its own ErrParked would only do so again.
func (j *journal) noteLate(margin time.Duration) {
	if j.isLate || j.knowsParked[goroutineName()] {
		return
	}
	a, w := j.attempt, j.attempt.worker
	after := durationpb.New(time.Since(j.parkedAt) + margin)
	late := &pb.LateBranch{Token: a.filled(a.leased.Token), Cell: j.parked[0], After: after}
	j.isLate, w.late = true, append(w.late, late)
	w.wakeSend.raise()
}

// goroutineName reads the head of the stack, which is all that Go tells. A wrong answer costs one run of the handler.
func goroutineName() string {
	head := make([]byte, 32)
	name, _, _ := strings.Cut(string(head[:runtime.Stack(head, false)]), "[")
	return name
}
