package slotcast

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"slotcast/internal/pb"
)

const (
	redriveCount, redriveCallCount = 100, 1000
	// One redrive searches at least this many dead letters of 16 KiB.
	redriveSearched = 1000
)

// DeadLetter is a job that has failed for good.
type DeadLetter struct {
	ID         string // in the dead-letter stream
	JobID      string
	EntryID    string // that it had in the queue
	Data       string // as stored, since it may be unreadable
	Reason     string
	Deliveries int
	At         time.Time
	Consumer   string // who had it last
	History    string // a line for each of the last failures

	failure, times string // as stored, so that letters stay comparable
}

// Failure returns the error of the last attempt, or nil if it had none.
func (d DeadLetter) Failure() *Failure {
	if d.failure == "" {
		return nil
	}
	var f Failure
	if json.Unmarshal([]byte(d.failure), &f) != nil {
		return &Failure{Stack: d.failure}
	}
	f.Causes = append([]FailureCause(nil), f.Causes...)
	return &f
}

// A line of History has the worker, the end and the reason. A worker's name may have spaces.
var historyLine = regexp.MustCompile(`^(.*?) (\d{13}) (.*)$`)

// Attempts returns the latest failed attempts, oldest first.
func (d DeadLetter) Attempts() (attempts []Attempt) {
	lines, times := strings.Split(d.History, "\n"), strings.Fields(d.times)
	for i, line := range lines {
		parts := historyLine.FindStringSubmatch(line)
		if parts == nil {
			continue
		}
		attempt := Attempt{Worker: parts[1], EndedAt: timeIn(parts[2]), Reason: parts[3]}
		if i < len(times) {
			start, _, _ := strings.Cut(times[i], "-")
			attempt.StartedAt = timeIn(start)
		}
		if i == len(lines)-1 {
			attempt.Reason = d.Reason // it has kept its line breaks
		}
		attempts = append(attempts, attempt)
	}
	return attempts
}

func timeIn(unixMilli string) time.Time {
	if ms, _ := strconv.ParseInt(unixMilli, 10, 64); ms > 0 {
		return time.UnixMilli(ms).UTC()
	}
	return time.Time{}
}

// DeadLettersOptions are those of [Queue.DeadLetters].
type DeadLettersOptions struct {
	Count int    // at most this many; 100 by default
	After string // the ID of the last one of the previous page
}

// DeadLetters lists dead letters with their histories: oldest first, and partition by partition. [Queue.List] has
// their data as a T. The options may be nil.
func (q *Queue[T]) DeadLetters(ctx context.Context, options *DeadLettersOptions) ([]DeadLetter, error) {
	return q.workers().DeadLetters(ctx, options)
}

// DeadLetters is [Queue.DeadLetters] for this group.
func (g *Group[T]) DeadLetters(ctx context.Context, options *DeadLettersOptions) ([]DeadLetter, error) {
	q, o, from, first := g.queue, orZero(options), "-", 0
	if o.Count < 0 {
		return nil, invalid("Count is negative")
	}
	if o.After != "" {
		entryID, index, err := splitEntry(o.After)
		if err != nil {
			return nil, err
		}
		from, first = "("+entryID, index
	}
	count := cmp.Or(o.Count, 100)
	stream, partitions, err := g.findDeadLetters(ctx)
	switch {
	case err != nil:
		return nil, err
	case o.After != "" && (first >= len(partitions) || first < 0 && partitions != nil):
		return nil, invalid("%q is not the ID of a dead letter of this queue", o.After)
	case partitions == nil:
		return q.client.readDeadLetters(ctx, stream, from, count, "")
	}
	var letters []DeadLetter
	for i := first; i < len(partitions) && len(letters) < count; i, from = i+1, "-" {
		if stream, err = q.client.deadLetterKey(ctx, partitions[i], g.name); err != nil {
			return nil, err
		}
		more, err := q.client.readDeadLetters(ctx, stream, from, count-len(letters), entrySuffix(i))
		if err != nil {
			return nil, err
		}
		letters = append(letters, more...)
	}
	return letters, nil
}

func (c *Client) readDeadLetters(ctx context.Context, stream, from string, count int, suffix string) ([]DeadLetter, error) {
	reply, err := c.Do(ctx, "XRANGE", stream, from, "+", "COUNT", count)
	var letters []DeadLetter
	for _, row := range as[[]any](reply) {
		if row := as[[]any](row); len(row) == 2 {
			letters = append(letters, deadLetterOf(as[string](row[0]), as[[]any](row[1]), suffix))
		}
	}
	return letters, err
}

// Redrive returns the dead letters to the queue, and tells how many. It leaves those that fail again meanwhile.
func (q *Queue[T]) Redrive(ctx context.Context) (int, error) { return q.RedriveN(ctx, math.MaxInt) }

