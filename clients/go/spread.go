// Leads jobs to their queue or its partitions, and again if those have changed. All of it needs the appender's lock.

package slotcast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

const bouncesMax = 3

// errNoPartition is the bounce of a job whose partition does not exist.
var errNoPartition = errors.New("slotcast: the partition is missing")

// locator is a Queue of any type.
type locator interface {
	declared() uint32
	noteCheck(error) error
	locate(context.Context, question) (layout, error)
	locateAfter(ctx context.Context, wrongType error) (layout, error)
}

func (a *appender) laneOf(p *pending) *lane {
	key, index := a.name, -1
	if job := p.job; job != nil && a.layout.keys != nil && job.schedule != nil {
		key = schedulesKey
	} else if job != nil && a.layout.keys != nil {
		if !job.hasTurn {
			job.turn, job.hasTurn = a.layout.turns.Add(1), true
		}
		index = int(job.turn % uint32(len(a.layout.keys)))
		key = a.layout.keys[index]
	}
	l := a.lanes[key]
	if l == nil {
		l = &lane{appender: a, key: key, slot: slotOf(key), limit: window}
		if a.lanes[key] = l; index >= 0 {
			l.suffix = entrySuffix(index)
		}
	}
	return l
}

// needsKeys tells whether a call must wait until a node has named the keys of its queue. Keys with the declared count
// need no check, since an add finds out if they are stale.
func (a *appender) needsKeys(p *pending) bool {
	return p.job != nil && (p.job.bounce != nil || !p.job.fits(a.layout))
}

func (a *addition) fits(to layout) bool {
	declared := int(a.queue.declared())
	return declared == 0 || declared == len(to.keys)
}

func bySerial(a, b *pending) int { return cmp.Compare(a.serial, b.serial) }

// bounce takes a job back if its reply may mean that the queue has other keys. It waits in its old place.
func (l *lane) bounce(p *pending, reply any) bool {
	refusal, _ := reply.(*ReplyError)
	switch {
	case l.suffix != "" && reply == nil:
		p.job.bounce = errNoPartition
	case l.suffix == "" && refusal != nil && refusal.is("WRONGTYPE") && p.job.bounces < bouncesMax:
		p.job.bounce = refusal
	default:
		return false
	}
	if p.job.bounces++; p.job.bounces > bouncesMax {
		l.appender.drop(p, fmt.Errorf("slotcast: the partition %s is deleted again and again", l.key))
	} else {
		index, _ := slices.BinarySearchFunc(l.waiting, p, bySerial)
		l.waiting = slices.Insert(l.waiting, index, p)
	}
	return true
}

// locate asks for the keys on behalf of the first job of a lane, one lane at a time.
func (a *appender) locate(l *lane, job *addition) {
	if a.isLocating {
		return
	}
	a.isLocating = true
	queue, bounce := job.queue, job.bounce
	go func() {
		// Each call ends by its own context meanwhile, so none of them may end the question.
		ctx, found := forAdds(context.Background()), a.client.directory.known(a.name)
		var err error
		switch {
		case bounce == errNoPartition:
			found, err = queue.locate(ctx, question{queue.declared(), l.key})
		case bounce != nil && found.keys == nil:
			found, err = queue.locateAfter(ctx, bounce)
		case !job.fits(found):
			found, err = queue.locate(ctx, question{partitions: queue.declared()})
		}
		if err == nil && !job.fits(found) {
			err = fmt.Errorf("slotcast: the queue %q has %d partitions, not %d", a.name, len(found.keys), queue.declared())
		}
		a.mu.Lock()
		defer a.unlock()
		// After a timeout the jobs that have more time ask again.
		if a.isLocating, a.locateErr = false, err; !errors.Is(err, context.DeadlineExceeded) {
			l.located(queue.declared(), bounce != nil, err)
		}
		if err == nil && !slices.Equal(found.keys, a.layout.keys) {
			a.nextLayout = &found
		}
		a.pumpAll(time.Now())
	}()
}

// located gives the outcome of a question to all jobs that would have asked it.
func (l *lane) located(declared uint32, hasBounced bool, err error) {
	l.waiting = slices.DeleteFunc(l.waiting, func(p *pending) bool {
		if !l.appender.needsKeys(p) || p.job.queue.declared() != declared || (p.job.bounce != nil) != hasBounced {
			return false
		}
		if p.job.bounce = nil; err != nil {
			l.appender.drop(p, err)
		}
		return err != nil
	})
	l.dropOvertaken()
}

// dropOvertaken fails the bounced jobs that could only be stored out of their order, because another client has made
// their partition again in time for a later batch.
func (l *lane) dropOvertaken() {
	l.waiting = slices.DeleteFunc(l.waiting, func(p *pending) bool {
		isOvertaken := p.order() != "" && p.serial < l.orderedSerial
		if isOvertaken {
			l.appender.drop(p, fmt.Errorf("slotcast: %s was missing, and has been made again for later jobs", l.key))
		}
		return isOvertaken
	})
}

// relocate moves the waiting jobs to the next layout. No batch is in flight, so none of them can overtake another.
func (a *appender) relocate() {
	var all []*pending
	for _, l := range a.lanes {
		l.dropOvertaken()
		all, l.waiting = append(all, l.waiting...), nil
	}
	slices.SortFunc(all, bySerial)
	clear(a.lanes)
	a.layout, a.nextLayout = *a.nextLayout, nil
	for _, p := range all {
		if p.job != nil {
			p.job.bounce = nil
		}
		l := a.laneOf(p)
		l.waiting = append(l.waiting, p)
	}
	a.pumpAll(time.Now())
}
