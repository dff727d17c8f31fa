// Tenants, where the contract does not lead them.

package slotcast

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"slotcast/internal/pb"
)

func firstError[T any](all iter.Seq2[T, error]) error {
	for _, err := range all {
		return err
	}
	return nil
}

func TestAnOldClusterGetsNoTenantAndNoFilter(t *testing.T) {
	s, ctx := newScripted(t, 15), t.Context()
	q, filter := NewQueue[int](s.Client, "q", nil), JobFilter{Tenant: new("")}
	for i, err := range []error{
		second(q.Add(ctx, 1, &AddOptions{Tenant: "acme"})),
		second(q.Tenant("acme").Get(ctx, "a")),
		q.Tenant("acme").Wait(ctx, "a", nil),
		second(q.Tenant("acme").Retry(ctx, "a")),
		second(q.Tenant("acme").Remove(ctx, "a")),
		firstError(q.ListMatching(ctx, JobDead, filter)),
		firstError(q.ListNewestMatching(ctx, JobDead, filter)),
		firstError(q.Tenants(ctx)),
		second(q.RetryAll(ctx, JobDead, filter)),
		second(q.RemoveAll(ctx, JobDead, filter)),
		q.Configure(ctx, QueueSettings{MaxRunning: new(1)}),
		q.Configure(ctx, QueueSettings{Tenants: &TenantSettings{}}),
		q.ConfigureTenant(ctx, "acme", TenantSettings{}),
	} {
		if !hasReason(err, "NOT_UPGRADED") {
			t.Errorf("call %d has ended with %v", i, err)
		}
	}
	s.expectNothing()
}

func TestAClusterThatWouldIgnoreParkedGetsNoFilterWithIt(t *testing.T) {
	s, ctx := newScripted(t, 16), t.Context()
	q, filter := NewQueue[int](s.Client, "q", nil), JobFilter{Parked: new(true)}
	for i, err := range []error{
		firstError(q.ListMatching(ctx, JobDelayed, filter)),
		second(q.RetryAll(ctx, JobDelayed, filter)),
		second(q.RemoveAll(ctx, JobDelayed, filter)),
	} {
		if !hasReason(err, "NOT_UPGRADED") {
			t.Errorf("call %d has ended with %v", i, err)
		}
	}
	s.expectNothing()
}

func TestTenantsShareABatchUpToAnInvalidName(t *testing.T) {
	s := newScripted(t, 16)
	var jobs []NewJob[int]
	for i, name := range []string{"a-1", "a-1", "b", strings.Repeat("é", 33), "b"} {
		jobs = append(jobs, NewJob[int]{i, AddOptions{Tenant: name}})
	}
	var added []Added
	_, ended := begin(t, func(ctx context.Context) (err error) {
		added, err = NewQueue[int](s.Client, "q", nil).AddMany(ctx, jobs)
		return err
	})
	s.expect("1 XADDMANY q 3 TENANTS * 2 data 0 @tenant a-1 2 data 1 @tenant a-1 2 data 2 @tenant b").
		reply([]any{2, []any{"tenant:a-1:5-9", 0}, 1, []any{"5-0", 0}})
	is(t, next(t, ended), ErrInvalid)
	equal(t, added[:3], []Added{
		{EntryID: "tenant:a-1:5-9", Tenant: "a-1"}, {EntryID: "tenant:a-1:5-10", Tenant: "a-1"}, {EntryID: "5-0", Tenant: "b"},
	})
	is(t, added[4].Err, ErrNotSent)
}

func TestARowOfTheOutboxHasTheTenant(t *testing.T) {
	q, tx := NewQueue[int](newFake(t).connect(t), "q", nil), &notingTx{}
	check(t, second(q.AddInTransaction(t.Context(), tx, 1, &AddOptions{ID: "a", Tenant: "acme"})))
	equal(t, tx.args, []any{"q", "1", "a", nil, nil, `{"tenant":"acme"}`})
	is(t, second(q.AddInTransaction(t.Context(), tx, 1, &AddOptions{Tenant: "\xff"})), ErrInvalid)
}

func TestTheJobsOfABacklogAreFoundByWhatTheirAddHasReturned(t *testing.T) {
	t.Parallel()
	const tenant = "ann@2:{x}-1"
	c, name := live(t, nil)
	for _, partitions := range []int{0, 3} {
		q, ctx := NewQueue(c, fmt.Sprint(name, partitions), &QueueOptions[int]{Partitions: partitions}), t.Context()
		jobs := slices.Repeat([]NewJob[int]{{Options: AddOptions{Tenant: tenant}}}, 1100)
		jobs[1098].Data, jobs[1099].Data, jobs[1099].Options.ID = 1, 2, "last"
		added, err := q.AddMany(ctx, jobs)
		check(t, err)
		unnamed, named := added[1098], added[1099]
		equal(t, []any{strings.HasPrefix(named.EntryID, "tenant:"+tenant), named.ID}, []any{true, "last"})
		for data, id := range []string{unnamed.EntryID, named.ID} {
			job, err := q.Tenant(named.Tenant).Get(ctx, id)
			check(t, err)
			equal(t, []any{job.Data, job.Tenant, job.State}, []any{data + 1, tenant, JobWaiting})
		}
		is(t, second(q.Get(ctx, "last")), ErrJobUnknown)
		cancelled, err := q.Cancel(ctx, unnamed.EntryID)
		check(t, err)
		equal(t, cancelled, false)
	}
}

func TestMiddlewareAndDeadLettersHaveTheTenant(t *testing.T) {
	t.Parallel()
	handled := make(chan Handling, 1)
	c, name := live(t, &Options{Middleware: &Middleware{
		Handle: func(ctx context.Context, job *Handling, _ func(context.Context) error) error {
			handled <- *job
			return Unrecoverable(context.Canceled)
		},
	}})
	q, ctx := NewQueue[int](c, name, nil), t.Context()
	collect(t, q, nil)
	is(t, q.Run(ctx, 1, nil, &AddOptions{Tenant: "acme", Delay: time.Millisecond}), ErrJobDead)
	job := next(t, handled)
	equal(t, []any{job.Tenant, job.Fields}, []any{"acme", map[string]string{}})
	letters, err := q.DeadLetters(ctx, nil)
	check(t, err)
	equal(t, []string{letters[0].Tenant, letters[0].JobID}, []string{"acme", job.ID})
	redriven, err := q.Redrive(ctx)
	check(t, err)
	equal(t, []any{redriven, next(t, handled).Tenant}, []any{1, "acme"})
}

func TestAPageOfTenantsIsAskedForUntilItIsCountedOrTooOften(t *testing.T) {
	for completeAt, expected := range map[int32]error{countingCallsMax: nil, countingCallsMax + 1: errStillCounting} {
		var calls atomic.Int32
		f := newFake(t)
		f.jobs = func(call grpc.ServerStream) error {
			return call.SendMsg(&pb.JobServiceListTenantsResponse{Incomplete: calls.Add(1) < completeAt})
		}
		f.session = func(call grpc.ServerStream) error {
			var frame pb.SessionRequest
			for call.RecvMsg(&frame) == nil {
				for _, each := range frame.Calls {
					results := []*pb.CallResult{{Tag: each.Tag, Outcome: null.Outcome}}
					call.SendMsg(&pb.SessionResponse{Results: results, ClusterVersion: tenantsVersion})
				}
			}
			return nil
		}
		err := firstError(NewQueue[int](f.connect(t), "q", nil).Tenants(t.Context()))
		equal(t, errors.Is(err, expected), true)
		equal(t, calls.Load(), countingCallsMax)
	}
}
