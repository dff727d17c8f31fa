// The context of a job must never differ from one of context.WithCancelCause.

package slotcast

import (
	"context"
	"fmt"
	"sync"
	"testing"
)

func factsOf(ctx context.Context) []any {
	err, cause := ctx.Err(), context.Cause(ctx)
	_, hasDeadline := ctx.Deadline()
	isDone := false
	select {
	case <-ctx.Done():
		isDone = true
	default:
	}
	return []any{err, cause, hasDeadline, isDone, ctx.Value(factKey{}), fmt.Sprint(ctx)}
}

type factKey struct{}

func TestTheContextOfAJobIsLikeAnyOtherWheneverItIsFirstUsed(t *testing.T) {
	root := newJobRoot(context.WithValue(t.Context(), factKey{}, "value"))
	for _, causes := range [][]error{{}, {nil}, {ErrJobTimeout}, {nil, ErrLeaseLost}, {ErrJobRemoved, nil}} {
		for _, isUsedBefore := range []bool{false, true} {
			got := &jobContext{root: root}
			want, cancel := context.WithCancelCause(root.values)
			defer cancel(nil)
			var child context.Context = got
			if isUsedBefore {
				var stop context.CancelFunc
				child, stop = context.WithCancel(got)
				defer stop()
			}
			for _, cause := range causes {
				got.cancel(cause)
				cancel(cause)
			}
			equal(t, context.Cause(child), context.Cause(want))
			equal(t, factsOf(got), factsOf(want))
		}
	}
}

func TestTheContextOfAJobHasOnlyTheValuesOfItsWorkers(t *testing.T) {
	parent, end := context.WithTimeout(context.WithValue(t.Context(), factKey{}, "value"), 0)
	defer end()
	equal(t, factsOf(&jobContext{root: newJobRoot(parent)})[:5], []any{nil, nil, false, false, "value"})
}

func TestWaitingForAJobsContextWhileItEndsNeverHangs(t *testing.T) {
	root := newJobRoot(t.Context())
	var waiting sync.WaitGroup
	for range 1000 {
		ctx := &jobContext{root: root}
		waiting.Go(func() { <-ctx.Done() })
		waiting.Go(func() { ctx.cancel(nil) })
	}
	waiting.Wait()
}
