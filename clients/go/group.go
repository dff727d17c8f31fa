package slotcast

import (
	"cmp"
	"context"
	"fmt"
	"iter"

	"google.golang.org/protobuf/proto"

	"slotcast/internal/pb"
)

// Further groups, the order of their end and the pages of a redrive are known to JobService from this cluster version on.
const groupViewsVersion = 15

// Group finds and changes the jobs of one group of a queue's workers. [Queue.Group] returns it. The same methods of
// [Queue] act on the default group, "workers".
type Group[T any] struct {
	queue *Queue[T]
	name  string
}

// Group returns a handle for the jobs of one group of workers. The call itself sends nothing to the cluster. If the
// name is empty, the handle's methods return [ErrInvalid].
func (q *Queue[T]) Group(name string) *Group[T] {
	if name == "" {
		refusing := *q
		refusing.err = cmp.Or(q.err, errNoGroup)
		q = &refusing
	}
	return &Group[T]{q, name}
}

func (q *Queue[T]) workers() *Group[T] { return q.Group(workersGroup) }

// Get looks up a job in this group, as [Queue.Get] does.
func (g *Group[T]) Get(ctx context.Context, id string) (JobInfo[T], error) {
	return g.get(ctx, byID(id))
}

func (g *Group[T]) get(ctx context.Context, job *pb.JobSelector) (JobInfo[T], error) {
	var response pb.JobServiceGetResponse
	err := g.call(ctx, "Get", &pb.JobServiceGetRequest{Queue: g.queue.name, Job: job, Group: g.wire()}, &response)
	if err != nil || response.Job == nil {
		return JobInfo[T]{}, cmp.Or(err, ErrJobUnknown)
	}
	return infoOf[T](response.Job), nil
}

// List iterates over this group's jobs in one state, as [Queue.List] does. An additional group has no done jobs.
func (g *Group[T]) List(ctx context.Context, state JobState) iter.Seq2[JobInfo[T], error] {
	return g.list(ctx, state, JobFilter{}, false)
}

// ListNewest iterates over this group's dead or done jobs, newest first, as [Queue.ListNewest] does.
func (g *Group[T]) ListNewest(ctx context.Context, state JobState) iter.Seq2[JobInfo[T], error] {
	return g.list(ctx, state, JobFilter{}, true)
}

// Retry lets a dead or delayed job run now in this group, as [Queue.Retry] does. The other groups do not get the job
// again.
func (g *Group[T]) Retry(ctx context.Context, id string) (bool, error) { return g.retry(ctx, byID(id)) }

// RetryEntry retries a job as [Group.Retry] does, but always treats its argument as an entry ID.
func (g *Group[T]) RetryEntry(ctx context.Context, entryID string) (bool, error) {
	return g.retry(ctx, byEntry(entryID))
}

// Remove deletes a job as [Queue.Remove] does. In an additional group, it deletes only a job that is dead in that
// group.
func (g *Group[T]) Remove(ctx context.Context, id string) (bool, error) {
	return g.remove(ctx, byID(id))
}

// RemoveEntry deletes a job as [Group.Remove] does, but always treats its argument as an entry ID.
func (g *Group[T]) RemoveEntry(ctx context.Context, entryID string) (bool, error) {
	return g.remove(ctx, byEntry(entryID))
}

func (g *Group[T]) list(ctx context.Context, state JobState, filter JobFilter, newestFirst bool) iter.Seq2[JobInfo[T], error] {
	return func(yield func(JobInfo[T], error) bool) {
		which := &pb.JobServiceListRequest_State{State: state.wire()}
		request := &pb.JobServiceListRequest{Queue: g.queue.name, Which: which, Group: g.wire(), NewestFirst: ifSet(newestFirst)}
		err := state.check()
		switch {
		case err != nil:
		case newestFirst && state != JobDead && state != JobDone:
			err = invalid("only dead and done jobs can be listed newest first, and not those that are %s", state)
		case filter != JobFilter{}:
			request.Filter, err = filter.wire(), g.queue.needVersion(ctx, filter.version(), "this filter")
		case newestFirst:
			err = g.queue.needVersion(ctx, groupViewsVersion, "listing the newest jobs first")
		default:
			err = g.check(ctx)
		}
		if err != nil {
			yield(JobInfo[T]{}, err)
			return
		}
		g.queue.list(ctx, request, yield)
	}
}

func (g *Group[T]) retry(ctx context.Context, job *pb.JobSelector) (bool, error) {
	var response pb.JobServiceRetryResponse
	err := g.call(ctx, "Retry", &pb.JobServiceRetryRequest{Queue: g.queue.name, Job: job, Group: g.wire()}, &response)
	return response.Retried, err
}

func (g *Group[T]) remove(ctx context.Context, job *pb.JobSelector) (bool, error) {
	var response pb.JobServiceRemoveResponse
	err := g.call(ctx, "Remove", &pb.JobServiceRemoveRequest{Queue: g.queue.name, Job: job, Group: g.wire()}, &response)
	return response.Removed, err
}

func (g *Group[T]) wire() *string {
	if g.name == workersGroup {
		return nil
	}
	return &g.name
}

func (g *Group[T]) call(ctx context.Context, method string, request, response proto.Message) error {
	if err := g.check(ctx); err != nil {
		return err
	}
	return g.queue.call(ctx, method, request, response)
}

func (g *Group[T]) check(ctx context.Context) error {
	if g.name == workersGroup {
		return nil
	}
	return g.queue.needVersion(ctx, groupViewsVersion, fmt.Sprintf("finding the jobs of the group %q", g.name))
}

// needVersion keeps a request from older nodes, which would ignore the parts of it that they do not know.
func (q *Queue[T]) needVersion(ctx context.Context, version int64, what string) error {
	if q.err != nil || q.client.cluster.version.isAtLeast(version) {
		return q.err
	}
	// Any answer tells the version, even a refusal.
	_, err := q.client.Do(ctx, "PING")
	switch {
	case q.client.cluster.version.isAtLeast(version):
		return nil
	case err != nil && !hasCode(err, "NOPERM"):
		return err
	}
	return newReplyError("ERR", fmt.Sprintf("ERR %s needs cluster version %d: upgrade all nodes", what, version), "NOT_UPGRADED")
}
