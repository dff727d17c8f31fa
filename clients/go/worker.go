package slotcast

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime/debug"
	"time"
	"unicode/utf8"
)

const workersGroup = "workers"

// Unlimited is for MaxDeliveries and KeepFinished, where 0 means the default.
const Unlimited = -1

// Job is what a handler gets.
type Job[T any] struct {
	Data     T
	ID       string // the one from Add, or else EntryID
	EntryID  string
	Delivery int // 1 at first
}

// WorkOptions are those of [Queue.Work].
type WorkOptions struct {
	// Concurrency is how many jobs the worker takes and runs at a time; 1 by default.
	Concurrency int
	// ShutdownTimeout limits the wait for running jobs. They are then cancelled, and go to another worker.
	ShutdownTimeout time.Duration
	// OnFailure is called when the handler fails or panics, for your log.
	OnFailure func(err error, jobID string, delivery int)

	// The rest are settings of the queue. Each worker sets them as it starts, so give all the same ones.

	Lease         time.Duration // how long a dead worker's jobs wait for another; 30 s by default
	MaxDeliveries int           // after these a failing job is a dead letter; 5 by default, or Unlimited
	Backoff       *Backoff      // from 1 s to 1 min by default
	Rate          Rate          // none by default
	KeepFinished  int           // finished jobs are deleted while the stream is longer than this; or Unlimited
}

// Backoff is the wait after a failure, which doubles from Min to Max.
type Backoff struct{ Min, Max time.Duration }

// Rate is how many jobs all workers together may begin in a time.
type Rate struct {
	Count int
	Per   time.Duration
}

// Unrecoverable marks the error of a handler, so that its job becomes a dead letter at once. It keeps nil.
func Unrecoverable(err error) error {
	if err == nil {
		return nil
	}
	return unrecoverable{err}
}

type unrecoverable struct{ error }

func (e unrecoverable) Unwrap() error { return e.error }

// Work runs the handler for each job. A job is acknowledged if the handler returns nil, and runs again after an error
// or a panic. The options may be nil.
//
// When the context ends or the client closes, Work finishes the running jobs and returns nil. That does not cancel
// their contexts: only [ErrLeaseLost] does. It returns an error only if that will not pass, such as NOPERM.
func (q *Queue[T]) Work(ctx context.Context, handler func(context.Context, Job[T]) error, options *WorkOptions) error {
	o := orZero(options)
	o.Lease = cmp.Or(o.Lease, 30*time.Second)
	o.MaxDeliveries = cmp.Or(o.MaxDeliveries, 5)
	o.Backoff = new(*cmp.Or(o.Backoff, &Backoff{time.Second, time.Minute}))
	if err := cmp.Or(q.err, o.check()); err != nil {
		return err
	}
	if handler == nil {
		return invalid("the handler is nil")
	}
	host, _ := os.Hostname()
	w := &worker[T]{queue: q, handler: handler, options: o}
	c := &consumer{client: q.client, handler: w.handle, prepare: w.prepare, managed: true, lease: o.Lease}
	c.ConsumeOptions = ConsumeOptions{
		Stream:          q.name,
		Group:           workersGroup,
		Consumer:        fmt.Sprintf("%s-%d-%s", host, os.Getpid(), rand.Text()[:8]),
		Concurrency:     o.Concurrency,
		ShutdownTimeout: o.ShutdownTimeout,
	}
	return c.run(ctx)
}

func (o WorkOptions) check() error {
	switch {
	case o.Lease < time.Millisecond:
		return invalid("Lease is %v, which is below 1 ms", o.Lease)
	case o.MaxDeliveries < Unlimited:
		return invalid("MaxDeliveries is negative")
	case o.KeepFinished < Unlimited:
		return invalid("KeepFinished is negative")
	case o.Backoff.Min < 0 || o.Backoff.Max < o.Backoff.Min:
		return invalid("Backoff needs 0 <= Min <= Max")
	case o.Rate != Rate{} && (o.Rate.Count <= 0 || o.Rate.Per <= 0):
		return invalid("Rate needs a positive Count and Per")
	}
	return nil
}

