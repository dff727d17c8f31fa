// Lists, retries and removes the jobs that fit a filter.

package slotcast

import (
	"context"
	"iter"

	"slotcast/internal/pb"
)

// JobFilter chooses jobs. A job must fit all fields that are set, so every job fits the zero value. Filters need
// cluster version 16.
type JobFilter struct {
	// Tenant chooses the jobs of this tenant. The empty name stands for the jobs without a tenant.
	Tenant *string
	// IDPrefix chooses the jobs whose id begins with this text.
	IDPrefix string
	// ErrorContains chooses the jobs whose Error contains this text. Upper and lower case differ.
	ErrorContains string
	// Parked chooses the jobs that are parked, or those that are not. If it is nil, both fit, except that
	// [Queue.RemoveAll] leaves parked jobs alone. It needs cluster version 17.
	Parked *bool
}

// Older nodes ignore Parked, so a removal would take the jobs that it excludes.
const parkedFilterVersion = 17

// version returns the cluster version that the filter needs.
func (f JobFilter) version() int64 {
	if f.Parked != nil {
		return parkedFilterVersion
	}
	return tenantsVersion
}

func (f JobFilter) wire() *pb.JobFilter {
	return &pb.JobFilter{Tenant: f.Tenant, IdPrefix: f.IDPrefix, ErrorContains: f.ErrorContains, Parked: f.Parked}
}

// ListMatching iterates over the jobs in one state that fit the filter, as [Queue.List] does over all of them.
func (q *Queue[T]) ListMatching(ctx context.Context, state JobState, filter JobFilter) iter.Seq2[JobInfo[T], error] {
	return q.workers().ListMatching(ctx, state, filter)
}

// ListNewestMatching iterates over the dead or the done jobs that fit the filter, beginning with the one that ended
// last.
func (q *Queue[T]) ListNewestMatching(ctx context.Context, state JobState, filter JobFilter) iter.Seq2[JobInfo[T], error] {
	return q.workers().ListNewestMatching(ctx, state, filter)
}

// RetryAll lets all dead jobs, or all delayed jobs, that fit the filter run now. It returns how many it has retried,
// even when it also returns an error.
func (q *Queue[T]) RetryAll(ctx context.Context, state JobState, filter JobFilter) (int, error) {
	return q.workers().RetryAll(ctx, state, filter)
}

// RemoveAll deletes all jobs in one state that fit the filter, and frees their ids. It returns how many it has deleted,
// even when it also returns an error.
func (q *Queue[T]) RemoveAll(ctx context.Context, state JobState, filter JobFilter) (int, error) {
	return q.workers().RemoveAll(ctx, state, filter)
}

// ListMatching iterates over this group's jobs that fit the filter, as [Queue.ListMatching] does.
func (g *Group[T]) ListMatching(ctx context.Context, state JobState, filter JobFilter) iter.Seq2[JobInfo[T], error] {
	return g.list(ctx, state, filter, false)
}

// ListNewestMatching iterates over this group's jobs that fit the filter, newest first, as [Queue.ListNewestMatching]
// does.
func (g *Group[T]) ListNewestMatching(ctx context.Context, state JobState, filter JobFilter) iter.Seq2[JobInfo[T], error] {
	return g.list(ctx, state, filter, true)
}

// RetryAll lets this group's dead or delayed jobs that fit the filter run now, as [Queue.RetryAll] does.
func (g *Group[T]) RetryAll(ctx context.Context, state JobState, filter JobFilter) (int, error) {
	request := &pb.JobServiceRetryMatchingRequest{Queue: g.queue.name, State: state.wire(), Filter: filter.wire(), Group: g.name}
	superseded := 0
	defer func() { g.warnOfSuperseded(ctx, superseded) }()
	return g.changeAll(ctx, "RetryAll", state, filter, &request.PageToken, func() (changedPage, error) {
		page := &pb.JobServiceRetryMatchingResponse{}
		err := g.queue.call(ctx, "RetryMatching", request, page)
		superseded += int(page.Superseded)
		return page, err
	})
}

// RemoveAll deletes this group's jobs that fit the filter, as [Queue.RemoveAll] does.
func (g *Group[T]) RemoveAll(ctx context.Context, state JobState, filter JobFilter) (int, error) {
	request := &pb.JobServiceRemoveMatchingRequest{Queue: g.queue.name, State: state.wire(), Filter: filter.wire(), Group: g.name}
	return g.changeAll(ctx, "RemoveAll", state, filter, &request.PageToken, func() (changedPage, error) {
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
	ctx context.Context, what string, state JobState, filter JobFilter, token *string, change func() (changedPage, error),
) (done int, _ error) {
	if err := state.check(); err != nil {
		return 0, err
	}
	if err := g.queue.needVersion(ctx, tenantsVersion, what); err != nil {
		return 0, err
	}
	if err := g.queue.needVersion(ctx, filter.version(), "this filter"); err != nil {
		return 0, err
	}
	for {
		page, err := change()
		if done, *token = done+int(page.GetCount()), page.GetNextPageToken(); err != nil || *token == "" {
			return done, err
		}
	}
}
