package slotcast

import (
	"context"
	"errors"
	"math"

	"slotcast/internal/pb"
)

const (
	redriveCallCount, redriveCommandCount = 1000, 100
	// One XGROUP REDRIVE searches at least this many dead letters of 16 KiB.
	redriveSearched = 1000
)

// Redrive returns the dead letters to the queue, and tells how many. It leaves those that fail again meanwhile.
func (q *Queue[T]) Redrive(ctx context.Context) (int, error) { return q.RedriveN(ctx, math.MaxInt) }

// RedriveN is Redrive for at most n dead letters.
func (q *Queue[T]) RedriveN(ctx context.Context, n int) (int, error) {
	return q.workers().RedriveN(ctx, n)
}

// Redrive is [Queue.Redrive] for this group.
func (g *Group[T]) Redrive(ctx context.Context) (int, error) { return g.RedriveN(ctx, math.MaxInt) }

// RedriveN is Redrive for at most n dead letters.
func (g *Group[T]) RedriveN(ctx context.Context, n int) (done int, _ error) {
	if n < 0 {
		return 0, invalid("the number of dead letters is negative")
	}
	err := g.queue.needVersion(ctx, groupViewsVersion, "a redrive in pages")
	for token := ""; err == nil && done < n; {
		var page pb.JobServiceRedriveResponse
		count := uint32(min(n-done, redriveCallCount))
		request := &pb.JobServiceRedriveRequest{Queue: g.queue.name, Group: g.name, Count: count, PageToken: &token}
		err = g.queue.call(ctx, "Redrive", request, &page)
		if done, token = done+int(page.Count), page.NextPageToken; token == "" {
			break
		}
	}
	// The commands need no right to XJOB, work at older clusters, and take a name that is not UTF-8.
	isRefused := hasCode(err, "NOPERM") || hasReason(err, "NOT_UPGRADED") || errors.Is(err, ErrInvalid)
	if isRefused && done == 0 && !errors.Is(err, ErrInDoubt) {
		return g.redriveByCommands(ctx, n)
	}
	return done, err
}

// redriveByCommands takes from each stream only as many as were dead in it, so that it leaves those that die again.
func (g *Group[T]) redriveByCommands(ctx context.Context, n int) (done int, _ error) {
	parts, err := g.parts(ctx)
	for i := 0; err == nil && i < len(parts) && done < n; i++ {
		var dead int
		dead, err = g.countDead(ctx, parts[i], i)
		// A command also returns 0 if its part of a shared stream has only the dead letters of other groups.
		for end, searches := min(n, done+dead), dead/redriveSearched+1; err == nil && done < end && searches > 0; {
			var count any
			count, err = g.queue.client.write(ctx, "XGROUP", "REDRIVE", parts[i].key, g.name, "COUNT", min(end-done, redriveCommandCount))
			if done += int(as[int64](count)); as[int64](count) == 0 {
				searches--
			}
		}
	}
	return done, err
}

func (g *Group[T]) countDead(ctx context.Context, part part, index int) (int, error) {
	stream, err := g.deadLetterKey(ctx, part.key)
	if err != nil {
		return 0, err
	}
	length, err := g.queue.client.Do(ctx, "XLEN", stream)
	if hasCode(err, "NOPERM") && part.suffix != "" && g.name == workersGroup {
		// The users of a partitioned queue need no right to XLEN.
		if info, err := g.queue.Describe(ctx); err == nil && index < len(info.Partitions) {
			return info.Partitions[index].Dead, nil
		}
	}
	return int(as[int64](length)), err
}
