package slotcast

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"reflect"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"slotcast/internal/pb"
)

const (
	// Further waits take turns, so that a connection keeps streams for its workers and commands.
	waitsMax  = 4096
	waitSlice = 2 * time.Second
)

// Run adds a job, waits until it is done, and unmarshals its handler's result into result. It waits and fails as
// [Queue.Wait] does. The job stays in the queue if the wait ends first. The options may be nil.
//
// A job without an id gets a random one. If the context has a deadline, the queue remembers that id until one minute
// after it.
func (q *Queue[T]) Run(ctx context.Context, data T, result any, options *AddOptions) error {
	o, queue := orZero(options), *q
	if o.Every != (Schedule{}) {
		return invalid("Run cannot wait for a job with Every")
	}
	if err := cmp.Or(checkResult(result), o.checkOwnID(), checkNames(&pb.JobServiceWaitRequest{Queue: q.name, Id: o.ID})); err != nil {
		return err
	}
	if deadline, ok := ctx.Deadline(); ok && o.ID == "" {
		queue.options.RememberIDs = time.Until(deadline.Add(time.Minute))
	}
	o.ID, o.KeepResult = cmp.Or(o.ID, rand.Text()), true
	if _, err := queue.Add(ctx, data, &o); err != nil {
		return err
	}
	if err := q.wait(ctx, o.Tenant, o.ID, result, result != nil); err != nil {
		return fmt.Errorf("job %s: %w", o.ID, err)
	}
	return nil
}

// Wait waits until the job with this id is done. If the job's result was kept, Wait unmarshals it into result, which
// must be a pointer or nil. Wait fails with [ErrJobDead], [ErrJobUnknown], [ErrResultDropped] or the context's error.
//
// If the context has no deadline, Wait goes on for as long as it takes, even while no node answers.
func (q *Queue[T]) Wait(ctx context.Context, id string, result any) error {
	return q.wait(ctx, "", id, result, false)
}

func (q *Queue[T]) wait(ctx context.Context, tenant, id string, result any, needsResult bool) error {
	if err := cmp.Or(q.err, checkResult(result)); err != nil {
		return err
	}
	_, hasDeadline := ctx.Deadline()
	for {
		switch job, err := q.waitOnce(ctx, tenant, id); {
		case errors.Is(err, context.DeadlineExceeded) && !hasDeadline:
			// Only the default timeout of one slice has passed.
		case err != nil || job == nil:
			return cmp.Or(err, ErrJobUnknown)
		case job.State == pb.JobState_JOB_STATE_DEAD:
			return &DeadJobError{job.Error, storedFailure(job), storedAttempts(job)}
		case job.State != pb.JobState_JOB_STATE_DONE:
		case job.Error != "":
			return fmt.Errorf("%w: %s", ErrResultDropped, job.Error)
		case needsResult && job.DiscardsResult:
			return fmt.Errorf("%w: a job with this id was added earlier without KeepResult", ErrResultDropped)
		case result == nil || len(job.Result) == 0:
			return nil
		default:
			if err := unmarshal(job.Result, result); err != nil {
				return fmt.Errorf("slotcast: the job is done, but its result is %w", err)
			}
			return nil
		}
	}
}

func (q *Queue[T]) waitOnce(ctx context.Context, tenant, id string) (*pb.Job, error) {
	select {
	case q.client.waits <- struct{}{}:
		defer func() { <-q.client.waits }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	var response pb.JobServiceWaitResponse
	request := &pb.JobServiceWaitRequest{Queue: q.name, Id: id, Tenant: ifSet(tenant), Timeout: durationpb.New(waitSlice)}
	err := q.call(ctx, "Wait", request, &response)
	return response.Job, err
}

func checkResult(result any) error {
	if v := reflect.ValueOf(result); result != nil && (v.Kind() != reflect.Pointer || v.IsNil()) {
		return invalid("the result is a %T that points to nothing", result)
	}
	return nil
}
