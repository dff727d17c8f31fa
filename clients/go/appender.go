// Holds the unfinished calls for one stream or queue.
//
// An appender has no goroutine. Its callers, the readers of sessions and one timer take turns under its lock, so a
// single append passes through no more goroutines than any other command.

package slotcast

import (
	"sync"
	"time"
)

const (
	// An appender looks this often for calls whose contexts have ended.
	sweepInterval = 50 * time.Millisecond
	// A caller who sees its context end asks for a sweep, which others can share for this long.
	sweepDelay = time.Millisecond
)

// appenders has those that have work, by name.
type appenders struct {
	mu     sync.Mutex
	byName map[string]*appender
}

func newAppenders() *appenders { return &appenders{byName: map[string]*appender{}} }

type appender struct {
	client *Client
	name   string

	mu        sync.Mutex
	isRetired bool
	lanes     map[string]*lane // those that have work, by key
	serial    uint64
	inFlight  int        // the batches of all lanes
	freed     int        // shares of the backlog, which unlock releases
	awaited   []*pending // have ended in this turn, and have waiters

	layout     layout  // where its jobs go
	nextLayout *layout // takes over once no batch is in flight
	isLocating bool
	locateErr  error // of the last question for the keys

	timer           *time.Timer
	wakeAt, sweepAt time.Time
}

// submit starts prepared calls, in their order. It does not block.
func (c *Client) submit(name string, calls ...*pending) {
	a := c.lockAppender(name)
	defer a.unlock()
	for _, p := range calls {
		a.serial++
		p.appender, p.serial = a, a.serial
		l := a.laneOf(p)
		if l.waiting = append(l.waiting, p); len(calls) == 1 {
			l.joined()
		}
	}
	if len(calls) > 1 {
		a.pumpAll(time.Now())
	}
}

func (c *Client) lockAppender(name string) *appender {
	for {
		c.appenders.mu.Lock()
		a := c.appenders.byName[name]
		if a == nil {
			a = &appender{client: c, name: name, lanes: map[string]*lane{}, sweepAt: time.Now().Add(sweepInterval)}
			a.layout = c.directory.known(name)
			c.appenders.byName[name] = a
		}
		c.appenders.mu.Unlock()
		if a.mu.Lock(); !a.isRetired {
			return a
		}
		a.mu.Unlock()
	}
}

// unlock ends a turn. Callers are woken only after it, since most of them want the lock again at once.
func (a *appender) unlock() {
	if a.nextLayout != nil && a.inFlight == 0 {
		a.relocate()
	}
	if len(a.lanes) > 0 {
		a.wakeBy(a.sweepAt)
	} else if !a.isRetired {
		a.retire()
	}
	freed, awaited := a.freed, a.awaited
	a.freed, a.awaited = 0, nil
	a.mu.Unlock()
	if freed > 0 {
		a.client.backlog.release(freed)
	}
	for _, p := range awaited {
		p.wakeWaiters()
	}
}

func (a *appender) sweepSoon() {
	a.mu.Lock()
	defer a.unlock()
	if soon := time.Now().Add(sweepDelay); soon.Before(a.sweepAt) {
		a.sweepAt = soon
	}
}

func (a *appender) wake() {
	a.mu.Lock()
	defer a.unlock()
	a.wakeAt = time.Time{}
	now := time.Now()
	if !now.Before(a.sweepAt) {
		// Batches come first, so that the jobs which AddMany has only queued are reported as not sent.
		for _, l := range a.lanes {
			l.sweepBatches(now)
		}
		for _, l := range a.lanes {
			l.sweepWaiting(now)
		}
		a.sweepAt = now.Add(sweepInterval)
	}
	a.pumpAll(now)
}

// The rest needs a.mu.

func (a *appender) retire() {
	if a.isRetired = true; a.timer != nil {
		a.timer.Stop()
	}
	a.client.appenders.mu.Lock()
	defer a.client.appenders.mu.Unlock()
	delete(a.client.appenders.byName, a.name)
}

func (a *appender) wakeBy(due time.Time) {
	switch {
	case a.timer == nil:
		a.wakeAt, a.timer = due, time.AfterFunc(time.Until(due), a.wake)
	case a.wakeAt.IsZero() || due.Before(a.wakeAt):
		a.wakeAt = due
		a.timer.Reset(time.Until(due))
	}
}

func (a *appender) pumpAll(now time.Time) {
	for _, l := range a.lanes {
		l.pump(now)
	}
}

// finish gives a call its outcome.
func (a *appender) finish(p *pending, id string, err error) {
	if err != nil && p.job != nil && p.job.failed != nil {
		p.job.failed.Store(true)
	}
	a.freed += p.share
	if p.end(id, err); p.done != nil {
		a.awaited = append(a.awaited, p)
	} else {
		p.wave.end(1, err)
	}
}

// drop ends a call that no batch holds.
func (a *appender) drop(p *pending, err error) {
	if p.isCalledOff() {
		err = ErrNotSent
	}
	p.forgetWords(false)
	a.finish(p, "", err)
}
