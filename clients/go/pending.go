// A call that appends an entry or adds a job, from its start to its outcome.

package slotcast

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// The unfinished asynchronous calls of a client take about this many bytes at most.
	backlogBytes = 32 << 20
	// Each counts as at least this many, which limits their number too.
	backlogShareMin = backlogBytes / 16_384
)

// Appends reuse their memory, since each collection of garbage scans the stacks of all the goroutines that wait.
var scratches = sync.Pool{New: func() any { return new(scratch) }}

var closedChannel = func() chan struct{} {
	closed := make(chan struct{})
	close(closed)
	return closed
}()

// pending has no goroutine, timer or context of its own, since those would cost more than the rest of an append. Once
// it is submitted, it belongs to its appender until it has ended.
type pending struct {
	ctx     context.Context
	head    [][]byte // the words of XADD between the key and the fields
	fields  [][]byte
	scratch *scratch  // of the fields, if it comes from the pool
	size    int       // of the fields
	job     *addition // nil for a plain entry
	share   int       // of the backlog
	wave    *wave     // nil if its caller or its middleware ends the write

	appender *appender
	serial   uint64    // its place among the calls of its appender
	since    time.Time // is set by the first cut or sweep, because the clock would cost a tenth of an append

	// A borrowed call gets a value here at its end. For another, the first waiter makes a channel, which is closed.
	done    chan struct{}
	isEnded atomic.Bool
	id      string
	err     error
}

func (c *Client) borrowPending(ctx context.Context) *pending {
	p, _ := c.pendings.Get().(*pending)
	if p == nil {
		p = &pending{done: make(chan struct{}, 1)}
	}
	p.ctx = ctx
	return p
}

// await submits a borrowed call, and gives it back unless a batch may still hold it.
func (c *Client) await(name string, p *pending) (string, error) {
	c.submit(name, p)
	id, err := p.waitOn(p.done)
	if err == nil {
		*p = pending{done: p.done}
		c.pendings.Put(p)
	}
	return id, err
}

// setWords fails unless the call fits into an XADD, and its context still lasts.
func (p *pending) setWords(key string, head, fields [][]byte) error {
	p.head, p.fields, p.size = head, fields, sizeOf(fields)
	size := len("XADD") + len(key) + 2*wordOverhead + sizeOf(head) + p.size
	return cmp.Or(checkArgument(len(key)), checkCommand(2+len(head)+len(fields), size), p.ctx.Err())
}

func (p *pending) ending() <-chan struct{} {
	if !p.isEnded.Load() {
		p.appender.mu.Lock()
		defer p.appender.mu.Unlock()
		if p.done == nil && !p.isEnded.Load() {
			p.done = make(chan struct{})
		}
	}
	if p.done == nil {
		return closedChannel
	}
	return p.done
}

func (p *pending) wait() (string, error) {
	if p.isEnded.Load() {
		return p.id, p.err
	}
	return p.waitOn(p.ending())
}

func (p *pending) waitOn(done <-chan struct{}) (string, error) {
	if p.ctx.Done() == nil {
		<-done
		return p.id, p.err
	}
	select {
	case <-done:
	case <-p.ctx.Done():
		if !p.isEnded.Load() {
			p.appender.sweepSoon()
		}
		<-done
	}
	return p.id, p.err
}

func (p *pending) end(id string, err error) {
	p.id, p.err = id, err
	p.isEnded.Store(true)
}

// wakeWaiters must be the last use of a call that has ended, since its caller may reuse it at once.
func (p *pending) wakeWaiters() {
	if cap(p.done) > 0 {
		p.done <- struct{}{}
	} else {
		close(p.done)
		p.wave.end(1, p.err)
	}
}

// forgetWords keeps a finished call small. The memory may be reused only if no session can still be encoding it.
func (p *pending) forgetWords(mayReuse bool) {
	if mayReuse && p.scratch != nil && max(p.size, cap(p.scratch.buffer)) <= backlogShareMin {
		scratches.Put(p.scratch)
	}
	p.head, p.fields, p.scratch = nil, nil, nil
}

// expiry tells why the caller has stopped waiting, or returns nil. Without a deadline it waits for as long as its lane
// makes progress.
func (p *pending) expiry(now, progressAt time.Time) error {
	if err := p.ctx.Err(); err != nil || now.Sub(p.since) < defaultTimeout || now.Sub(progressAt) < defaultTimeout {
		return err
	}
	if _, ok := p.ctx.Deadline(); ok {
		return nil
	}
	return context.DeadlineExceeded
}

// isCalledOff tells whether another job of the same AddMany has failed.
func (p *pending) isCalledOff() bool {
	return p.job != nil && p.job.failed != nil && p.job.failed.Load()
}

func (p *pending) isTracked() bool { return p.job != nil && p.job.isTracked }

func (p *pending) hasTenant() bool { return p.job != nil && p.job.tenant != nil }

func (p *pending) order() string {
	if p.job == nil {
		return ""
	}
	return p.job.order
}

// start submits an asynchronous call once the backlog has room, unless its preparation has failed. It takes over the
// call's place in its wave.
func (c *Client) start(name string, p *pending, wave *wave, err error) {
	if p.wave = wave; err == nil {
		p.share, err = c.backlog.take(p.ctx, p)
	}
	if err == nil {
		c.submit(name, p)
		return
	}
	p.forgetWords(true)
	p.end("", err)
	wave.end(1, err)
}

// backlog bounds the memory of asynchronous calls. The others are bounded by their goroutines.
type backlog struct {
	bytes atomic.Int64

	mu         sync.Mutex
	freed      chan struct{} // nil while nobody waits
	progressAt time.Time     // the latest of all lanes
}

// take returns the share that it has taken for a call. A wait without progress counts towards the call's time.
func (b *backlog) take(ctx context.Context, p *pending) (int, error) {
	for share := max(p.size, backlogShareMin); ; {
		if bytes := b.bytes.Load(); bytes < backlogBytes {
			if b.bytes.CompareAndSwap(bytes, bytes+int64(share)) {
				return share, nil
			}
		} else if err := b.awaitRelease(ctx, p); err != nil {
			return 0, fmt.Errorf("slotcast: %w behind earlier writes", err)
		}
	}
}

func (b *backlog) awaitRelease(ctx context.Context, p *pending) error {
	b.mu.Lock()
	if b.freed == nil {
		b.freed = make(chan struct{})
	}
	freed := b.freed
	b.mu.Unlock()
	if p.since = cmp.Or(p.since, time.Now()); b.bytes.Load() >= backlogBytes {
		select {
		case <-freed:
		case <-ctx.Done():
		case <-time.After(sweepInterval):
		}
	}
	b.mu.Lock()
	if b.progressAt.After(p.since) {
		p.since = b.progressAt
	}
	b.mu.Unlock()
	return cmp.Or(ctx.Err(), p.expiry(time.Now(), time.Time{}))
}

func (b *backlog) progressed(at time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if at.After(b.progressAt) {
		b.progressAt = at
	}
}

func (b *backlog) release(shares int) {
	b.bytes.Add(-int64(shares))
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.freed != nil {
		close(b.freed)
		b.freed = nil
	}
}
