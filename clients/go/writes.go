// Counts the adds and appends that have begun, so that Flush and Close can wait for them.

package slotcast

import (
	"sync"
	"sync/atomic"
)

type writes struct {
	mu       sync.Mutex
	waves    []*wave // oldest first; new writes join the last
	isClosed atomic.Bool
	failed   atomic.Int64 // since the close, apart from invalid ones
}

// wave is the writes that have begun between two flushes.
type wave struct {
	writes *writes
	open   atomic.Int64
	ended  chan struct{} // is closed once this wave and all earlier ones have ended
}

func newWrites() *writes {
	w := &writes{}
	w.waves = []*wave{{writes: w, ended: make(chan struct{})}}
	return w
}

// begin returns the wave whose end must be called for each of the writes.
func (w *writes) begin(count int) (*wave, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isClosed.Load() {
		return nil, ErrClosed
	}
	newest := w.waves[len(w.waves)-1]
	newest.open.Add(int64(count))
	return newest, nil
}

// end takes the outcome of writes. It does nothing for a nil wave, which a call keeps once it has passed its own on.
func (v *wave) end(count int, err error) {
	if v == nil {
		return
	}
	w := v.writes
	if err != nil && w.isClosed.Load() && !wraps(err, ErrInvalid) {
		w.failed.Add(int64(count))
	}
	if v.open.Add(-int64(count)) == 0 {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.dropEnded()
	}
}

// flush returns a channel that is closed once all writes that have begun by now have ended.
func (w *writes) flush() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	ended := w.waves[len(w.waves)-1].ended
	w.waves = append(w.waves, &wave{writes: w, ended: make(chan struct{})})
	w.dropEnded()
	return ended
}

// dropEnded needs w.mu.
func (w *writes) dropEnded() {
	for len(w.waves) > 1 && w.waves[0].open.Load() == 0 {
		close(w.waves[0].ended)
		w.waves = w.waves[1:]
	}
}

// unconfirmed counts the writes that have failed since the close, or have not ended.
func (w *writes) unconfirmed() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	count := w.failed.Load()
	for _, each := range w.waves {
		count += each.open.Load()
	}
	return count
}
