// Sends a job the value that it waits for.

package slotcast

import (
	"cmp"
	"context"

	"slotcast/internal/pb"
)

// Jobs have journals from this cluster version on.
const journalVersion = 16

// SignalOutcome is what has become of a signal.
type SignalOutcome string

// The outcomes of a signal.
const (
	SignalAccepted  SignalOutcome = "accepted"  // the job has this value
	SignalDuplicate SignalOutcome = "duplicate" // the job keeps another value, which came first
	SignalLate      SignalOutcome = "late"      // the job's wait has timed out
)

// Signal gives a job the value that it waits for with [WaitFor], or will wait for. It finds the job as Get does, and is
// safe to repeat. The value becomes JSON of at most 1 MiB, and nil is sent as true.
//
// For a job that is unknown or done, the error is a [*ReplyError] with the Reason NO_SUCH_JOB.
func (q *Queue[T]) Signal(ctx context.Context, id, name string, value any) (SignalOutcome, error) {
	return q.Tenant("").Signal(ctx, id, name, value)
}

// Signal is [Queue.Signal] for an ID of this tenant. In any group, the signal goes to the job in "workers".
func (t *Tenant[T]) Signal(ctx context.Context, id, name string, value any) (SignalOutcome, error) {
	q := t.group.queue
	text, err := signalValue(value)
	if err := cmp.Or(q.err, err); err != nil {
		return "", err
	}
	if err := q.needVersion(ctx, journalVersion, "a signal"); err != nil {
		return "", err
	}
	var response pb.JobServiceSignalResponse
	err = q.call(ctx, "Signal", &pb.JobServiceSignalRequest{Queue: q.name, Job: t.byID(id), Name: name, Value: text}, &response)
	return SignalOutcome(response.Outcome), err
}

// signalValue makes nil true, so that a handler in any language can tell the signal from a timeout.
func signalValue(value any) ([]byte, error) {
	if value == nil {
		value = true
	}
	text, err := marshalAtMost(value, resultBytesMax)
	if err != nil {
		return nil, invalid("the value of the signal: %w", err)
	}
	return text, nil
}
