package slotcast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"slotcast/internal/pb"
)

// Jobs wait in another stream, whose IDs may equal those of the queue.
const laterPrefix = "later:"

const useRemove = "use Remove for a job that is waiting or running, or to name a job by its own id"

// Unfinished is the value for [AddOptions.Unique] with which a job's id is taken only until the job has ended.
const Unfinished = "unfinished"

// AddMany has at most two steps of jobs under way, so that other calls for its queue get a turn.
const addManyStep = 2048

// Schedule makes a queue add a job again and again. Pass it as [AddOptions.Every]. It needs a Name, and either an
// Interval or a Cron rule.
type Schedule struct {
	// Name identifies the schedule within its queue. Adding the same schedule again changes nothing, and adding a
	// different one with this name replaces it.
	Name string
	// Interval is the time between two jobs. It must be at least 100 ms.
	Interval time.Duration
	// Cron is a rule of five fields, such as "0 9 * * 1-5 Europe/Berlin". Without a time zone, it is in UTC.
	Cron string
}

// NewJob is one job for [Queue.AddMany].
type NewJob[T any] struct {
	// Data is the job's data, which is stored as JSON.
	Data T
	// Options are the job's own options, as for [Queue.Add].
	Options AddOptions
}

// Added is the outcome of adding one job, as [Queue.AddOne] and [Queue.AddMany] return it.
type Added struct {
	// EntryID is the job's entry ID. For a duplicate, it is the entry ID of the first job with that id.
	EntryID string
	// Duplicate is true if the job was not added because the queue already knows its id.
	Duplicate bool
	// Err says why the job was not added, and is nil if it was. With [ErrInDoubt], the job may have been added.
	Err error
	// Replaced is true if the job has taken the place of a delayed job, because of the option Replace.
	Replaced bool

	// Tenant and ID repeat the job's options, but only if the job has a tenant. Find such a job through [Queue.Tenant],
	// by its ID or, if it has none, by its EntryID.
	Tenant, ID string
}

// Add adds a job to the queue, and returns its entry ID. The job is stored exactly once, even if the client has to send
// it again. With the option Every, Add creates or replaces a schedule instead. The options may be nil.
//
// For a duplicate, Add returns the entry ID of the first job with that id. The entry ID begins with "later:" for a
// delayed job, and with "tenant:" for a job in a tenant's backlog. Concurrent calls for one queue are sent in batches.
func (q *Queue[T]) Add(ctx context.Context, data T, options *AddOptions) (string, error) {
	added, err := q.AddOne(ctx, data, options)
	return added.EntryID, err
}

// AddOne adds a job as [Queue.Add] does, and also reports whether the job was a duplicate or has replaced another.
func (q *Queue[T]) AddOne(ctx context.Context, data T, options *AddOptions) (_ Added, err error) {
	wave, err := q.beginAdds(1)
	if err != nil {
		return Added{Err: err}, err
	}
	defer func() { wave.end(1, err) }()
	p, o := q.client.borrowPending(ctx), orZero(options)
	if err := q.prepare(p, data, o); err != nil {
		return Added{Err: err}, err
	}
	if !q.wrapsAdds() {
		job := p.job // the call is reused once it has ended
		added := job.outcome(q.client.await(q.name, p))
		return added, added.Err
	}
	w := q.wrap(p, data, o)
	w.run()
	return w.added, w.added.Err
}

func (q *Queue[T]) beginAdds(count int) (*wave, error) {
	if q.err != nil {
		return nil, q.err
	}
	return q.client.writes.begin(count)
}

// AddAsync starts to add a job as [Queue.Add] does, and returns without waiting for the outcome. The jobs that one
// goroutine starts for one queue or partition are stored in the order of its calls. The context must last until the
// outcome is known.
//
// AddAsync blocks while the client has 16,384 unfinished asynchronous calls, or while they take up 32 MiB.
func (q *Queue[T]) AddAsync(ctx context.Context, data T, options *AddOptions) *PendingAdd {
	p, o := &PendingAdd{call: pending{ctx: ctx}}, orZero(options)
	wave, err := q.beginAdds(1)
	defer func() { wave.end(1, err) }() // Validate may panic
	if err == nil {
		err = q.prepare(&p.call, data, o)
	}
	if err != nil || !q.wrapsAdds() {
		q.client.start(q.name, &p.call, wave, err)
		wave = nil
		return p
	}
	p.wrapped = q.wrap(&p.call, data, o)
	p.wrapped.isAsync, p.wrapped.wave, wave = true, wave, nil
	p.wrapped.start()
	return p
}

// PendingAdd is an add that [Queue.AddAsync] has started. Any number of goroutines may wait for it.
type PendingAdd struct {
	call    pending
	wrapped *wrappedAdd // nil without middleware
}

// Wait blocks until the add has ended, and returns the job's entry ID or the error, as [Queue.Add] does.
func (p *PendingAdd) Wait() (string, error) {
	if p.wrapped == nil {
		return p.call.wait()
	}
	added := p.wrapped.wait()
	return added.EntryID, added.Err
}

