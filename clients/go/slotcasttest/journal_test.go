package slotcasttest_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"slotcast"
	"slotcast/slotcasttest"
)

var printing = slotcast.NewQueue[string](nil, "printing", nil)

func fulfil(ctx context.Context, job slotcast.Job[[]string]) (string, error) {
	paid, err := slotcast.Step(ctx, job, "charge", func(context.Context) (int, error) { return 7, nil })
	if err != nil {
		return "", err
	}
	labels, err := slotcast.Children[string](ctx, job, "print", printing, job.Data, nil)
	if err != nil {
		return fmt.Sprint(labels), err
	}
	by, ok, err := slotcast.WaitFor[string](ctx, job, "approval", time.Minute)
	if err != nil {
		return "", err
	}
	return fmt.Sprint(paid, labels, by, ok), job.Sleep(ctx, "cool-off", time.Hour)
}

func TestAJobTakesItsAnswersFromTheTestAndRecordsItsCalls(t *testing.T) {
	job := slotcasttest.NewJob(t, []string{"a"}, &slotcasttest.JobOptions{
		Signals: map[string]any{"approval": "ann"}, Children: map[string][]any{"print": {"A"}},
	})
	result, err := fulfil(t.Context(), job)
	check(t, err)
	equal(t, result, "7 [A]anntrue")
	equal(t, slotcasttest.Calls(t, job), []slotcasttest.Call{
		{Name: "charge", Kind: "step", Result: json.RawMessage("7")},
		{Name: "print", Kind: "children", Queue: "printing", Children: []json.RawMessage{json.RawMessage(`"a"`)}},
		{Name: "approval", Kind: "signal", Duration: time.Minute},
		{Name: "cool-off", Kind: "sleep", Duration: time.Hour},
	})
	equal(t, slotcast.IsUnrecoverable(job.Sleep(t.Context(), "charge", 0)), true)
}

func TestAWaitWithoutAnAnswerTimesOutOrParks(t *testing.T) {
	job := slotcasttest.NewJob(t, []string{}, &slotcasttest.JobOptions{Steps: map[string]any{"charge": 8}})
	result, err := fulfil(t.Context(), job)
	check(t, err)
	equal(t, result, "8 []false")
	_, _, err = slotcast.WaitFor[bool](t.Context(), job, "forever", 0)
	equal(t, []error{err, job.Sleep(t.Context(), "after", 0)}, []error{slotcast.ErrParked, slotcast.ErrParked})
	_, err = fulfil(t.Context(), slotcasttest.NewJob(t, []string{"a"}, nil))
	equal(t, err, slotcast.ErrParked)
}

func TestAnErrorStandsForADeadChild(t *testing.T) {
	options := &slotcasttest.JobOptions{Children: map[string][]any{"print": {errors.New("no paper"), "B"}}}
	labels, err := fulfil(t.Context(), slotcasttest.NewJob(t, []string{"a", "b"}, options))
	failed, _ := errors.AsType[*slotcast.ChildrenFailedError](err)
	equal(t, []any{labels, slotcast.IsUnrecoverable(err)}, []any{"[ B]", true})
	equal(t, failed.Outcomes, []slotcast.ChildOutcome{
		{ID: "print:0", State: slotcast.ChildDead, Error: "no paper"},
		{ID: "print:1", State: slotcast.ChildDone, Result: json.RawMessage(`"B"`)},
	})
	_, err = fulfil(t.Context(), slotcasttest.NewJob(t, []string{"a"}, options))
	equal(t, err.Error(), `ERR the test has given 2 outcomes for the 1 children of "print"`)
	options = &slotcasttest.JobOptions{Signals: map[string]any{"go": func() {}}}
	fails(t, func(t testing.TB) { slotcasttest.NewJob(t, 0, options) }, `"go"`, "JSON")
}
