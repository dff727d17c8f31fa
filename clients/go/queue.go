package slotcast

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// The clients of all languages share this script.
const addOnceScript = `local first = redis.call('GET', KEYS[2])
if first then return first end
local added = ARGV[2] .. redis.call('XADD', KEYS[1], unpack(ARGV, 3))
redis.call('SET', KEYS[2], added, 'PX', ARGV[1])
return added`

// Jobs wait in another stream, whose IDs may equal those of the queue.
const laterPrefix = "later:"

// Queue holds jobs whose data is a T, stored as JSON.
type Queue[T any] struct {
	client  *Client
	name    string
	options QueueOptions[T]
	err     error // what is wrong with the arguments of NewQueue
}

// QueueOptions are those of [NewQueue].
type QueueOptions[T any] struct {
	// Validate checks data. Add refuses what it rejects, and a worker makes that a dead letter.
	Validate func(T) error
	// RememberIDs is how long the ID of a job is remembered after its first Add; one day by default.
	RememberIDs time.Duration
}

// NewQueue sends nothing. If an argument is wrong, the queue's methods say so. The options may be nil.
func NewQueue[T any](client *Client, name string, options *QueueOptions[T]) *Queue[T] {
	q := &Queue[T]{client: client, name: name, options: orZero(options)}
	switch {
	case client == nil:
		q.err = invalid("the client of the queue is nil")
	case name == "":
		q.err = invalid("the name of the queue is empty")
	case strings.Contains(name, "}") && hashTag(name) == "":
		q.err = invalid("the name of the queue, %q, has a } but no hash tag", name)
	case q.options.RememberIDs < 0:
		q.err = invalid("RememberIDs is negative")
	}
	return q
}

// AddOptions are those of [Queue.Add]. Only one of Delay, At and Every may be set.
type AddOptions struct {
	ID    string        // a job with an ID that the queue remembers is not added again
	Order string        // jobs with the same value run one at a time, in the order of their arrival
	Delay time.Duration // the job arrives after this time
	At    time.Time     // the job arrives at this time
	Every Schedule      // the job recurs; not with an ID
}

// Schedule makes a job recur. It needs a name, and either Interval or Cron.
type Schedule struct {
	Name     string        // adding the same job again changes nothing, and another one replaces it
	Interval time.Duration // at least 100 ms
	Cron     string        // five fields and an optional time zone, such as "0 9 * * 1-5 Europe/Berlin"
}

// Add stores a job exactly once, and returns the ID of its entry. For a job that waits, that begins with "later:", and
// is only for [Queue.Cancel]. The options may be nil.
func (q *Queue[T]) Add(ctx context.Context, data T, options *AddOptions) (string, error) {
	o := orZero(options)
	arrival, err := o.arrival()
	if err := cmp.Or(q.err, err); err != nil {
		return "", err
	}
	payload, err := q.marshal(data)
	if err != nil {
		return "", err
	}
	fields := []any{"data", payload}
	if o.ID != "" {
		fields = append(fields, "id", o.ID)
	}
	if o.Order != "" {
		fields = append(fields, "order", o.Order)
	}
	// Each start has another trace, and other fields would replace the schedule.
	if o.Every == (Schedule{}) {
		fields = append(fields, q.client.traceFields(ctx, fields)...)
	}
	head, prefix := []any{"XADD", q.name}, ""
	if arrival != nil {
		prefix = laterPrefix
	}
	if o.ID != "" {
		remember := milliseconds(cmp.Or(q.options.RememberIDs, 24*time.Hour))
		head = []any{"EVAL", addOnceScript, 2, q.name, companion(q.name, "id:"+o.ID), remember, prefix}
	}
	id, err := q.client.write(ctx, slices.Concat(head, arrival, []any{"*"}, fields)...)
	if err != nil || o.ID != "" {
		return as[string](id), err
	}
	return prefix + as[string](id), nil
}

// Cancel removes a delayed job that has not arrived, or ends a recurring one. It returns false if there is none.
func (q *Queue[T]) Cancel(ctx context.Context, added string) (bool, error) {
	entryID, waits := strings.CutPrefix(added, laterPrefix)
	if err := cmp.Or(q.err, checkEntryID(entryID)); err != nil || !waits {
		return false, err
	}
	count, err := q.client.write(ctx, "XDEL", companion(q.name, "later"), entryID)
	return as[int64](count) > 0, err
}

// arrival returns the options of XADD.
func (o AddOptions) arrival() ([]any, error) {
	every := o.Every
	delayed, timed, recurs := o.Delay != 0, !o.At.IsZero(), every != Schedule{}
	switch {
	case delayed && timed || (delayed || timed) && recurs:
		return nil, invalid("only one of Delay, At and Every may be set")
	case o.Delay < 0:
		return nil, invalid("Delay is negative")
	case delayed:
		return []any{"DELAY", milliseconds(o.Delay)}, nil
	case timed:
		return []any{"AT", max(o.At.UnixMilli(), 0)}, nil
	case !recurs:
		return nil, nil
	case o.ID != "":
		return nil, invalid("a job with Every cannot have an ID")
	case every.Name == "" || (every.Interval == 0) == (every.Cron == ""):
		return nil, invalid("Every needs a Name, and either Interval or Cron")
	case every.Cron != "":
		return []any{"EVERY", every.Name, every.Cron}, nil
	case every.Interval < 100*time.Millisecond:
		return nil, invalid("the Interval of Every is below 100 ms")
	}
	return []any{"EVERY", every.Name, milliseconds(every.Interval)}, nil
}

func (q *Queue[T]) marshal(data T) ([]byte, error) {
	if err := q.validate(data); err != nil {
		return nil, invalid("the data is not valid: %w", err)
	}
	var payload bytes.Buffer
	encoder := json.NewEncoder(&payload)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(data); err != nil {
		return nil, invalid("JSON cannot hold the data: %w", err)
	}
	if !utf8.Valid(payload.Bytes()) {
		return nil, invalid("the data is not UTF-8")
	}
	return bytes.TrimSuffix(payload.Bytes(), []byte("\n")), nil
}

func (q *Queue[T]) validate(data T) error {
	if q.options.Validate == nil {
		return nil
	}
	return q.options.Validate(data)
}
