// The steps, sleeps and waits of a handler.

package slotcast

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"slotcast/internal/pb"
)

// ErrParked means that the job has to wait. A parked job holds no worker. Return the error from your handler, which
// runs again from its first line when the wait is over. The job is parked even if the handler returns something else,
// unless that is the error of a step or of children.
//
// ErrParked is not a failure, so [IsRetryLater] is true for it.
var ErrParked error = parked{}

type parked struct{}

func (parked) Error() string { return "slotcast: the job is parked" }

func (j Job[T]) askOnce(ctx context.Context, name string, request *pb.CellRequest) (*pb.CellAnswer, error) {
	call, err := j.beginCall(ctx, name)
	if err != nil {
		return nil, err
	}
	defer call.end()
	return call.ask(ctx, request)
}

// Step runs a function and records its result under a name. When the handler runs again, Step returns the recorded
// result without running the function. The result is stored as JSON of up to 1 MiB, and you get the stored value the
// first time too.
//
// If the function fails, Step returns its error. Return that error, or one that wraps it, and the next attempt runs the
// function again. If the handler goes on to another step or wait instead, the error is recorded, and later runs get it
// without running the function. Test it with [errors.Is] or [errors.As], since == and a type switch do not know it then.
//
// The function can run twice if a worker dies before the result is recorded. A handler may use each name only once,
// whether for a step, a sleep, a signal or children.
//
// If a wait with the function's context parks the job, nothing is recorded, even if the function ignores [ErrParked].
func Step[R, T any](ctx context.Context, job Job[T], name string, run func(context.Context) (R, error)) (R, error) {
	call, err := job.beginCall(ctx, name)
	if err != nil {
		return *new(R), err
	}
	defer call.end()
	stored, err := call.step(ctx, func(ctx context.Context) ([]byte, error) {
		result, err := run(ctx)
		if err != nil {
			return nil, err
		}
		text, err := marshal(result)
		if err != nil {
			return nil, Unrecoverable(fmt.Errorf("JSON cannot hold the result of the step %q: %w", name, err))
		}
		return text, nil
	})
	if err != nil {
		return *new(R), err
	}
	return valueOf[R](stored, "the result of the step", name)
}

// Step runs a function that has no result, and records under a name that it has succeeded. When the handler runs again,
// Step skips the function. For a step with a result, and for the rules, see the function [Step].
func (j Job[T]) Step(ctx context.Context, name string, run func(context.Context) error) error {
	call, err := j.beginCall(ctx, name)
	if err != nil {
		return err
	}
	defer call.end()
	_, err = call.step(ctx, func(ctx context.Context) ([]byte, error) { return nil, run(ctx) })
	return err
}

// Sleep parks the job for a duration, counted from the first call with this name. It returns [ErrParked] until the time
// is over. The handler then runs again from its first line, and Sleep returns nil.
func (j Job[T]) Sleep(ctx context.Context, name string, duration time.Duration) error {
	_, err := j.askOnce(ctx, name, &pb.CellRequest{Kind: &pb.CellRequest_Sleep{Sleep: durationpb.New(max(duration, 0))}})
	return err
}

// WaitFor parks the job until [Queue.Signal] sends it the signal with this name. It returns [ErrParked] while there is
// no signal. The handler then runs again from its first line, and WaitFor returns the signal's value. With struct{} as
// V, the value is ignored.
//
// The timeout counts from the first call with this name. Once it has passed, WaitFor returns false as ok. A timeout of
// 0 or [Unlimited] means no limit, and any other negative one has already passed.
func WaitFor[V, T any](ctx context.Context, job Job[T], name string, timeout time.Duration) (_ V, ok bool, _ error) {
	wait := &pb.SignalWait{Timeout: wireTimeout(timeout)}
	answer, err := job.askOnce(ctx, name, &pb.CellRequest{Kind: &pb.CellRequest_Signal{Signal: wait}})
	if err != nil || answer.GetEmpty() {
		return *new(V), false, err
	}
	if len(answer.GetValue()) == 0 {
		// A stub can send a signal without a value. It is true, as in the other libraries, if the type can hold that.
		value, _ := valueOf[V]([]byte("true"), "the value of the signal", name)
		return value, true, nil
	}
	value, err := valueOf[V](answer.GetValue(), "the value of the signal", name)
	return value, err == nil, err
}

func wireTimeout(timeout time.Duration) *durationpb.Duration {
	if timeout == 0 || timeout == Unlimited {
		return nil
	}
	return durationpb.New(max(timeout, 0))
}

// valueOf fails for good, because a cell never changes.
func valueOf[V any](text []byte, what, name string) (value V, _ error) {
	if _, isIgnored := any(&value).(*struct{}); isIgnored || len(text) == 0 {
		return value, nil
	}
	if err := unmarshal(text, &value); err != nil {
		return *new(V), Unrecoverable(fmt.Errorf("%s %q is %w", what, name, err))
	}
	return value, nil
}
