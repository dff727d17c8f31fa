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

// pending has no goroutine, timer or context of its own, since those would cost more than the rest of an append. Once
// it is submitted, it belongs to its appender until done is closed.
type pending struct {
	ctx    context.Context
	head   [][]byte // the words of XADD between the key and the fields
	fields [][]byte
	size   int       // of the fields
	job    *addition // nil for a plain entry
	share  int       // of the backlog

	appender *appender
	serial   uint64 // its place among the calls of its appender
	since    time.Time

	done    chan struct{}
	isEnded bool
	id      string
	err     error
}

// setWords fails unless the call fits into an XADD, and its context still lasts.
func (p *pending) setWords(key string, head, fields [][]byte) error {
	p.head, p.fields, p.size = head, fields, sizeOf(fields)
	size := len("XADD") + len(key) + 2*wordOverhead + sizeOf(head) + p.size
	return cmp.Or(checkArgument(len(key)), checkCommand(2+len(head)+len(fields), size), p.ctx.Err())
}

func (p *pending) wait() (string, error) {
	select {
	case <-p.done:
		return p.id, p.err
	default:
	}
	select {
	case <-p.done:
	case <-p.ctx.Done():
		p.appender.sweepSoon()
		<-p.done
	}
	return p.id, p.err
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

func (p *pending) order() string {
	if p.job == nil {
		return ""
	}
	return p.job.order
}

// start submits an asynchronous call once the backlog has room, unless its preparation has failed.
func (c *Client) start(name string, p *pending, err error) {
	if err == nil {
		p.share = max(p.size, backlogShareMin)
		err = c.backlog.take(p.ctx, p.share)
	}
	if err == nil {
		c.submit(name, p)
		return
	}
	p.fields, p.err, p.done = nil, err, make(chan struct{})
	close(p.done)
}

// backlog bounds the memory of asynchronous calls. The others are bounded by their goroutines.
type backlog struct {
	bytes atomic.Int64

	mu    sync.Mutex
	freed chan struct{} // nil while nobody waits
}

// take needs no timeout, since each call ahead ends by its own.
func (b *backlog) take(ctx context.Context, share int) error {
	for {
		if bytes := b.bytes.Load(); bytes < backlogBytes {
			if b.bytes.CompareAndSwap(bytes, bytes+int64(share)) {
				return nil
			}
			continue
		}
		b.mu.Lock()
		if b.freed == nil {
			b.freed = make(chan struct{})
		}
		freed := b.freed
		b.mu.Unlock()
		if b.bytes.Load() < backlogBytes {
			continue
		}
		select {
		case <-freed:
		case <-ctx.Done():
			return fmt.Errorf("slotcast: %w behind earlier writes", ctx.Err())
		}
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
