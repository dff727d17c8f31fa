// Gives goroutines to the jobs of a frame.
//
// Growing the stack of a new goroutine costs more than all else that a short job needs. So a goroutine whose job has
// ended takes the next one. A spare one is always on its way meanwhile, and so no job waits for another's handler.

package slotcast

import (
	"runtime"
	"sync/atomic"
	"time"
)

// A frame with so many jobs comes from a backlog. Their outcomes wait for each other until gatherTime after its
// arrival, since each piece of it that is reported alone costs the nodes a write.
const gatherJobs, gatherTime = 64, 4 * time.Millisecond

type launch struct {
	attempts   []*attempt // nil once taken
	taken      atomic.Int64
	hasSpare   atomic.Bool
	goroutines atomic.Int64
	since      time.Time
	over       signal
}

func (w *worker) launch(arrived []*attempt) {
	if w.taking.Err() != nil {
		for _, a := range arrived {
			a.finish(released(0))
		}
	} else if len(arrived) > 0 {
		l := &launch{attempts: arrived}
		if len(arrived) >= gatherJobs {
			l.since, l.over = time.Now(), newSignal()
			w.gathering.Store(l)
		}
		l.spawn()
	}
}

func (l *launch) spawn() {
	l.goroutines.Add(1)
	go l.run()
}

func (l *launch) run() {
	defer func() {
		if l.goroutines.Add(-1) == 0 {
			l.over.raise()
		}
	}()
	l.hasSpare.Store(false)
	count := int64(len(l.attempts))
	for taken := l.taken.Add(1); taken <= count; taken = l.taken.Add(1) {
		if taken < count && !l.hasSpare.Load() && !l.hasSpare.Swap(true) {
			l.spawn()
		}
		a := l.attempts[taken-1]
		l.attempts[taken-1] = nil
		a.run()
	}
}

// gather lets other jobs join the next frame.
func (w *worker) gather() {
	l := w.gathering.Swap(nil)
	if l == nil {
		runtime.Gosched()
		return
	}
	select {
	case <-l.over:
	case <-time.After(gatherTime - time.Since(l.since)):
	}
}
