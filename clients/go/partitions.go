// Finds and remembers the keys of partitioned queues.

package slotcast

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"slotcast/internal/pb"
)

const layoutsMax = 1024

// layout has the keys of a queue's partitions. A plain queue has none.
type layout struct {
	keys  []string
	turns *atomic.Uint32 // numbers the jobs that may go to any partition
}

// directory is what all queues of a client share, by their names.
type directory struct {
	mu      sync.Mutex
	layouts map[string]layout
	lookups map[string]*lookup
}

// lookup is a call of Locate. Those for one name take turns, and callers with the same question share an answer.
type lookup struct {
	question
	done  chan struct{}
	found layout
	err   error
}

type question struct {
	partitions uint32
	missing    string
}

func newDirectory() *directory {
	return &directory{layouts: map[string]layout{}, lookups: map[string]*lookup{}}
}

func (d *directory) known(name string) layout {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.layouts[name]
}

func (d *directory) forget(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.layouts, name)
}

func (d *directory) begin(name string, asked question) (_ *lookup, isOwn bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if isOwn = d.lookups[name] == nil; isOwn {
		d.lookups[name] = &lookup{question: asked, done: make(chan struct{})}
	}
	return d.lookups[name], isOwn
}

// end keeps the keys of a queue that may be deleted, so that no add makes a plain one in its place.
func (d *directory) end(name string, l *lookup, keys []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	defer close(l.done)
	delete(d.lookups, name)
	switch {
	case l.err != nil || keys == nil && l.missing == "":
	case keys == nil:
		delete(d.layouts, name)
	case slices.Equal(keys, d.layouts[name].keys):
		l.found = d.layouts[name]
	default:
		for other := range d.layouts {
			if len(d.layouts) < layoutsMax {
				break
			}
			delete(d.layouts, other)
		}
		l.found = layout{keys, new(atomic.Uint32)}
		l.found.turns.Store(rand.Uint32() / 2)
		d.layouts[name] = l.found
	}
}

func (q *Queue[T]) locate(ctx context.Context, asked question) (layout, error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	for {
		l, isOwn := q.client.directory.begin(q.name, asked)
		if isOwn {
			var response pb.JobServiceLocateResponse
			request := &pb.JobServiceLocateRequest{Queue: q.name, Partitions: ifSet(asked.partitions), Missing: asked.missing}
			l.err = q.ask(ctx, "Locate", request, &response)
			q.client.directory.end(q.name, l, response.Keys)
			return l.found, l.err
		}
		select {
		case <-l.done:
			// The end of another caller's context is no answer, and Close ends the question of a read before that of an add.
			if l.question == asked && (l.err == nil || isPermanent(l.err) && !errors.Is(l.err, ErrClosed)) {
				return l.found, l.err
			}
		case <-q.client.lifeOf(ctx).Done():
			return layout{}, ErrClosed
		case <-ctx.Done():
			return layout{}, lateKeys(ctx.Err(), q.name)
		}
	}
}

func lateKeys(err error, name string) error {
	return fmt.Errorf("slotcast: %w before a node has named the partitions of %q", err, name)
}

// locateAfter returns the error again unless partitions explain it.
func (q *Queue[T]) locateAfter(ctx context.Context, wrongType error) (layout, error) {
	found, err := q.locate(ctx, question{})
	if err == nil && found.keys == nil || hasCode(err, "WRONGTYPE") {
		return found, wrongType
	}
	if isPermanent(err) {
		err = fmt.Errorf("%w (asked for its partitions: %w)", wrongType, err)
	}
	return found, err
}

func (q *Queue[T]) declared() uint32 { return uint32(q.options.Partitions) }

// declare creates or checks the partitions, until that has once succeeded.
func (q *Queue[T]) declare(ctx context.Context) error {
	if q.err != nil || q.declared() == 0 || q.checked.Load() {
		return q.err
	}
	_, err := q.locate(ctx, question{partitions: q.declared()})
	return q.noteCheck(err)
}

func (q *Queue[T]) noteCheck(err error) error {
	if err == nil && q.declared() != 0 {
		q.checked.Store(true)
	}
	return err
}

// slot tells where the queue's calls go.
func (q *Queue[T]) slot() int {
	if q.declared() != 0 || q.client.directory.known(q.name).keys != nil {
		return everySlot
	}
	return slotOf(q.name)
}

// splitEntry returns an ID within its partition, and the partition's number or -1.
func splitEntry(id string) (entryID string, index int, _ error) {
	entryID, number, _ := strings.Cut(id, "@")
	if parsed, err := strconv.ParseUint(number, 10, 31); err == nil {
		return entryID, int(parsed), checkEntryID(entryID)
	}
	return id, -1, checkEntryID(id)
}

func entrySuffix(index int) string { return "@" + strconv.Itoa(index) }