type worker[T any] struct {
	queue   *Queue[T]
	handler func(context.Context, Job[T]) error
	options WorkOptions
}

func (w *worker[T]) prepare(ctx context.Context) error {
	name, o := w.queue.name, w.options
	for _, args := range [][]any{
		{"XGROUP", "CREATE", name, workersGroup, 0, "MKSTREAM"},
		{
			"XGROUP", "CFGSET", name, workersGroup,
			"LEASE", milliseconds(o.Lease),
			"MAXDELIVERIES", max(o.MaxDeliveries, 0),
			"BACKOFF", milliseconds(o.Backoff.Min), milliseconds(o.Backoff.Max),
			"RATE", o.Rate.Count, milliseconds(o.Rate.Per),
			"ORDERBY", "order",
			"CONSUMERTTL", milliseconds(time.Hour),
		},
		{"XCFGSET", name, "MAXLEN", o.KeepFinished, "ACKED"},
	} {
		if _, err := w.queue.client.write(ctx, args...); err != nil && !hasCode(err, "BUSYGROUP") {
			return err
		}
	}
	return nil
}

func (w *worker[T]) handle(ctx context.Context, d *Delivery) {
	outcome := w.run(ctx, d)
	if ctx.Err() != nil {
		return // the handler may have returned early because of that, with the work undone
	}
	ctx = context.WithoutCancel(ctx)
	for failures := 0; ; failures++ {
		err := report(ctx, d, outcome)
		// The group may be gone, or so new that it is not managed yet.
		if err == nil || hasCode(err, "NOGROUP", "ERR") {
			return
		}
		if isPermanent(err) {
			d.consumer.fail(err)
		}
		if !sleep(d.consumer.reading, backoff(failures)) {
			return
		}
	}
}

func report(ctx context.Context, d *Delivery, outcome error) (err error) {
	if outcome == nil {
		_, err = d.Ack(ctx)
		return err
	}
	// The methods of an error that is a nil pointer may panic. Sprint catches that itself.
	nack := d.Nack
	_ = catch(func() error {
		if errors.As(outcome, new(unrecoverable)) {
			nack = d.Reject
		}
		return nil
	})
	_, err = nack(ctx, fmt.Sprint(outcome))
	return err
}

func (w *worker[T]) run(ctx context.Context, d *Delivery) error {
	id, _ := d.Get("id")
	job := Job[T]{ID: cmp.Or(id, d.ID), EntryID: d.ID, Delivery: d.Deliveries}
	if err := catch(func() error { return w.unmarshal(d.Entry, &job.Data) }); err != nil {
		return Unrecoverable(err)
	}
	err := catch(func() error { return w.handler(ctx, job) })
	if err != nil && w.options.OnFailure != nil {
		_ = catch(func() error { // a broken log must not end the other jobs
			w.options.OnFailure(err, job.ID, job.Delivery)
			return nil
		})
	}
	return err
}

func (w *worker[T]) unmarshal(entry Entry, data *T) error {
	payload, ok := entry.Get("data")
	if !ok {
		return errors.New("the entry has no field data")
	}
	if !utf8.ValidString(payload) {
		return errors.New("the data is not JSON: it is not UTF-8")
	}
	err := json.Unmarshal([]byte(payload), data)
	if errors.As(err, new(*json.SyntaxError)) {
		return fmt.Errorf("the data is not JSON: %w", err)
	}
	if err == nil {
		err = w.queue.validate(*data)
	}
	if err != nil {
		return fmt.Errorf("the data is not valid: %w", err)
	}
	return nil
}

// PanicError is the failure of a handler that panicked.
type PanicError struct {
	Value any
	Stack []byte
}

func (e *PanicError) Error() string { return fmt.Sprint("panic: ", e.Value) }

func catch(f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = &PanicError{value, debug.Stack()}
		}
	}()
	return f()
}
