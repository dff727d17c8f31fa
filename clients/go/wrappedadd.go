// Leads a prepared job through the middleware of its client.

package slotcast

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"unicode/utf8"
)

// A worker gets 64 fields beside the data, and a job may have four of its own.
const furtherFieldsMax = 60

var (
	ownFields = []string{"data", "id", "order", "timeout-ms", "keep-result"}
	// These come last, because nodes look for a trace among the last four fields.
	traceNames = []string{"baggage", "tracestate", "traceparent"}
)

// wrappedAdd is an add whose outcome is known only when its middleware has returned.
type wrappedAdd struct {
	client *Client
	call   *pending
	job    *Adding

	isAsync   bool          // it takes a share of the backlog until its middleware has returned
	submitted chan struct{} // nil unless it has a goroutine, as is done
	done      chan struct{}
	added     Added
}

func (q *Queue[T]) wrapsAdds() bool { return q.client != nil && q.client.middleware.Add != nil }

func (q *Queue[T]) wrap(p *pending, data T, o AddOptions) *wrappedAdd {
	job := &Adding{Queue: q.name, Data: data, Options: o, Fields: map[string]string{}}
	return &wrappedAdd{client: q.client, call: p, job: job}
}

// start returns once the job has its place behind the earlier ones, or has failed. It tells which.
func (w *wrappedAdd) start() (isSubmitted bool) {
	w.submitted, w.done = make(chan struct{}), make(chan struct{})
	go func() {
		defer close(w.done)
		w.run()
	}()
	select {
	case <-w.submitted:
		return true
	case <-w.done:
		return w.call.appender != nil
	}
}

func (w *wrappedAdd) wait() Added {
	<-w.done
	return w.added
}

func (w *wrappedAdd) run() {
	c, p, name, recurs := w.client, w.call, w.job.Queue, w.job.Options.Every != Schedule{}
	share, stored := 0, Added{Err: errNoNext}
	defer func() {
		if w.job = nil; share > 0 {
			c.backlog.release(share)
		}
	}()
	store := func(ctx context.Context) (id string, err error) {
		p.ctx = ctx
		if err := c.addFields(p, name, w.job.Fields, recurs); err != nil {
			return "", err
		}
		if w.isAsync {
			if share, err = c.backlog.takeBriefly(ctx, max(p.size, backlogShareMin)); err != nil {
				return "", err
			}
		}
		if c.submit(name, p); w.submitted != nil {
			close(w.submitted)
		}
		return p.wait()
	}
	w.added.Err = errExited
	err := around(p.ctx, c.middleware.Add, w.job, func(ctx context.Context) error {
		if stored.EntryID, stored.Err = store(ctx); stored.Err == nil {
			stored.Duplicate = p.job.isDuplicate
			w.job.EntryID, w.job.Duplicate = stored.EntryID, stored.Duplicate
		}
		return stored.Err
	})
	w.added = Added{stored.EntryID, stored.Duplicate, cmp.Or(err, stored.Err)}
}

// addFields completes a prepared job with the fields of the middleware, and with those of the propagator that remain.
func (c *Client) addFields(p *pending, queue string, given map[string]string, recurs bool) error {
	if len(given) > furtherFieldsMax {
		return invalid("the middleware has set %d fields, and the limit is %d", len(given), furtherFieldsMax)
	}
	for name, value := range given {
		if slices.Contains(ownFields, name) {
			return invalid("a middleware cannot set the field %q, which is the job's own", name)
		}
		if name == "" || !utf8.ValidString(name) || !utf8.ValidString(value) {
			return invalid("the field %.40q of a middleware has no name, or is not UTF-8", name)
		}
	}
	if recurs {
		return p.ctx.Err() // other fields would replace the schedule
	}
	fields := map[string]string{}
	if c.propagator != nil {
		c.propagator.Inject(p.ctx, fields)
		maps.DeleteFunc(fields, func(name, _ string) bool {
			return slices.Contains(ownFields, name) || name == "tracestate" && given["traceparent"] != ""
		})
	}
	maps.Copy(fields, given)
	words := slices.Clip(p.fields)
	for _, name := range slices.SortedFunc(maps.Keys(fields), traceLast) {
		if err := cmp.Or(checkArgument(len(name)), checkArgument(len(fields[name]))); err != nil {
			return err
		}
		words = append(words, []byte(name), []byte(fields[name]))
	}
	return p.setWords(queue, p.head, words)
}

func traceLast(a, b string) int {
	return cmp.Or(cmp.Compare(slices.Index(traceNames, a), slices.Index(traceNames, b)), cmp.Compare(a, b))
}

// addManyWrapped is the rest of AddMany, once its jobs are prepared. Jobs that it never starts see no middleware.
func (q *Queue[T]) addManyWrapped(jobs []NewJob[T], all []*pending, added []Added) {
	var started []*wrappedAdd
	ended := 0
	collect := func(leave int) {
		for ; len(started) > leave; ended++ {
			if added[ended] = started[0].wait(); added[ended].Err != nil {
				started[0].call.job.failed.Store(true) // the middleware may fail a job that is stored
			}
			started[0], started = nil, started[1:]
		}
	}
	for i, p := range all {
		if collect(2*addManyStep - 1); p.isCalledOff() {
			break
		}
		w := q.wrap(p, jobs[i].Data, jobs[i].Options)
		if all[i], started = nil, append(started, w); !w.start() {
			break
		}
	}
	collect(0)
}
