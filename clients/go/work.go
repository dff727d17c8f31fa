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

// Job is a job as its handler gets it. A handler can also record steps and wait, with [Step], [Job.Sleep], [WaitFor]
// and [Children].
type Job[T any] struct {
	// Data is the data that the job was added with.
	Data T
	// ID is the id that the job was added with, or its EntryID if it has no id.
	ID string
	// EntryID is the job's entry ID in its queue.
	EntryID string
	// Delivery is the number of this attempt, starting at 1.
	Delivery int
	// Queue is the name of the job's queue.
	Queue string
	// Tenant is the tenant that the job was added with, if any.
	Tenant string
	// IdempotencyKey is a text that no other job has, and that is the same in every attempt. Pass it to a service that
	// must act only once for this job. It is empty if the node is of release 0.6 or older.
	IdempotencyKey string

	attempt  *attempt          // nil if a test has made the job
	recorder *testjob.Recorder // nil unless package slotcasttest has made it
}

// Progress reports the job's progress, as any JSON value of up to 1 KiB. It does not block. If the job has an id,
// [Queue.Get] soon returns the latest value.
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

// Returning turns a function with a result into a handler for [Queue.Work]. The result is stored if the job comes from
// [Queue.Run] or has the option KeepResult. If the result is not JSON of up to 1 MiB, the job is still done, and
// [Queue.Wait] returns [ErrResultDropped].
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

// WorkOptions are the options of [Queue.Work] and [Work]. A zero value means that an option is not set.
//
// Concurrency, Group, ShutdownTimeout and OnFailure concern only this worker. The others are settings that the cluster
// stores for all workers of the group. docs/reference/jobs.md#sharing-a-queue says what happens when workers disagree.
type WorkOptions struct {
	// Concurrency is how many jobs the worker takes and runs at a time. The default is 1.
	Concurrency int
	// Group is the worker's group. Each group gets every job, but only the group "workers" decides a job's state and
	// result. The default is "workers".
	Group string
	// ShutdownTimeout is how long a stopping worker waits for its running jobs. After that, their contexts are
	// cancelled and they go to other workers, and the interrupted attempts do not count. By default there is no limit.
	ShutdownTimeout time.Duration
	// OnFailure is called when the handler fails or panics, with the job's id and the number of the attempt. By
	// default, the worker logs the error with log/slog.
	OnFailure func(err error, jobID string, delivery int)

	// The rest are settings of the queue, of which a worker sends only those that are not zero. It logs those that it
	// inherits from running workers.

	// Lease is the length of a job's lease. If a worker crashes, its jobs go to other workers after this time. The
	// default is 30 seconds.
	Lease time.Duration
	// MaxDeliveries is how many attempts a job gets before it becomes a dead job. With [Unlimited], it is retried
	// forever. The default is 5.
	MaxDeliveries int
	// Backoff is the wait between attempts. By default it rises from 1 second to 1 minute.
	Backoff *Backoff
	// Rate limits how many attempts start in a period. By default there is no limit. To turn off a limit that another
	// worker has set, use [Unlimited] as the Count.
	Rate Rate
	// KeepFinished lets the queue delete finished jobs only while it holds more than this many jobs in total.
	// [Unlimited] keeps all of them, and [KeepNone] keeps none. A new queue keeps none.
	KeepFinished int
	// Timeout is the time limit of an attempt in this group, for jobs that have none of their own. By default there is
	// no limit. [Unlimited] turns off a limit that was set earlier.
	Timeout time.Duration
}

// Work runs a worker, which calls the handler for each job. If the handler returns nil, the job is done. If it returns
// an error or panics, the job is retried after a backoff, and is dead after five attempts by default. The options may
// be nil.
//
// Work blocks until the context ends or the client closes. It then waits for the running jobs without cancelling their
// contexts, and returns nil. It returns an error only if the error is permanent, such as a missing permission.
//
// A handler's context is cancelled when the handler should stop. Its [context.Cause] is then [ErrJobTimeout],
// [ErrJobRemoved] or [ErrLeaseLost].
func (q *Queue[T]) Work(ctx context.Context, handler func(context.Context, Job[T]) error, options *WorkOptions) error {
	return Work(ctx, []*Queue[T]{q}, handler, options)
}

// Work runs one worker for up to 64 queues of one client, as [Queue.Work] does for one queue. Whenever the worker has
// room for a job, it prefers the queues that come earlier in the slice.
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
		entry, key := a.entryAndKey()
		return handler(ctx, Job[T]{
			Data: *data.(*T), ID: a.idOr(entry), EntryID: entry, Delivery: int(a.leased.Delivery),
			Queue: byName[a.leased.Queue].name, Tenant: a.leased.Tenant, IdempotencyKey: key, attempt: a,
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
		ReportsStarts: true, TakesSeries: true, TakesFullSeries: true, TakesCells: true, TakesStepErrors: true,
	}, nil
}

func ifSet[T comparable](value T) *T {
	var zero T
	if value == zero {
		return nil
	}
	return &value
}
