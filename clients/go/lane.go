// Sends the calls for one key in batches, several at a time and in order.
//
// Each attempt of a batch names the unanswered batch before it, and the shard refuses it until that one is settled.
// After a failure the oldest batch goes alone, and each answer lets one more go along. A refused batch uses up quota
// too, so later ones would otherwise starve the oldest.

package slotcast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"
)

const (
	batchEntries, batchBytes = 512, 256 << 10

	// A lane with this many batches in flight is busy. It sends one that is not full only after an answer, or after
	// holdTime, which keeps distant callers from waiting for a round trip.
	busyBatches = 8
	holdTime    = 5 * time.Millisecond
)

// lane belongs to the lock of its appender.
type lane struct {
	appender *appender
	key      string
	slot     int
	suffix   string // of the IDs of a partition; empty for the key with the appender's name

	waiting []*pending // in no batch, oldest first
	batches []*batch   // without a final result, oldest first
	limit   int        // only so many of the oldest batches may be sent
	// An older cluster may refuse one job and take the next, so it gets one job of each Order at a time.
	busyOrders map[string]bool
	isCalling  bool // a schedule is on its way through JobService

	cutAt         time.Time // of the newest batch
	progressAt    time.Time // of the last reply; zero before the first
	awaitsQuota   bool      // progressAt includes the pause that the last reply has cost
	orderedSerial uint64    // of the newest call with an Order that a chained batch has stored
}

// joined is called for a new call. If others wait before it, an answer or the timer is going to send them.
func (l *lane) joined() {
	switch count := len(l.waiting); {
	case count == 1 && len(l.batches) == 0:
		l.pump(time.Now())
	case count == 1 || count == batchEntries:
		go func() {
			runtime.Gosched() // lets other calls join the batch
			l.appender.mu.Lock()
			defer l.appender.unlock()
			l.pump(time.Now())
		}()
	case len(l.busyOrders) > 0:
		l.appender.wakeBy(time.Now().Add(holdTime)) // it may pass the calls that wait for their Order
	}
}

// pump sends what may be sent, and removes a lane that has no work left.
func (l *lane) pump(now time.Time) {
	for i := 0; i < l.limit && (i < len(l.batches) || l.cut(now)); {
		b := l.batches[i]
		if b.attempt != nil {
			i++
		} else if now.Before(b.retryAt) {
			l.appender.wakeBy(b.retryAt)
			break
		} else if b.mark == nil && !l.number(b, i) {
			break
		} else if err := l.send(b, i, now); err != nil {
			l.fail(b, err)
		}
	}
	if a := l.appender; len(l.batches) == 0 && len(l.waiting) == 0 && !l.isCalling && a.lanes[l.key] == l {
		delete(a.lanes, l.key)
	}
}

// cut makes a batch of the oldest waiting calls, and returns false if none may be sent yet.
func (l *lane) cut(now time.Time) bool {
	a, isChained := l.appender, l.appender.client.cluster.version.isAtLeast(batchesVersion)
	first := l.firstFree(now)
	if first < 0 || a.nextLayout != nil {
		return false
	}
	calls := l.waiting[first:]
	if a.needsKeys(calls[0]) {
		if len(l.batches) == 0 {
			a.locate(l, calls[0].job)
		}
		return false
	}
	if l.key == schedulesKey {
		l.sendSchedule()
		return false
	}
	if len(l.batches) > 0 && (!a.client.cluster.version.isKnown() || l.batches[0].isChained != isChained) {
		return false
	}
	count, size, isClosed := 1, calls[0].size, !isChained
	for !isClosed && count < len(calls) {
		p := calls[count]
		isClosed = size+p.size > batchBytes || !haveSameHead(p, calls[0]) || a.needsKeys(p)
		if !isClosed {
			count, size, isClosed = count+1, size+p.size, count+1 == batchEntries
		}
	}
	if due := l.cutAt.Add(holdTime); !isClosed && len(l.batches) >= busyBatches && now.Before(due) {
		a.wakeBy(due)
		return false
	}
	b := newBatch(l, calls[:count], size, isChained)
	if !l.number(b, len(l.batches)) {
		return false
	}
	b.calls = append(make([]*pending, 0, count), calls[0])
	for _, p := range calls[1:count] {
		if !l.dropIfEnded(p, now) {
			b.calls = append(b.calls, p)
		}
	}
	if order := calls[0].order(); order != "" && !isChained {
		if l.busyOrders == nil {
			l.busyOrders = map[string]bool{}
		}
		b.order, l.busyOrders[order] = order, true
	}
	l.takeOut(first, count)
	l.batches, l.cutAt = append(l.batches, b), now
	a.inFlight++
	return true
}

