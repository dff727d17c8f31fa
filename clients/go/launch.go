// Gives goroutines to the jobs of a frame.
//
// Growing the stack of a new goroutine costs more than all else that a short job needs. So a goroutine whose job has
// ended takes the next one. A spare one is always on its way meanwhile, and so no job waits for another's handler.

package slotcast

import (
	"sync/atomic"
	"time"
)

// The outcomes of a frame's first jobs wait at most this long for the others to begin.
const gatherTime = 2 * time.Millisecond

type launch struct {
	worker   *worker
	attempts []*attempt // nil once taken
	taken    atomic.Int64
	hasSpare atomic.Bool
}

func (w *worker) launch(arrived []*attempt) {
	if w.taking.Err() != nil {
		for _, a := range arrived {
			a.finish(released(0))
		}
	} else if len(arrived) > 0 {
		w.launches.Add(1)
		go (&launch{worker: w, attempts: arrived}).run()
	}
}

func (l *launch) run() {
	l.hasSpare.Store(false)
	count := int64(len(l.attempts))
	for taken := l.taken.Add(1); taken <= count; taken = l.taken.Add(1) {
		if taken == count {
			l.worker.launches.Add(-1)
		} else if !l.hasSpare.Load() && !l.hasSpare.Swap(true) {
			go l.run()
		}
		a := l.attempts[taken-1]
		l.attempts[taken-1] = nil
		a.run()
	}
	l.worker.launched.raise()
}

// gather keeps a series of short jobs in one frame, since each piece of it costs the nodes a command.
func (w *worker) gather() {
	select {
	case <-w.launched:
	default:
	}
	if w.launches.Load() > 0 {
		select {
		case <-w.launched:
		case <-time.After(gatherTime):
		}
	}
}
