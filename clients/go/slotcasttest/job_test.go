package slotcasttest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"slotcast"
	"slotcast/slotcasttest"
)

type mail struct {
	To    []string `json:"to"`
	Extra any
	draft bool
}

func send(ctx context.Context, job slotcast.Job[mail]) error {
	if len(job.Data.To) == 0 {
		return fmt.Errorf("sending: %w", slotcast.Unrecoverable(errors.New("no recipient")))
	}
	for i := range job.Data.To {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if err := job.Progress(i + 1); err != nil {
			return err
		}
	}
	return nil
}

func TestAJobHasDefaultsAndOptions(t *testing.T) {
	facts := func(options *slotcasttest.JobOptions) []any {
		job := slotcasttest.NewJob(t, 7, options)
		return []any{job.Data, job.ID, job.EntryID, job.Queue, job.Delivery}
	}
	equal(t, facts(nil), []any{7, "1-0", "1-0", "test", 1})
	equal(t, facts(&slotcasttest.JobOptions{EntryID: "5-1"}), []any{7, "5-1", "5-1", "test", 1})
	equal(t, facts(&slotcasttest.JobOptions{ID: "a", Queue: "mail", Delivery: 3}), []any{7, "a", "1-0", "mail", 3})
	equal(t, slotcasttest.NewJob(t, 7, &slotcasttest.JobOptions{Tenant: "acme"}).Tenant, "acme")
}

func TestTheDataPassesThroughJSON(t *testing.T) {
	job := slotcasttest.NewJob(t, mail{To: []string{"ann"}, Extra: 1, draft: true}, nil)
	equal(t, job.Data, mail{To: []string{"ann"}, Extra: 1.0})
}

func TestEachJobRecordsItsOwnProgress(t *testing.T) {
	job, other := slotcasttest.NewJob(t, mail{To: []string{"ann", "bob"}}, nil), slotcasttest.NewJob(t, 0, nil)
	check(t, send(t.Context(), job))
	equal(t, errors.Is(job.Progress(strings.Repeat("x", 1024)), slotcast.ErrInvalid), true)
	equal(t, slotcasttest.Progress[int](t, job), []int{1, 2})
	equal(t, slotcasttest.Progress[int](t, other), []int{})

	var reporters sync.WaitGroup
	for range 8 {
		reporters.Go(func() { _ = other.Progress("step") })
	}
	reporters.Wait()
	equal(t, len(slotcasttest.Progress[string](t, other)), 8)
}

func TestAJobIsCancelledByItsContext(t *testing.T) {
	job := slotcasttest.NewJob(t, mail{To: []string{"ann"}}, nil)
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(slotcast.ErrJobTimeout)
	equal(t, send(ctx, job), slotcast.ErrJobTimeout)
	equal(t, slotcasttest.Progress[int](t, job), []int{})
}

func TestTheErrorsOfAHandlerCanBeToldApart(t *testing.T) {
	equal(t, slotcast.IsUnrecoverable(send(t.Context(), slotcasttest.NewJob(t, mail{}, nil))), true)
	later := fmt.Errorf("busy: %w", slotcast.RetryLater(time.Minute))
	equal(t, slotcast.IsUnrecoverable(later) || slotcast.IsUnrecoverable(nil), false)
	equal(t, errors.Is(later, slotcast.RetryLater(time.Minute)), true)
	equal(t, errors.Is(later, slotcast.RetryLater(time.Second)), false)
}

func TestAHandlerWithAResultTakesTheJob(t *testing.T) {
	job := slotcasttest.NewJob(t, 7, nil)
	handler := slotcast.Returning(func(_ context.Context, job slotcast.Job[int]) (int, error) {
		return job.Data, job.Progress(50)
	})
	check(t, handler(t.Context(), job))
	equal(t, slotcasttest.Progress[int](t, job), []int{50})
}

func TestAWrongJobFailsTheTest(t *testing.T) {
	fails(t, func(t testing.TB) { slotcasttest.NewJob(t, func() {}, nil) }, "JSON cannot hold the data")
	fails(t, func(t testing.TB) { slotcasttest.NewJob(t, errors.New("x"), nil) }, "no exported fields")
	fails(t, func(t testing.TB) { slotcasttest.NewJob(t, 1, &slotcasttest.JobOptions{Delivery: -1}) }, "negative")
	fails(t, func(t testing.TB) { slotcasttest.Progress[int](t, slotcast.Job[int]{}) }, "does not come from NewJob")
	job := slotcasttest.NewJob(t, 1, nil)
	check(t, job.Progress("half"))
	fails(t, func(t testing.TB) { slotcasttest.Progress[int](t, job) }, `cannot read "half"`)
}