// firstFree returns the index of the oldest waiting call whose Order is not busy, or -1. It drops those that have ended.
func (l *lane) firstFree(now time.Time) int {
	for i, busy := 0, ""; i < len(l.waiting); {
		p := l.waiting[i]
		if order := p.order(); order != "" && (order == busy || l.busyOrders[order]) {
			i, busy = i+1, order
		} else if l.dropIfEnded(p, now) {
			l.takeOut(i, 1)
		} else {
			return i
		}
	}
	return -1
}

// takeOut removes waiting calls. It moves the earlier ones, of which there are mostly none.
func (l *lane) takeOut(first, count int) {
	copy(l.waiting[count:], l.waiting[:first])
	clear(l.waiting[:count])
	l.waiting = l.waiting[count:]
}

// number gives a mark to the batch at an index, and returns false if the earlier ones have left no room.
func (l *lane) number(b *batch, index int) bool {
	if c := l.appender.client; index == 0 {
		b.producer, b.mark = c.producers.beginLane(c.cluster.shardOf(l.slot), b.weight)
	} else {
		b.producer = l.batches[index-1].producer
		b.mark = b.producer.tryBegin(b.weight)
	}
	b.form = undecided
	return b.mark != nil
}

// send begins an attempt, or returns the final error of the batch.
func (l *lane) send(b *batch, index int, now time.Time) error {
	n, err := b.begin(now)
	if err != nil {
		return err
	}
	var after uint64
	if index > 0 && b.isChained {
		after = l.batches[index-1].mark.Sequence
	}
	b.attempt = &exchange{doubtSince: b.doubtSince, ended: func(e *exchange) { l.answered(b, e, after != 0) }}
	if b.isAsking = b.calls[0].isTracked() && !b.cluster.version.decidesTable(); b.isAsking {
		b.attempt.call.Argv = ping // any answer tells the version, even a refusal
	} else {
		b.attempts++
		b.attempt.call.Argv, b.attempt.call.Producer = b.command(after), b.mark
	}
	n.sharedSession().submit(b.attempt)
	return nil
}

// answered takes the lock.
func (l *lane) answered(b *batch, e *exchange, hadPredecessor bool) {
	reply, inDoubt, err := e.outcome()
	l.appender.mu.Lock()
	defer l.appender.unlock()
	if b.attempt != e {
		return
	}
	b.attempt = nil
	now := time.Now()
	defer l.pump(now)
	if b.isAsking && e.result != nil {
		return
	}
	refusal, _ := err.(*ReplyError)
	if refusal != nil && refusal.Reason == "NOT_UPGRADED" && (b.form == many || b.usesTable || b.calls[0].hasTenant()) {
		refusal.retryDelay = time.Millisecond // the node's map lags behind the version that another has told
	}
	if err == nil || isOutcome(err) {
		if l.limit = min(l.limit+1, window); err == nil {
			l.progressed(now, false)
		} else {
			reply = refusal
		}
		l.remove(b)
		// The next batch may have been refused before this one was answered.
		if len(l.batches) > 0 {
			l.allowForQuota(l.batches[0])
		}
		b.settle(reply, e.version)
		return
	}
	if hadPredecessor && hasReason(err, "OUT_OF_ORDER") {
		l.limit = 1
		return
	}
	wait, final := b.failed(context.Background(), e.session.node, inDoubt && !b.isAsking, err)
	if final != nil {
		l.fail(b, final)
		return
	}
	l.limit, b.retryAt = 1, now.Add(wait)
	l.allowForQuota(b)
}

