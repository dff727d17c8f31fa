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

const useRemove = "use Remove for a job that has arrived or runs, or to name a job by its own ID"

// Unfinished is for the Unique of [AddOptions].
const Unfinished = "unfinished"

// AddMany has at most two steps of jobs under way, so that other calls for its queue get a turn.
const addManyStep = 2048

// Schedule makes a job recur. It needs a name, and either Interval or Cron.
type Schedule struct {
	Name     string        // adding the same job again changes nothing, and another one replaces it
	Interval time.Duration // at least 100 ms
	Cron     string        // five fields and an optional time zone, such as "0 9 * * 1-5 Europe/Berlin"
}

// NewJob is one job of [Queue.AddMany].
type NewJob[T any] struct {
	Data    T
	Options AddOptions
}

// Added is what has become of a [NewJob].
type Added struct {
	EntryID   string // as from Add
	Duplicate bool   // the queue remembers its ID, and EntryID is that of the first job
	Err       error  // why it was not added. With ErrInDoubt it may have been.
	Replaced  bool   // it has taken the place of a delayed job with its ID, by the option Replace

	// Only a job with a tenant has these, as in its options. [Queue.Tenant] finds it by its ID, or without one by EntryID.
	Tenant, ID string
}

// Add stores a job exactly once, and returns the ID of its entry. For a job that waits, that begins with "later:", and
// changes when it arrives. In a tenant's backlog it begins with "tenant:". The options may be nil. Concurrent calls for
// one queue share commands.
func (q *Queue[T]) Add(ctx context.Context, data T, options *AddOptions) (string, error) {
	added, err := q.AddOne(ctx, data, options)
	return added.EntryID, err
}

// AddOne is like [Queue.Add], but also tells whether the job was a duplicate, or has replaced another.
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

// AddAsync starts a [Queue.Add], and returns without its outcome. The jobs that one goroutine starts for one queue or
// partition are stored in that order. It uses its context, and blocks, as [Client.AppendAsync] does.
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

// PendingAdd is a call of [Queue.AddAsync]. Any number of goroutines may wait for it.
type PendingAdd struct {
	call    pending
	wrapped *wrappedAdd // nil without middleware
}

// Wait returns what [Queue.Add] would have returned.
func (p *PendingAdd) Wait() (string, error) {
	if p.wrapped == nil {
		return p.call.wait()
	}
	added := p.wrapped.wait()
	return added.EntryID, added.Err
}

// Done is closed once Wait no longer blocks.
func (p *PendingAdd) Done() <-chan struct{} {
	if p.wrapped == nil {
		return p.call.ending()
	}
	return p.wrapped.done
}

// AddMany stores any number of jobs, each exactly once. If one is invalid, it sends all jobs before that one and none
// after it. It stops soon after any other failure. Even with an error it returns an outcome for each job.
//
// The jobs of a queue or partition keep their order. Without a deadline, it gives up after 10 seconds without progress.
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
	for ended := 0; ended < len(all); ended++ {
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

// Cancel removes a delayed job that has not arrived, or ends a recurring one, by what Add has returned. It returns
// false if there is none. Use [Queue.Remove] for a job that has arrived or runs; a client logs that advice once.
func (q *Queue[T]) Cancel(ctx context.Context, added string) (bool, error) {
	cancelled, err := q.cancel(ctx, added)
	if !cancelled && err == nil {
		q.client.cancelHint.Do(func() {
			slog.Warn("slotcast: Cancel has found no delayed or recurring job: "+useRemove, "queue", q.name, "job", added)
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
	// XDEL needs fewer rights and no JobService, and is safe after a call in doubt, since no other job gets this entry.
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
