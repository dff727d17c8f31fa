// Sends a job the value that it waits for.

package slotcast

import (
	"cmp"
	"context"

	"slotcast/internal/pb"
)

// Jobs have journals from this cluster version on.
const journalVersion = 16

// SignalOutcome says what has become of a signal that [Queue.Signal] has sent.
type SignalOutcome string

// These are the outcomes that a signal can have.
const (
	// SignalAccepted means that the job has this value.
	SignalAccepted SignalOutcome = "accepted"
	// SignalDuplicate means that the job keeps another value, which came first.
	SignalDuplicate SignalOutcome = "duplicate"
	// SignalLate means that the job's wait has timed out.
	SignalLate SignalOutcome = "late"
)

// Signal sends a job the value that its call of [WaitFor] with the same name returns. It takes the job's id or its
// entry ID. The job keeps a signal that comes before it waits, and it is safe to repeat the call. The value is sent as
// JSON of up to 1 MiB, and nil is sent as null.
//
// If the job is unknown or done, the error is a [*ReplyError] with the Reason NO_SUCH_JOB.
func (q *Queue[T]) Signal(ctx context.Context, id, name string, value any) (SignalOutcome, error) {
	return q.Tenant("").Signal(ctx, id, name, value)
}

// Signal sends a signal to a job of this tenant, as [Queue.Signal] does. The signal always goes to the job in the group
// "workers".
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

func signalValue(value any) ([]byte, error) {
	text, err := marshalAtMost(value, resultBytesMax)
	if err != nil {
		return nil, invalid("the value of the signal: %w", err)
	}
	return text, nil
}