// allowForQuota counts the wait of a refused batch as progress, once after each reply. A batch above the burst of a quota
// delays the next one for as long as its calls would have taken one by one.
func (l *lane) allowForQuota(b *batch) {
	if hasReason(b.last, "QUOTA") && !l.progressAt.IsZero() && !l.awaitsQuota && b.retryAt.After(l.progressAt) {
		l.progressed(b.retryAt, true)
	}
}

func (l *lane) progressed(at time.Time, awaitsQuota bool) {
	l.progressAt, l.awaitsQuota = at, awaitsQuota
	l.appender.client.backlog.progressed(at)
}

func (l *lane) remove(b *batch) {
	b.unmark()
	delete(l.busyOrders, b.order)
	index := slices.Index(l.batches, b)
	l.batches = slices.Delete(l.batches, index, index+1)
	l.appender.inFlight--
}

func (l *lane) fail(b *batch, err error) {
	l.remove(b)
	for _, p := range b.calls {
		if p.forgetWords(false); !p.isEnded.Load() {
			l.appender.finish(p, "", err)
		}
	}
}

func (l *lane) expiry(p *pending, now time.Time) error {
	if l.appender.client.cluster.ctx.Err() != nil {
		return ErrClosed
	}
	if p.since.IsZero() {
		p.since = now
	}
	return p.expiry(now, l.progressAt)
}

// dropIfEnded is for a waiting call.
func (l *lane) dropIfEnded(p *pending, now time.Time) bool {
	err := l.expiry(p, now)
	switch {
	case err == nil && !p.isCalledOff():
		return false
	case err == nil || errors.Is(err, ErrClosed):
	case len(l.batches) > 0:
		err = after(fmt.Errorf("slotcast: %w behind earlier writes", err), l.batches[0].last)
	case l.appender.isLocating:
		err = after(lateKeys(err, l.appender.name), l.appender.locateErr)
	}
	l.appender.drop(p, err)
	return true
}

func (l *lane) sweepWaiting(now time.Time) {
	l.waiting = slices.DeleteFunc(l.waiting, func(p *pending) bool { return l.dropIfEnded(p, now) })
}

// sweepBatches ends the calls in batches whose callers have stopped waiting. Such a call is in doubt, unless its batch
// cannot have been applied and is never sent again as it is.
func (l *lane) sweepBatches(now time.Time) {
	isLate := func(p *pending) bool { return !p.isEnded.Load() && l.expiry(p, now) != nil }
	first := slices.IndexFunc(l.batches, func(b *batch) bool { return slices.ContainsFunc(b.calls, isLate) })
	if first < 0 {
		return
	}
	cause := l.batches[0].last
	// Marks rise along the lane, so a batch can get a new one only if all later batches can.
	for i, mayRenumber := len(l.batches)-1, true; i >= first; i-- {
		b := l.batches[i]
		if b.attempt != nil && (b.attempt.recall() || b.isAsking) {
			b.attempt.withdraw()
			b.attempt = nil
		}
		var late, left []*pending
		for _, p := range b.calls {
			if isLate(p) {
				late = append(late, p)
			} else if !p.isEnded.Load() {
				left = append(left, p)
			}
		}
		isUnapplied := b.attempt == nil && !b.isInDoubt()
		leaves := isUnapplied && (left == nil || mayRenumber)
		for _, p := range late {
			err := after(l.expiry(p, now), cmp.Or(b.last, cause))
			if !leaves {
				err = fmt.Errorf("%w: %w", ErrInDoubt, err)
			}
			l.appender.finish(p, "", err)
		}
		if left == nil {
			l.fail(b, nil)
			continue
		}
		if mayRenumber = mayRenumber && isUnapplied; leaves && late != nil {
			b.calls = left
			for _, later := range l.batches[i:] {
				later.unmark()
			}
		}
	}
}
