package slotcast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Below cluster version 11 this stands in for the option JOB of XADD. It has the same reply, but makes no record.
const addOnceScript = `local first = redis.call('GET', KEYS[2])
if first then return {first, 1} end
local added = ARGV[2] .. redis.call('XADD', KEYS[1], unpack(ARGV, 3))
redis.call('SET', KEYS[2], added, 'PX', ARGV[1])
return {added, 0}`

// rememberDefault is the value of XADD JOB that asks for one day from when the job is due. Older clusters take it as a
// time.
const rememberDefault = 86_400_001

// rememberWord shortens a user's time that happens to be the mark of the default by a millisecond.
func rememberWord(given time.Duration) int64 {
	switch ms := milliseconds(given); {
	case given == 0:
		return rememberDefault
	case ms == rememberDefault:
		return ms - 1
	default:
		return ms
	}
}

// addition is a job that is ready to be sent.
type addition struct {
	request
	options        AddOptions
	plain          command // for a queue without partitions
	turn           uint32  // its partition, modulo their number
	prefix, suffix string  // of its entry's ID
}

func (q *Queue[T]) prepare(ctx context.Context, data T, o AddOptions) (*addition, error) {
	arrival, err := o.arrival()
	if err := cmp.Or(q.err, err, o.check()); err != nil {
		return nil, err
	}
	if err := q.validate(data); err != nil {
		return nil, invalid("the data is not valid: %w", err)
	}
	payload, err := marshal(data)
	if err != nil {
		return nil, invalid("JSON cannot hold the data: %w", err)
	}
	a, head, fields := &addition{options: o}, []any{"XADD", q.name}, []any{"data", payload}
	if arrival != nil {
		a.prefix = laterPrefix
	}
	if o.SkipIfWaiting {
		arrival = append(arrival, "SKIP")
	}
	if o.ID != "" {
		head = append(head, "JOB", rememberWord(q.options.RememberIDs))
		fields = append(fields, "id", o.ID)
	}
	if o.Order != "" {
		fields = append(fields, "order", o.Order)
	}
	if o.Timeout != 0 {
		fields = append(fields, "timeout-ms", milliseconds(o.Timeout))
	}
	if o.KeepResult {
		fields = append(fields, "keep-result", 1)
	}
	// Each start has another trace, and other fields would replace the schedule.
	if o.Every == (Schedule{}) {
		fields = append(fields, q.client.traceFields(ctx, fields)...)
	}
	a.command, err = newCommand(slices.Concat(head, arrival, []any{"*"}, fields))
	a.small, a.err = true, ErrNotSent
	a.plain = a.command
	return a, err
}

// addAll sends one batch at a time, and stops after one in which a job has failed.
func (c *Client) addAll(ctx context.Context, rest []*addition) {
	for byScript := false; len(rest) > 0; {
		batch := nextBatch(rest, 1, func(a *addition) string { return a.options.Order })
		for i, a := range rest[:len(batch)] {
			// If this one is refused, no later job may have overtaken it.
			if a.options.ID != "" && !byScript && !c.hasRecords.Load() {
				batch = batch[:i+1]
				break
			}
		}
		c.runAll(ctx, batch...)
		var refused []*addition
		for _, a := range rest[:len(batch)] {
			switch {
			case !byScript && needsUpgrade(a.err) && a.fitsScript():
				refused = append(refused, a)
			case a.err != nil:
				return
			case !byScript && a.options.ID != "":
				c.hasRecords.Store(true)
			}
		}
		if rest = rest[len(batch):]; refused != nil {
			byScript, rest = true, append(refused, rest...)
			c.hasRecords.Store(false)
			for _, a := range rest {
				a.useScript()
			}
		}
	}
}

// nextBatch takes the first jobs, up to one of so many shares of a full batch.
func nextBatch(jobs []*addition, shares int, keyOf func(*addition) string) (batch []*request) {
	size, keys := 0, map[string]bool{}
	for _, a := range jobs[:min(window/shares, len(jobs))] {
		if size += sizeOf(a.argv); size > frameBytes/shares && batch != nil {
			break
		}
		// A node may refuse one job and take the next.
		key := keyOf(a)
		if keys[key] {
			break
		}
		keys[key] = key != ""
		batch = append(batch, &a.request)
	}
	return batch
}

// needsUpgrade knows the refusal of a node of release 0.3 too, which takes a new option for the entry's ID.
func needsUpgrade(err error) bool {
	reply, ok := errors.AsType[*ReplyError](err)
	return ok && (reply.Reason == "NOT_UPGRADED" || strings.Contains(reply.Text, "Invalid stream ID"))
}

func (a *addition) fitsScript() bool { return a.options.ID != "" && !a.options.KeepResult }

// useScript replaces the words XADD, the queue, JOB and the time to remember.
func (a *addition) useScript() {
	if a.fitsScript() {
		queue, remember := a.argv[1], a.argv[3]
		key := companion(string(queue), "id:"+a.options.ID)
		head := [][]byte{[]byte("EVAL"), []byte(addOnceScript), []byte("2"), queue, []byte(key), remember, []byte(a.prefix)}
		a.argv = append(head, a.argv[4:]...)
	}
}

func (a *addition) outcome() Added {
	switch pair := as[[]any](a.reply); {
	case needsUpgrade(a.err) && a.mark != nil: // without a mark, it is Locate that was refused
		return Added{Err: fmt.Errorf("slotcast: results and SkipIfWaiting need all nodes upgraded to cluster version 11: %w", a.err)}
	case a.err != nil:
		return Added{Err: a.err}
	case len(pair) == 2:
		return Added{EntryID: as[string](pair[0]) + a.suffix, Duplicate: pair[1] == int64(1)}
	}
	return Added{EntryID: a.prefix + as[string](a.reply) + a.suffix}
}