// RedriveN is Redrive for at most n dead letters.
func (q *Queue[T]) RedriveN(ctx context.Context, n int) (int, error) {
	return q.workers().RedriveN(ctx, n)
}

// Redrive is [Queue.Redrive] for this group.
func (g *Group[T]) Redrive(ctx context.Context) (int, error) { return g.RedriveN(ctx, math.MaxInt) }

// RedriveN is Redrive for at most n dead letters.
func (g *Group[T]) RedriveN(ctx context.Context, n int) (int, error) {
	q := g.queue
	if n < 0 {
		return 0, invalid("the number of dead letters is negative")
	}
	stream, partitions, err := g.findDeadLetters(ctx)
	if err != nil {
		return 0, err
	}
	if partitions == nil {
		length, err := q.client.Do(ctx, "XLEN", stream)
		if err != nil {
			return 0, err
		}
		return redrive(n, int(as[int64](length)), func(most int) (int, error) {
			count, err := q.client.write(ctx, "XGROUP", "REDRIVE", q.name, g.name, "COUNT", min(most, redriveCount))
			return int(as[int64](count)), err
		})
	}
	dead, err := g.countDead(ctx, partitions)
	if err != nil {
		return 0, err
	}
	return redrive(n, dead, func(most int) (int, error) {
		var response pb.JobServiceRedriveResponse
		request := &pb.JobServiceRedriveRequest{Queue: q.name, Group: g.name, Count: uint32(min(most, redriveCallCount))}
		err := q.call(ctx, "Redrive", request, &response)
		return int(response.Count), err
	})
}

// countDead asks each partition for a further group, since nodes of release 0.4 do not describe those.
func (g *Group[T]) countDead(ctx context.Context, partitions []string) (dead int, _ error) {
	if g.name == workersGroup {
		info, err := g.queue.Describe(ctx)
		return info.Dead, err
	}
	for _, partition := range partitions {
		stream, err := g.queue.client.deadLetterKey(ctx, partition, g.name)
		if err != nil {
			return 0, err
		}
		length, err := g.queue.client.Do(ctx, "XLEN", stream)
		if err != nil {
			return 0, err
		}
		dead += int(as[int64](length))
	}
	return dead, nil
}

func redrive(wanted, dead int, move func(most int) (int, error)) (done int, err error) {
	wanted = min(wanted, dead)
	// A command also returns 0 if its part of a shared stream has only the dead letters of other groups.
	for searches := dead/redriveSearched + 1; err == nil && done < wanted && searches > 0; {
		var count int
		count, err = move(wanted - done)
		if done += count; count == 0 {
			searches--
		}
	}
	return done, err
}

// findDeadLetters returns their stream, or else the keys of the partitions. Reads would not notice stale keys.
func (g *Group[T]) findDeadLetters(ctx context.Context) (stream string, partitions []string, err error) {
	q := g.queue
	if err := q.declare(ctx); err != nil {
		return "", nil, err
	}
	if stream, err = q.client.deadLetterKey(ctx, q.name, g.name); !hasCode(err, "WRONGTYPE") {
		return stream, nil, err
	}
	found, err := q.locateAfter(ctx, err)
	return "", found.keys, err
}

func (c *Client) deadLetterKey(ctx context.Context, stream, group string) (string, error) {
	settings, err := c.Do(ctx, "XINFO", "SETTINGS", stream, group)
	if err != nil && (group != workersGroup || !isMissing(err)) { // Another group may be misspelt.
		return "", err
	}
	key := as[string](as[map[string]any](settings)["deadletter"])
	return cmp.Or(key, companion(stream, "dead:"+group)), nil
}

func deadLetterOf(id string, values []any, suffix string) DeadLetter {
	fields := make([]string, len(values))
	for i, value := range values {
		fields[i] = as[string](value)
	}
	// The last note counts the others, so the job's own fields may have any names.
	own := len(fields)
	if own >= 2 && fields[own-2] == "@notes" {
		if count, err := strconv.Atoi(fields[own-1]); err == nil && count >= 0 && count < own/2 {
			own -= 2 * (count + 1)
		}
	}
	get := func(fields []string, name string) string {
		value, _ := Entry{Fields: fields}.Get(name)
		return value
	}
	job, notes := fields[:own], fields[own:]
	deliveries, _ := strconv.Atoi(get(notes, "@deliveries"))
	at, _ := strconv.ParseInt(get(notes, "@at"), 10, 64)
	return DeadLetter{
		ID:         id + suffix,
		JobID:      cmp.Or(get(job, "id"), get(notes, "@id")+suffix),
		EntryID:    get(notes, "@id") + suffix,
		Data:       get(job, "data"),
		Reason:     get(notes, "@reason"),
		Deliveries: deliveries,
		At:         time.UnixMilli(at),
		Consumer:   get(notes, "@consumer"),
		History:    get(notes, "@history"),
		failure:    get(notes, "@failure"),
		times:      get(notes, "@times"),
	}
}
