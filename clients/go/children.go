// The jobs that a handler adds and waits for.

package slotcast

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"slotcast/internal/pb"
)

// ChildOptions are the options that a child can have. Only one of Delay and At may be set.
type ChildOptions struct {
	// Order is the child's ordering key. Jobs with the same key run one at a time, in the order in which they were
	// added.
	Order string
	// Delay makes the child due only after this time.
	Delay time.Duration
	// At makes the child due only at this time.
	At time.Time
	// Timeout is the time limit of each of the child's attempts. By default, the limit of its queue applies.
	Timeout time.Duration
}

// ChildrenOptions are the options of [Children].
type ChildrenOptions struct {
	// All has the options that apply to every child.
	All ChildOptions
	// Each returns the options of the child with this index. Those that it sets take precedence over All.
	Each func(index int) ChildOptions
	// WaitTimeout limits the whole wait, counted from the first call. Children that have not ended by then are removed,
	// and count as failed. With 0 or [Unlimited] there is no limit.
	WaitTimeout time.Duration
}

// ChildState says how a child has ended.
type ChildState string

// These are the ways in which a child can end.
const (
	// ChildDone means that the child has succeeded.
	ChildDone ChildState = "done"
	// ChildDead means that the child has failed for good.
	ChildDead ChildState = "dead"
	// ChildRemoved means that somebody has removed the child.
	ChildRemoved ChildState = "removed"
	// ChildLost means that the child's queue no longer has it, or that its result could not be stored.
	ChildLost ChildState = "lost"
	// ChildTimeout means that the child had not ended within the WaitTimeout.
	ChildTimeout ChildState = "timeout"
)

// ChildOutcome describes how one child has ended.
type ChildOutcome struct {
	// ID is the id that the child has in its queue.
	ID string
	// State says whether the child is done, or in which way it has failed.
	State ChildState
	// Result is what the child's handler has returned. It is nil unless the child is done and has a result.
	Result json.RawMessage
	// Error says why the child has failed. It is empty if the child is done.
	Error string
}

// ChildrenFailedError means that all children have ended, but that not all are done. [Children] wraps it with
// [Unrecoverable], so the parent becomes a dead job at once if its handler returns the error.
type ChildrenFailedError struct {
	// Message summarizes the failures.
	Message string
	// Outcomes has the outcome of every child, in the order of the items.
	Outcomes []ChildOutcome
}

// Error returns the Message.
func (e *ChildrenFailedError) Error() string { return e.Message }

// Children adds one child job to the queue for each item, and returns [ErrParked] until all children have ended. The
// handler then runs again, and Children returns the children's results in the order of the items. The children are
// added only once, so the job fails if the items differ in a later run, as the keys of a map do. With struct{} as R,
// the results are ignored. The options may be nil.
//
// If some children have failed, the error wraps a [*ChildrenFailedError]. Children then still returns the results of
// those that are done.
//
// The children are added with the permissions of the worker's client, and have the tenant of their parent.
func Children[R, T, C any](
	ctx context.Context, job Job[T], name string, queue *Queue[C], items []C, options *ChildrenOptions,
) ([]R, error) {
	call, err := job.beginCall(ctx, name)
	if err != nil {
		return nil, err
	}
	defer call.end()
	if queue == nil || !utf8.ValidString(queue.name) {
		return nil, Unrecoverable(invalid("the queue of the children %q is nil, or its name is not UTF-8", name))
	}
	// A unit test has no client to make its queues with.
	if queue.err != nil && (job.attempt != nil || queue.client != nil) {
		return nil, Unrecoverable(queue.err)
	}
	o := orZero(options)
	children := &pb.NewChildren{Queue: queue.name, Timeout: wireTimeout(o.WaitTimeout), Partitions: ifSet(queue.declared())}
	if queue.options.RememberIDs != 0 {
		children.Remember = durationpb.New(time.Duration(rememberWord(queue.options.RememberIDs)) * time.Millisecond)
	}
	trace := job.attempt.traceFields()
	for i, item := range items {
		child, err := queue.childOf(ctx, item, o.of(i))
		if err != nil {
			return nil, fmt.Errorf("child %d of %q: %w", i, name, err)
		}
		// The trace goes on also if this worker records none.
		if !slices.ContainsFunc(child.Fields, isTraceField) && len(child.Fields)+len(trace) <= furtherFieldsMax {
			child.Fields = append(child.Fields, trace...)
		}
		children.Jobs = append(children.Jobs, child)
	}
	answer, err := call.ask(ctx, &pb.CellRequest{Kind: &pb.CellRequest_Children{Children: children}})
	if err != nil {
		return nil, err
	}
	results, err := resultsOf[R](answer.GetChildren(), name)
	if answer.GetChildren().GetFailure() != "" {
		call.keep(&stepError{err: err, pending: &pb.CaughtError{Name: name}})
	}
	return results, err
}

