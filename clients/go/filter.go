// Lists, retries and removes the jobs that fit a filter.

package slotcast

import (
	"context"
	"iter"

	"slotcast/internal/pb"
)

// JobFilter chooses the jobs that fit all of its parts that are set.
type JobFilter struct {
	Tenant        *string // the empty name stands for the jobs without a tenant
	IDPrefix      string  // the ID from Add begins with this
	ErrorContains string  // the reason of the last failure contains this
}

func (f JobFilter) wire() *pb.JobFilter {
	return &pb.JobFilter{Tenant: f.Tenant, IdPrefix: f.IDPrefix, ErrorContains: f.ErrorContains}
}

// ListMatching is [Queue.List] for the jobs that fit a filter.
func (q *Queue[T]) ListMatching(ctx context.Context, state JobState, filter JobFilter) iter.Seq2[JobInfo[T], error] {
	return q.workers().ListMatching(ctx, state, filter)
}

// ListNewestMatching is [Queue.ListNewest] for the jobs that fit a filter.
func (q *Queue[T]) ListNewestMatching(ctx context.Context, state JobState, filter JobFilter) iter.Seq2[JobInfo[T], error] {
	return q.workers().ListNewestMatching(ctx, state, filter)
}

// RetryAll lets the dead or the delayed jobs that fit a filter run now. It tells how many, also with an error.
func (q *Queue[T]) RetryAll(ctx context.Context, state JobState, filter JobFilter) (int, error) {
	return q.workers().RetryAll(ctx, state, filter)
}

// RemoveAll deletes the jobs with a state that fit a filter, and frees their IDs. It tells how many, also with an error.
func (q *Queue[T]) RemoveAll(ctx context.Context, state JobState, filter JobFilter) (int, error) {
	return q.workers().RemoveAll(ctx, state, filter)
}

// ListMatching is [Queue.ListMatching] for this group.
func (g *Group[T]) ListMatching(ctx context.Context, state JobState, filter JobFilter) iter.Seq2[JobInfo[T], error] {
	return g.list(ctx, state, filter, false)
}

// ListNewestMatching is [Queue.ListNewestMatching] for this group.
func (g *Group[T]) ListNewestMatching(ctx context.Context, state JobState, filter JobFilter) iter.Seq2[JobInfo[T], error] {
	return g.list(ctx, state, filter, true)
}

// RetryAll is [Queue.RetryAll] for this group.
func (g *Group[T]) RetryAll(ctx context.Context, state JobState, filter JobFilter) (int, error) {
	request := &pb.JobServiceRetryMatchingRequest{Queue: g.queue.name, State: state.wire(), Filter: filter.wire(), Group: g.name}
	return g.changeAll(ctx, "RetryAll", state, &request.PageToken, func() (changedPage, error) {
		page := &pb.JobServiceRetryMatchingResponse{}
		return page, g.queue.call(ctx, "RetryMatching", request, page)
	})
}

// RemoveAll is [Queue.RemoveAll] for this group.
func (g *Group[T]) RemoveAll(ctx context.Context, state JobState, filter JobFilter) (int, error) {
	request := &pb.JobServiceRemoveMatchingRequest{Queue: g.queue.name, State: state.wire(), Filter: filter.wire(), Group: g.name}
	return g.changeAll(ctx, "RemoveAll", state, &request.PageToken, func() (changedPage, error) {
		page := &pb.JobServiceRemoveMatchingResponse{}
		return page, g.queue.call(ctx, "RemoveMatching", request, page)
	})
}

type changedPage interface {
	GetCount() uint32
	GetNextPageToken() string
}

// changeAll calls change for each page, and sets the token of its request in between.
func (g *Group[T]) changeAll(
	ctx context.Context, what string, state JobState, token *string, change func() (changedPage, error),
) (done int, _ error) {
	if err := state.check(); err != nil {
		return 0, err
	}
	if err := g.queue.needVersion(ctx, tenantsVersion, what); err != nil {
		return 0, err
	}
	for {
		page, err := change()
		if done, *token = done+int(page.GetCount()), page.GetNextPageToken(); err != nil || *token == "" {
			return done, err
		}
	}
}
