// Package slotcasttest helps to test programs that use Slotcast.
//
// [NewJob] makes a job for a unit test of a handler, and [StartCluster] starts a real cluster.
package slotcasttest

import (
	"cmp"
	"encoding/json"
	"testing"

	"slotcast"
	"slotcast/internal/testjob"
)

// JobOptions are those of [NewJob].
type JobOptions struct {
	ID       string // EntryID by default
	EntryID  string // "1-0" by default
	Queue    string // "test" by default
	Delivery int    // 1 by default
	Tenant   string // none by default

	// Steps has the results of the steps that count as recorded, by their names. Other steps run at once.
	Steps map[string]any
	// Signals has the values of the signals that the job has got. A wait for another one times out at once, or returns
	// [slotcast.ErrParked] if it has no timeout.
	Signals map[string]any
	// Children has a result for each child of a call, or an error for one that is dead. Other calls return ErrParked.
	Children map[string][]any
}

// NewJob makes a job to call a handler with, and needs no cluster. The data passes through JSON, so the handler sees
// what a worker would give it. Its sleeps end at once. To cancel the job, cancel the context of that call. The options
// may be nil.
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
	}
	if err := testjob.Prepare(&job); err != nil {
		t.Fatalf("slotcasttest.NewJob: %v", err)
	}
	if err := o.fill(&testjob.RecorderOf(&job).Journal); err != nil {
		t.Fatalf("slotcasttest.NewJob: %v", err)
	}
	return job
}

// Progress returns each value that a job from [NewJob] has reported so far, oldest first, unmarshalled into a P.
func Progress[P, T any](t testing.TB, job slotcast.Job[T]) []P {
	t.Helper()
	recorder := testjob.RecorderOf(&job)
	if recorder == nil {
		t.Fatal("slotcasttest.Progress: the job does not come from NewJob")
	}
	texts := recorder.All()
	values := make([]P, len(texts))
	for i, text := range texts {
		if err := json.Unmarshal(text, &values[i]); err != nil {
			t.Fatalf("slotcasttest.Progress: cannot read %s: %v", text, err)
		}
	}
	return values
}
