// Tells the node of a branch that was still busy when its job parked, so that the job runs again for it.

package slotcast

import (
	"runtime"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"slotcast/internal/pb"
)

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

// noteRefusal needs the worker's lock. A goroutine that goes on after its own ErrParked would only do so again.
func (j *journal) noteRefusal() {
	if j.isLate || j.knowsParked[goroutineName()] {
		return
	}
	a, w := j.attempt, j.attempt.worker
	late := &pb.LateBranch{Token: a.filled(a.leased.Token), Cell: j.parked[0], After: durationpb.New(time.Since(j.parkedAt))}
	j.isLate, w.late = true, append(w.late, late)
	w.wakeSend.raise()
}

// goroutineName reads the head of the stack, which is all that Go tells. A wrong answer costs one run of the handler.
func goroutineName() string {
	head := make([]byte, 32)
	name, _, _ := strings.Cut(string(head[:runtime.Stack(head, false)]), "[")
	return name
}
