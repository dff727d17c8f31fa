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
// arrival, since each piece of it that is reported alone costs the nodes a write.
const gatherJobs, gatherTime = 64, 4 * time.Millisecond

type launch struct {
	running atomic.Int64
	since   time.Time
	over    signal
}

func (w *worker) launch(arrived []*attempt) {
	if w.taking.Err() != nil {
		for _, a := range arrived {
			a.finish(released(0))
		}
	} else if len(arrived) > 0 {
		l := &launch{}
		l.running.Store(int64(len(arrived)))
		if len(arrived) >= gatherJobs {
			l.since, l.over = time.Now(), newSignal()
			w.gathering.Store(l)
		}
		go l.run(arrived)
	}
}

// run starts the next job before its own, so short jobs reuse the memory of goroutines that have just ended.
func (l *launch) run(attempts []*attempt) {
	defer func() {
		if l.running.Add(-1) == 0 {
			l.over.raise()
		}
	}()
	if len(attempts) > 1 {
		go l.run(attempts[1:])
	}
	a := attempts[0]
	attempts[0] = nil
	growStack(0)
	a.run()
}

// growStack takes the room that a job needs while the stack is still empty. Growing it later costs more than the job.
//
//go:noinline
func growStack(i int) byte {
	var room [3 << 10]byte
	return room[i]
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
