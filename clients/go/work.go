package slotcast

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"strconv"
	"time"
	"unicode/utf8"

	"slotcast/internal/pb"
	"slotcast/internal/testjob"
)

const workersGroup = "workers"

// The limits of nodes.
const (
	resultBytesMax   = 1 << 20
	progressBytesMax = 1 << 10
	concurrencyMax   = 1 << 16
	delayMax         = 100 * 365 * 24 * time.Hour
)

// Job is what a handler gets.
type Job[T any] struct {
	Data     T
	ID       string // the one from Add, or else EntryID
	EntryID  string
	Delivery int // 1 at first
	Queue    string
	Tenant   string // the one from Add, if any

	attempt  *attempt          // nil if a test has made the job
	recorder *testjob.Recorder // nil unless package slotcasttest has made it
}

// Progress tells how far the job has come, in at most 1 KiB of JSON. It does not block. The latest value is stored
// shortly, if the job was added with an ID.
func (j Job[T]) Progress(value any) error {
	text, err := marshalAtMost(value, progressBytesMax)
	if err != nil {
		return invalid("the progress: %w", err)
	}
	if j.attempt != nil {
		j.attempt.setProgress(text)
	} else if j.recorder != nil {
		j.recorder.Add(text)
	}
	return nil
}

// Returning makes a handler of a function with a result. That is stored for jobs from Run or with KeepResult. If JSON
// cannot hold it in 1 MiB, the job is done all the same, and Wait returns [ErrResultDropped].
func Returning[T, R any](handler func(context.Context, Job[T]) (R, error)) func(context.Context, Job[T]) error {
	if handler == nil {
		return nil
	}
	return func(ctx context.Context, job Job[T]) error {
		result, err := handler(ctx, job)
		if err == nil && job.attempt != nil {
			job.attempt.setResult(result)
		}
		return err
	}
}

// WorkOptions are those of [Queue.Work].
type WorkOptions struct {
	// Concurrency is how many jobs the worker takes and runs at a time; 1 by default.
	Concurrency int
	// Group is "workers" by default. Each group gets every job, but only that one decides its state.
	Group string
	// ShutdownTimeout limits the wait for running jobs. They are then cancelled, and go to another worker uncounted.
	ShutdownTimeout time.Duration
	// OnFailure is called when the handler fails or panics. By default that is logged with log/slog.
	OnFailure func(err error, jobID string, delivery int)

	// The rest are settings of the queue, of which a worker sends only those that are not zero. It logs those that it
	// inherits from running workers.

	Lease         time.Duration // how long a dead worker's jobs wait for another; 30 s by default
	MaxDeliveries int           // after these a failing job is a dead letter; 5 by default, or Unlimited
	Backoff       *Backoff      // from 1 s to 1 min by default
	Rate          Rate          // none by default; a Count of Unlimited asks for none
	KeepFinished  int           // finished jobs are deleted while the stream is longer than this; or Unlimited, or KeepNone
	Timeout       time.Duration // this group's time limit for jobs without their own; or Unlimited
}

// Work runs the handler for each job. A job is acknowledged if the handler returns nil, and runs again after an error
// or a panic. The options may be nil.
//
// When the context ends or the client closes, Work finishes the running jobs and returns nil. That does not cancel
// their contexts: only [ErrLeaseLost] does. It returns an error only if that will not pass, such as NOPERM.
func (q *Queue[T]) Work(ctx context.Context, handler func(context.Context, Job[T]) error, options *WorkOptions) error {
	return Work(ctx, []*Queue[T]{q}, handler, options)
}

// Work is [Queue.Work] for up to 64 queues of one client. The jobs of earlier queues come first.
func Work[T any](
	ctx context.Context, queues []*Queue[T], handler func(context.Context, Job[T]) error, options *WorkOptions,
) error {
	o := orZero(options)
	open, err := o.open()
	switch {
	case err != nil:
		return err
	case handler == nil:
		return invalid("the handler is nil")
	case len(queues) == 0:
		return invalid("there is no queue")
	}
	byName := map[string]*Queue[T]{}
	for _, q := range queues {
		if q == nil || q.client != queues[0].client {
			return invalid("a queue is nil, or has another client")
		}
		err = cmp.Or(err, q.err)
		label := q.name
		if !utf8.ValidString(label) {
			label = strconv.Quote(label)
		}
		byName[label], open.Queues, open.Keys = q, append(open.Queues, label), append(open.Keys, []byte(q.name))
		open.Partitions = append(open.Partitions, q.declared())
	}
	if err := cmp.Or(err, checkNames(open)); err != nil {
		return err
	}
	w := &worker{client: queues[0].client, options: o, open: open, slot: queues[0].slot()}
	w.queueName = func(label string) string { return byName[label].name }
	keys := flatKeysOf(reflect.TypeFor[T]())
	w.read = func(a *attempt) (any, error) {
		data := new(T)
		if err := keys.unmarshal(a.data(), data); err != nil {
			return nil, fmt.Errorf("the data is %w", err)
		}
		if err := byName[a.leased.Queue].validate(*data); err != nil {
			return nil, fmt.Errorf("the data is not valid: %w", err)
		}
		if a.handling != nil {
			a.handling.Data = *data
		}
		return data, nil
	}
	w.handle = func(ctx context.Context, a *attempt, data any) error {
		entry := a.entry()
		return handler(ctx, Job[T]{
			Data: *data.(*T), ID: a.idOr(entry), EntryID: entry, Delivery: int(a.leased.Delivery),
			Queue: byName[a.leased.Queue].name, Tenant: a.leased.Tenant, attempt: a,
		})
	}
	return w.run(ctx)
}

func (o WorkOptions) open() (*pb.WorkOpen, error) {
	settings := QueueSettings{
		Lease: ifSet(o.Lease), MaxDeliveries: ifSet(o.MaxDeliveries), Backoff: o.Backoff,
		Rate: ifSet(o.Rate), KeepFinished: ifSet(o.KeepFinished), Timeout: ifSet(o.Timeout),
	}
	if o.Rate.Count == Unlimited {
		settings.Rate = &Rate{}
	}
	if o.KeepFinished == KeepNone {
		settings.KeepFinished = new(0)
	}
	if o.Timeout == Unlimited {
		settings.Timeout = new(time.Duration(0))
	}
	switch err := settings.check(); {
	case err != nil:
		return nil, err
	case o.Concurrency < 0:
		return nil, invalid("Concurrency is negative")
	case o.ShutdownTimeout < 0:
		return nil, invalid("ShutdownTimeout is negative")
	}
	return &pb.WorkOpen{
		Group: o.Group, Concurrency: uint32(min(o.Concurrency, concurrencyMax)), Settings: settings.wire(),
		ReportsStarts: true, TakesSeries: true, TakesFullSeries: true, TakesCells: true,
	}, nil
}

func ifSet[T comparable](value T) *T {
	var zero T
	if value == zero {
		return nil
	}
	return &value
}
