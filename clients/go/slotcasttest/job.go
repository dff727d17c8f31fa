// Package slotcasttest helps you test programs that use Slotcast.
//
// [NewJob] creates a job for the unit test of a handler, and [StartCluster] starts a real cluster.
package slotcasttest

import (
	"cmp"
	"crypto/rand"
	"testing"

	"slotcast"
	"slotcast/internal/testjob"
)

// JobOptions are the options of [NewJob].
type JobOptions struct {
	// ID is the job's id. The default is its EntryID.
	ID string
	// EntryID is the job's entry ID. The default is "1-0".
	EntryID string
	// Queue is the name of the job's queue. The default is "test".
	Queue string
	// Delivery is the number of the attempt. The default is 1.
	Delivery int
	// Tenant is the job's tenant. By default it has none.
	Tenant string
	// IdempotencyKey is the job's idempotency key. The default is a random text.
	IdempotencyKey string

	// Steps has the results of steps that count as recorded by an earlier attempt, by name. Any other step runs its
	// function.
	Steps map[string]any
	// Signals has the values of the signals that the job has received, by name. A wait for any other signal times out
	// at once, or returns [slotcast.ErrParked] if it has no timeout.
	Signals map[string]any
	// Children has the results of each set of children, by name, with an error for each dead child. A wait for any
	// other set returns [slotcast.ErrParked].
	Children map[string][]any
}

// NewJob creates a job that you can pass to a handler in a unit test, without a cluster. The data passes through JSON,
// so the handler sees what a worker would give it. The job's sleeps end at once. To cancel the job, cancel the context
// that you pass to the handler. The options may be nil.
func NewJob[T any](t testing.TB, data T, options *JobOptions) slotcast.Job[T] {
	t.Helper()
	o := cmp.Or(options, &JobOptions{})
	if o.Delivery < 0 {
		t.Fatal("slotcasttest.NewJob: Delivery is negative")
	}
	entryID := cmp.Or(o.EntryID, "1-0")
	job := slotcast.Job[T]{
		Data: data, ID: cmp.Or(o.ID, entryID), EntryID: entryID,
		Queue: cmp.Or(o.Queue, "test"), Delivery: cmp.Or(o.Delivery, 1), Tenant: o.Tenant,
		IdempotencyKey: cmp.Or(o.IdempotencyKey, rand.Text()),
	}
	if err := testjob.Prepare(&job); err != nil {
		t.Fatalf("slotcasttest.NewJob: %v", err)
	}
	if err := o.fill(&testjob.RecorderOf(&job).Journal); err != nil {
		t.Fatalf("slotcasttest.NewJob: %v", err)
	}
	return job
}

// Progress returns the values that the handler of a job from [NewJob] has reported so far, oldest first. Each is
// unmarshalled into a P.
func Progress[P, T any](t testing.TB, job slotcast.Job[T]) []P {
	t.Helper()
	recorder := testjob.RecorderOf(&job)
	if recorder == nil {
		t.Fatal("slotcasttest.Progress: the job does not come from NewJob")
	}
	texts := recorder.All()
	values := make([]P, len(texts))
	for i, text := range texts {
		if err := testjob.Unmarshal(text, &values[i]); err != nil {
			t.Fatalf("slotcasttest.Progress: cannot read %s: %v", text, err)
		}
	}
	return values
}