// traceFields takes nil, since a job in a unit test has no attempt.
func (a *attempt) traceFields() []*pb.Field {
	if a == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(a.fields()), func(field *pb.Field) bool { return !isTraceField(field) })
}

func isTraceField(field *pb.Field) bool {
	return string(field.Name) == "traceparent" || string(field.Name) == "tracestate"
}

func (o ChildrenOptions) of(index int) AddOptions {
	var own ChildOptions
	if o.Each != nil {
		own = o.Each(index)
	}
	if own.Delay == 0 && own.At.IsZero() {
		own.Delay, own.At = o.All.Delay, o.All.At
	}
	return AddOptions{
		Order: cmp.Or(own.Order, o.All.Order), Delay: own.Delay, At: own.At, Timeout: cmp.Or(own.Timeout, o.All.Timeout),
	}
}

// childOf checks a child as Add does, and leads it through the middleware, whose next stores nothing yet.
func (q *Queue[T]) childOf(ctx context.Context, data T, o AddOptions) (*pb.NewJob, error) {
	_, err := o.arrival()
	if err := cmp.Or(err, o.checkFields()); err != nil {
		return nil, Unrecoverable(err)
	}
	if !utf8.ValidString(o.Order) {
		return nil, Unrecoverable(invalid("Order is not UTF-8"))
	}
	child := o.wireFields()
	if child.Data, err = q.payloadOf(data); err != nil {
		return nil, Unrecoverable(err)
	}
	if o.Delay != 0 {
		child.When = &pb.NewJob_Delay{Delay: wireDuration(&o.Delay)}
	} else if !o.At.IsZero() {
		child.When = &pb.NewJob_At{At: timestamppb.New(time.UnixMilli(max(o.At.UnixMilli(), 0)))}
	}
	if q.client == nil {
		return child, nil
	}
	job := &Adding{Queue: q.name, Data: data, Options: o, Fields: map[string]string{}}
	return child, q.client.throughAdd(ctx, job, func(ctx context.Context) error {
		fields, err := q.client.furtherFields(ctx, job.Fields, false)
		for _, name := range slices.SortedFunc(maps.Keys(fields), traceLast) {
			child.Fields = append(child.Fields, &pb.Field{Name: []byte(name), Value: []byte(fields[name])})
		}
		return Unrecoverable(err)
	})
}

func resultsOf[R any](ended *pb.ChildOutcomes, name string) ([]R, error) {
	results := make([]R, len(ended.GetOutcomes()))
	var unreadable error
	for i, each := range ended.GetOutcomes() {
		var err error
		if results[i], err = valueOf[R](each.Result, "a result of the children", name); err != nil && unreadable == nil {
			unreadable = fmt.Errorf("child %d: %w", i, err)
		}
	}
	if ended.GetFailure() == "" {
		return results, unreadable
	}
	failed := &ChildrenFailedError{Message: ended.Failure}
	for _, each := range ended.Outcomes {
		outcome := ChildOutcome{ID: each.Id, State: ChildState(each.State), Error: each.Error}
		if len(each.Result) > 0 {
			outcome.Result = each.Result
		}
		failed.Outcomes = append(failed.Outcomes, outcome)
	}
	return results, Unrecoverable(failed)
}
