package slotcast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"

	"slotcast/internal/pb"
)

const (
	redrivePageCount, redriveCommandCount = 1000, 100
	// One XGROUP REDRIVE searches at least this many dead letters of 16 KiB.
	redriveSearched = 1000
	// XGROUP REDRIVE counts superseded jobs from this cluster version on.
	supersededVersion = 17
)

// Redrive retries all dead jobs of the queue, and returns their number. It does not retry those that die again
// meanwhile. To retry only the jobs that fit a filter, use [Queue.RetryAll].
func (q *Queue[T]) Redrive(ctx context.Context) (int, error) { return q.RedriveN(ctx, math.MaxInt) }

// RedriveN retries at most n dead jobs of the queue, and returns their number.
func (q *Queue[T]) RedriveN(ctx context.Context, n int) (int, error) {
	return q.workers().RedriveN(ctx, n)
}

// Redrive retries all dead jobs of this group, as [Queue.Redrive] does.
func (g *Group[T]) Redrive(ctx context.Context) (int, error) { return g.RedriveN(ctx, math.MaxInt) }

// RedriveN retries at most n dead jobs of this group, and returns their number.
func (g *Group[T]) RedriveN(ctx context.Context, n int) (done int, _ error) {
	if n < 0 {
		return 0, invalid("the number of dead jobs is negative")
	}
	parts, err := g.parts(ctx) // Its answer tells the cluster version.
	if err != nil {
		return 0, err
	}
	if !g.queue.client.cluster.version.isAtLeast(groupViewsVersion) {
		return g.redriveByCounts(ctx, parts, n)
	}
	isPlain := parts[0].suffix == ""
	superseded := 0
	defer func() { g.warnOfSuperseded(ctx, superseded) }()
	for token := ""; done < n; {
		page, err := g.redrivePage(ctx, isPlain, token, min(n-done, redrivePageCount))
		superseded += int(page.Superseded)
		// The queue may have no group yet, or a node may not have heard of the version.
		if token == "" && (isPlain && isOutcome(err) || hasReason(err, "NOT_UPGRADED") && !errors.Is(err, ErrInDoubt)) {
			return g.redriveByCounts(ctx, parts, n)
		}
		if done, token = done+int(page.Count), page.NextPageToken; token == "" {
			return done, err
		}
	}
	return done, nil
}

func (g *Group[T]) warnOfSuperseded(ctx context.Context, count int) {
	if count > 0 {
		message := fmt.Sprintf("slotcast: %d dead jobs stay dead, because a newer job has taken their id", count)
		slog.WarnContext(ctx, message, "queue", g.queue.name)
	}
}

// redrivePage returns an empty token after the last page, or with an error.
//
// A call of JobService cannot be repeated: its count would be lost, and a page that begins a stream would take the jobs
// that have died again. A plain queue needs only one command, which its mark carries through a failover.
func (g *Group[T]) redrivePage(
	ctx context.Context, isPlain bool, token string, most int,
) (*pb.JobServiceRedriveResponse, error) {
	page := &pb.JobServiceRedriveResponse{}
	if !isPlain {
		request := &pb.JobServiceRedriveRequest{Queue: g.queue.name, Group: g.name, Count: uint32(most), PageToken: &token}
		return page, g.queue.call(ctx, "Redrive", request, page)
	}
	command := []any{"XGROUP", "REDRIVE", g.queue.name, g.name, "COUNT", most, "CURSOR", cmp.Or(token, "0")}
	if g.queue.client.cluster.version.isAtLeast(supersededVersion) {
		command = append(command, "WITHSUPERSEDED")
	}
	reply, err := g.queue.client.write(ctx, command...)
	parts := as[[]any](reply)
	if len(parts) < 2 {
		return page, err
	}
	if page.Count = uint32(as[int64](parts[1])); as[string](parts[0]) != "0" {
		page.NextPageToken = as[string](parts[0])
	}
	if len(parts) > 2 {
		page.Superseded = uint32(as[int64](parts[2]))
	}
	return page, nil
}

// redriveByCounts takes from each stream only as many as were dead in it, so that it leaves those that die again.
func (g *Group[T]) redriveByCounts(ctx context.Context, parts []part, n int) (done int, err error) {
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