// Done returns a channel that is closed when the add has ended.
func (p *PendingAdd) Done() <-chan struct{} {
	if p.wrapped == nil {
		return p.call.ending()
	}
	return p.wrapped.done
}

// AddMany adds any number of jobs in batches, each exactly once. The jobs of a queue or partition are stored in the
// order of the slice. It returns an outcome for each job, even when it also returns an error.
//
// If a job is invalid, AddMany sends all jobs before it and none after it. It also stops soon after any other failure.
// If the context has no deadline, it gives up after 10 seconds without progress.
func (q *Queue[T]) AddMany(ctx context.Context, jobs []NewJob[T]) (_ []Added, err error) {
	all, added := make([]*pending, 0, len(jobs)), slices.Repeat([]Added{{Err: ErrNotSent}}, len(jobs))
	wave, err := q.beginAdds(len(jobs))
	started, failed := 0, new(atomic.Bool)
	defer func() { wave.end(len(jobs)-started, err) }()
	for i, job := range jobs {
		p := &pending{ctx: ctx}
		if err == nil {
			err = q.prepare(p, job.Data, job.Options)
		}
		if err != nil {
			added[i].Err = err
			break
		}
		p.job.failed, all = failed, append(all, p)
	}
	if q.wrapsAdds() {
		started = q.addManyWrapped(jobs, all, added, wave)
	} else {
		started = q.submitMany(all, added, wave)
	}
	first := slices.IndexFunc(added, func(each Added) bool { return each.Err != nil && !wraps(each.Err, ErrNotSent) })
	if first < 0 {
		first = slices.IndexFunc(added, func(each Added) bool { return each.Err != nil })
	}
	if first >= 0 {
		err = fmt.Errorf("jobs[%d]: %w", first, added[first].Err)
	}
	return added, err
}

// submitMany returns how many jobs it has started, each of which ends its place in the wave.
func (q *Queue[T]) submitMany(all []*pending, added []Added, wave *wave) (started int) {
	for ended := range all {
		if started < len(all) && started-ended <= addManyStep && !all[started].isCalledOff() {
			step := all[started:min(started+addManyStep, len(all))]
			for _, p := range step {
				p.wave = wave
			}
			q.client.submit(q.name, step...)
			started += len(step)
		}
		if ended == started {
			break
		}
		added[ended], all[ended] = all[ended].job.outcome(all[ended].wait()), nil
	}
	return started
}

// Cancel deletes a delayed job that is not due yet, or a schedule. It takes the entry ID that [Queue.Add] has returned,
// and returns false if that job is not delayed. To stop a job that is waiting or running, use [Queue.Remove].
func (q *Queue[T]) Cancel(ctx context.Context, added string) (bool, error) {
	cancelled, err := q.cancel(ctx, added)
	if !cancelled && err == nil {
		q.client.cancelHint.Do(func() {
			slog.Warn("slotcast: Cancel has found no delayed job or schedule: "+useRemove, "queue", q.name, "job", added)
		})
	}
	return cancelled, err
}

func (q *Queue[T]) cancel(ctx context.Context, added string) (bool, error) {
	entry, waits := strings.CutPrefix(added, laterPrefix)
	if strings.HasPrefix(added, backlogPrefix) {
		entry = added[strings.LastIndexByte(added, ':')+1:]
	}
	entryID, index, err := splitEntry(entry)
	if err != nil {
		return false, cmp.Or(q.err, fmt.Errorf("%w: Cancel takes what Add has returned for a delayed job; %s", err, useRemove))
	}
	if err := q.declare(ctx); err != nil || !waits {
		return false, err
	}
	ctx, stop := withDefaultTimeout(ctx)
	defer stop()
	var response pb.JobServiceRemoveResponse
	refusal := q.ask(ctx, "Remove", &pb.JobServiceRemoveRequest{Queue: q.name, Job: byEntry(added), BeforeArrival: true}, &response)
	if refusal == nil || ctx.Err() != nil {
		return response.Removed, refusal
	}
	// XDEL needs fewer rights, and is safe after a call in doubt, since no other job gets this entry.
	var doubt error
	if errors.Is(refusal, ErrInDoubt) {
		doubt = refusal
	}
	key := q.name
	if index >= 0 {
		found, err := q.locate(ctx, question{})
		if err != nil || index >= len(found.keys) {
			return false, cmp.Or(doubt, err)
		}
		key = found.keys[index]
	}
	count, err := q.client.write(ctx, "XDEL", companion(key, "later"), entryID)
	if as[int64](count) == 0 {
		return false, cmp.Or(doubt, err)
	}
	return true, nil
}

// arrival returns the options of XADD.
func (o AddOptions) arrival() ([]any, error) {
	every := o.Every
	delayed, timed, recurs := o.Delay != 0, !o.At.IsZero(), every != Schedule{}
	switch {
	case delayed && timed || (delayed || timed) && recurs:
		return nil, invalid("only one of Delay, At and Every may be set")
	case o.SkipIfWaiting && !recurs:
		return nil, invalid("SkipIfWaiting needs Every")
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
