package slotcast

import (
	"context"
	"errors"
	"iter"
	"testing"

	"google.golang.org/grpc"
)

func idsOf(jobs iter.Seq2[JobInfo[int], error]) (ids []string, _ error) {
	for job, err := range jobs {
		if err != nil {
			return nil, err
		}
		ids = append(ids, job.ID)
	}
	return ids, nil
}

func TestAFurtherGroupHasItsOwnDeadJobs(t *testing.T) {
	t.Parallel()
	for _, partitions := range []int{0, 2} {
		c, name := live(t, nil)
		q, ctx := NewQueue(c, name, &QueueOptions[int]{Partitions: partitions}), t.Context()
		audit := q.Group("audit")
		check(t, q.Configure(ctx, QueueSettings{Groups: []string{"audit"}}))
		stop, ended := work(t, q, &WorkOptions{Group: "audit", OnFailure: func(error, string, int) {}},
			func(context.Context, Job[int]) error { return Unrecoverable(errors.New("no audit")) })
		for _, id := range []string{"a", "b", "c"} {
			add(t, q, 1, &AddOptions{ID: id, Order: "one partition"})
		}
		eventually(t, func() bool {
			info, err := q.Describe(ctx)
			return err == nil && info.DeadOfGroups["audit"] == 3 && info.Dead == 0
		})
		stop()
		check(t, next(t, ended))
		oldest, oldestErr := idsOf(audit.List(ctx, JobDead))
		newest, newestErr := idsOf(audit.ListNewest(ctx, JobDead))
		job, jobErr := audit.Get(ctx, "a")
		letters, lettersErr := audit.DeadLetters(ctx, nil)
		check(t, errors.Join(oldestErr, newestErr, jobErr, lettersErr))
		equal(t, [][]string{oldest, newest}, [][]string{{"a", "b", "c"}, {"c", "b", "a"}})
		equal(t, []any{job.Group, job.State, job.Failure.Message, len(letters)}, []any{"audit", JobDead, "no audit", 3})

		removed, removeErr := audit.Remove(ctx, "a")
		retried, retryErr := audit.Retry(ctx, "b")
		redriven, redriveErr := audit.Redrive(ctx)
		job, jobErr = q.Get(ctx, "a")
		check(t, errors.Join(removeErr, retryErr, redriveErr, jobErr))
		equal(t, []any{removed, retried, redriven, job.Group, job.State}, []any{true, true, 1, "workers", JobWaiting})
	}
}

func TestAMisspeltGroupIsNotTakenForAnEmptyOne(t *testing.T) {
	t.Parallel()
	for _, partitions := range []int{0, 2} {
		c, name := live(t, nil)
		q, ctx := NewQueue(c, name, &QueueOptions[int]{Partitions: partitions}), t.Context()
		check(t, q.Configure(ctx, QueueSettings{Groups: []string{"audit"}}))
		redriven, err := q.Group("audit").Redrive(ctx)
		check(t, err)
		equal(t, redriven, 0)
		misspelt := q.Group("adit")
		for _, err := range []error{second(misspelt.Redrive(ctx)), second(misspelt.DeadLetters(ctx, nil))} {
			if !hasCode(err, "NOGROUP") {
				t.Errorf("with %d partitions: got the error %v, want NOGROUP", partitions, err)
			}
		}
	}
}

func TestAnOldNodeIsNotAskedForAGroupOrAnOrder(t *testing.T) {
	f, ctx := newFake(t), t.Context()
	f.jobs = func(grpc.ServerStream) error {
		t.Error("the node was asked")
		return nil
	}
	q := NewQueue[int](f.connect(t), "q", nil)
	audit := q.Group("audit")
	for _, err := range []error{
		second(audit.Get(ctx, "a")), second(audit.Retry(ctx, "a")), second(audit.RemoveEntry(ctx, "1-0")),
		second(idsOf(audit.List(ctx, JobDead))), second(idsOf(q.ListNewest(ctx, JobDone))),
	} {
		equal(t, hasReason(err, "NOT_UPGRADED"), true)
	}
	is(t, second(q.Group("").Remove(ctx, "a")), ErrInvalid)
	is(t, second(idsOf(q.ListNewest(ctx, JobWaiting))), ErrInvalid)
}
