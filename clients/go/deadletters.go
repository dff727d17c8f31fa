package slotcast

import (
	"cmp"
	"context"
	"strconv"
	"time"
)

const (
	redriveCount = 100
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
}

// DeadLettersOptions are those of [Queue.DeadLetters].
type DeadLettersOptions struct {
	Count int    // at most this many; 100 by default
	After string // the ID of the last one of the previous page
}

// DeadLetters lists dead letters, oldest first, with their histories. [Queue.List] has their data as a T.
// The options may be nil.
func (q *Queue[T]) DeadLetters(ctx context.Context, options *DeadLettersOptions) ([]DeadLetter, error) {
	o, from := orZero(options), "-"
	if o.Count < 0 {
		return nil, invalid("Count is negative")
	}
	if o.After != "" {
		if err := checkEntryID(o.After); err != nil {
			return nil, err
		}
		from = "(" + o.After
	}
	key, err := q.deadLetterKey(ctx)
	if err != nil {
		return nil, err
	}
	reply, err := q.client.Do(ctx, "XRANGE", key, from, "+", "COUNT", cmp.Or(o.Count, 100))
	var letters []DeadLetter
	for _, row := range as[[]any](reply) {
		if row := as[[]any](row); len(row) == 2 {
			letters = append(letters, deadLetterOf(as[string](row[0]), as[[]any](row[1])))
		}
	}
	return letters, err
}

// Redrive returns the dead letters to the queue, and tells how many. It leaves those that fail again meanwhile.
func (q *Queue[T]) Redrive(ctx context.Context) (int, error) {
	key, err := q.deadLetterKey(ctx)
	if err != nil {
		return 0, err
	}
	length, err := q.client.Do(ctx, "XLEN", key)
	dead, done := int(as[int64](length)), 0
	// A command also returns 0 if its part of a shared stream has only the dead letters of other groups.
	for searches := dead/redriveSearched + 1; err == nil && done < dead && searches > 0; {
		var count any
		most := min(redriveCount, dead-done)
		count, err = q.client.write(ctx, "XGROUP", "REDRIVE", q.name, workersGroup, "COUNT", most)
		if done += int(as[int64](count)); count == int64(0) {
			searches--
		}
	}
	return done, err
}

func (q *Queue[T]) deadLetterKey(ctx context.Context) (string, error) {
	if q.err != nil {
		return "", q.err
	}
	settings, err := q.client.Do(ctx, "XINFO", "SETTINGS", q.name, workersGroup)
	if err != nil && !isMissing(err) {
		return "", err
	}
	key := as[string](as[map[string]any](settings)["deadletter"])
	return cmp.Or(key, companion(q.name, "dead:"+workersGroup)), nil
}

func deadLetterOf(id string, values []any) DeadLetter {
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
		ID:         id,
		JobID:      cmp.Or(get(job, "id"), get(notes, "@id")),
		EntryID:    get(notes, "@id"),
		Data:       get(job, "data"),
		Reason:     get(notes, "@reason"),
		Deliveries: deliveries,
		At:         time.UnixMilli(at),
		Consumer:   get(notes, "@consumer"),
		History:    get(notes, "@history"),
	}
}
