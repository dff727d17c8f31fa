// Sends jobs to their queue or its partitions, and again if those have changed.

package slotcast

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"
	"sync/atomic"
)

const (
	relocationsMax = 3
	// All partitions of one AddMany together have about this many full batches on their way.
	batchesAtOnce = 4
)

// store gives each job its outcome. Those that a failure has held back keep ErrNotSent.
func (q *Queue[T]) store(ctx context.Context, jobs []*addition) {
	var err error
	to := q.client.directory.known(q.name)
	// Keys with the declared count need no check, since an add finds out if they are stale.
	if q.declared() != 0 && len(to.keys) != q.options.Partitions {
		to, err = q.locate(ctx, question{partitions: q.declared()})
	}
	for relocations := 0; q.noteCheck(err) == nil; relocations++ {
		var missing []string
		if to.keys == nil {
			q.client.addAll(ctx, jobs)
		} else {
			missing = q.client.addToPartitions(ctx, jobs, to)
		}
		var left []*addition
		var wrongType error
		for _, a := range jobs {
			switch {
			case a.err == nil:
				continue
			case to.keys == nil && hasCode(a.err, "WRONGTYPE") && relocations < relocationsMax:
				wrongType = a.err
			case a.err != ErrNotSent:
				return
			}
			left = append(left, a)
		}
		switch jobs = left; {
		case jobs == nil:
			return
		case wrongType != nil:
			if to = q.client.directory.known(q.name); to.keys == nil {
				to, err = q.locateAfter(ctx, wrongType)
			}
		case relocations == relocationsMax:
			err = fmt.Errorf("slotcast: the partitions %v are deleted again and again", missing)
		}
		for _, key := range missing {
			if err == nil && slices.Contains(to.keys, key) {
				to, err = q.locate(ctx, question{q.declared(), key})
			}
		}
		for _, a := range jobs {
			a.request, a.suffix = request{command: a.plain, err: ErrNotSent}, ""
		}
	}
	jobs[0].err = err
}

// addToPartitions sends one batch at a time to each. It returns the keys of those that are missing.
func (c *Client) addToPartitions(ctx context.Context, jobs []*addition, to layout) (missing []string) {
	lanes := map[string][]*addition{}
	for _, a := range jobs {
		key := a.aimAt(to)
		lanes[key] = append(lanes[key], a)
	}
	var sending sync.WaitGroup
	var mu sync.Mutex
	var failed atomic.Bool
	for key, rest := range lanes {
		sending.Go(func() {
			for isMissing := false; len(rest) > 0 && !isMissing && !failed.Load(); {
				batch := nextBatch(rest, max(len(lanes)/batchesAtOnce, 1), (*addition).key)
				c.runAll(ctx, batch...)
				for _, r := range batch {
					if r.err != nil {
						failed.Store(true)
					} else if r.reply == nil {
						r.err, isMissing = ErrNotSent, true
					}
				}
				if rest = rest[len(batch):]; isMissing {
					mu.Lock()
					missing = append(missing, key)
					mu.Unlock()
				}
			}
		})
	}
	sending.Wait()
	return missing
}

// key decides the partition, unless it is empty.
func (a *addition) key() string { return cmp.Or(a.options.Order, a.options.ID, a.options.Every.Name) }

// aimAt makes the command for the job's partition, and returns the key of that.
func (a *addition) aimAt(to layout) string {
	if a.key() != "" {
		a.turn = crc32.ChecksumIEEE([]byte(a.key()))
	} else if a.turn == 0 {
		a.turn = to.turns.Add(1)
	}
	index := int(a.turn % uint32(len(to.keys)))
	key := to.keys[index]
	a.argv = append([][]byte{a.plain.argv[0], []byte(key), []byte("NOMKSTREAM")}, a.plain.argv[2:]...)
	a.slot, a.suffix = slotOf(key), entrySuffix(index)
	return key
}
