// Gives goroutines to the jobs of a frame.
//
// Each job has a goroutine of its own, because a handler may lock its thread or set labels, and leave them so.

package slotcast

import (
	"runtime"
	"sync/atomic"
	"time"
)

// A frame with so many jobs comes from a backlog. Their outcomes wait for each other until gatherTime after its
// arrival, since each piece of it that is reported alone costs the nodes a write. A worker that is too busy to begin
// them all by then waits until gatherTimeMax.
const gatherJobs, gatherTime, gatherTimeMax = 64, 4 * time.Millisecond, 10 * time.Millisecond

type launch struct {
	attempts       []*attempt
	begun, running atomic.Int64
	next           func() // begins a job; a go statement with arguments would allocate
	since          time.Time
	over           signal
}

func (w *worker) launch(arrived []*attempt) {
	if w.taking.Err() != nil {
		for _, a := range arrived {
			a.finish(released(0))
		}
	} else if len(arrived) > 0 {
		l := &launch{attempts: arrived}
		l.next = func() { growStack(false); l.run() }
		l.running.Store(int64(len(arrived)))
		if len(arrived) >= gatherJobs {
			l.since, l.over = time.Now(), newSignal()
			w.gathering.Store(l)
		}
		go l.next()
	}
}

// run starts the next job before its own, so short jobs reuse the memory of goroutines that have just ended.
func (l *launch) run() {
	defer func() {
		if l.running.Add(-1) == 0 {
			l.over.raise()
		}
	}()
	begun := int(l.begun.Add(1))
	if begun < len(l.attempts) {
		go l.next()
	}
	a := l.attempts[begun-1]
	l.attempts[begun-1] = nil
	a.run()
}

// growStack takes the room that a job needs while the stack is still empty. Growing it later costs more than the job.
// The room is never used, which saves clearing it.
//
//go:noinline
func growStack(uses bool) byte {
	if !uses {
		return 0
	}
	var room [3 << 10]byte
	return room[time.Now().Second()]
}

// gather lets other jobs join the next frame.
func (w *worker) gather() {
	l := w.gathering.Swap(nil)
	if l == nil {
		runtime.Gosched()
		return
	}
	if !l.endsWithin(gatherTime) && int(l.begun.Load()) < len(l.attempts) {
		l.endsWithin(gatherTimeMax)
	}
}

func (l *launch) endsWithin(limit time.Duration) bool {
	select {
	case <-l.over:
		return true
	case <-time.After(limit - time.Since(l.since)):
		return false
	}
}
