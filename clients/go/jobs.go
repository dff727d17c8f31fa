package slotcast

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"slotcast/internal/pb"
)

// JobState is where a job stands.
type JobState string

// The states of a job.
const (
	JobDelayed JobState = "delayed" // it waits for its time, or for the backoff after a failure, or is parked
	JobWaiting JobState = "waiting" // it waits for a worker, or for an earlier job of its Order
	JobRunning JobState = "running"
	JobDone    JobState = "done"
	JobDead    JobState = "dead" // it is a dead letter
)

const statePrefix = "JOB_STATE_"

func (s JobState) wire() pb.JobState {
	return pb.JobState(pb.JobState_value[statePrefix+strings.ToUpper(string(s))])
}

func (s JobState) check() error {
	if s.wire() == pb.JobState_JOB_STATE_UNSPECIFIED {
		return invalid("%q is not the state of a job", s)
	}
	return nil
}

// JobInfo is what the broker knows of a job or a schedule. What it does not know is zero.
type JobInfo[T any] struct {
	ID      string // the one from Add, if any
	EntryID string // changes when the job arrives, dies or is retried
	State   JobState
	Group   string // whose view this is
	Order   string
	Every   Schedule // of a schedule

	Data    T
	DataErr error  // why Data is zero: the entry is deleted, or holds no T
	RawData []byte // as stored

	Deliveries int
	Worker     string          // who has it, or had it last
	Progress   json.RawMessage // as the worker sent it
	Result     json.RawMessage // likewise
	Error      string          // the reason of the last failure. If the job is done: why its result was dropped.
	Failure    *Failure        // the error of the last failed attempt; nil if it had none, as after a time limit
	Attempts   []Attempt       // the latest failed ones, oldest first

	AddedAt, DueAt, StartedAt, EndedAt time.Time

	Tenant string // the one from Add, if any

	WaitsFor string     // the name of a cell that a parked job waits for
	Cells    []Cell     // its journal, oldest first. Only Get returns it, and a job that is done has none.
	Parent   *JobParent // nil unless it is a child whose entry still exists
}

// Get returns the job that was added with an ID, or [ErrJobUnknown]. Like Wait, Retry and Remove, it also takes the ID
// of an entry, as from Add, AddMany or a handler's Job. The ID of a tenant's job needs [Queue.Tenant].
func (q *Queue[T]) Get(ctx context.Context, id string) (JobInfo[T], error) {
	return q.workers().Get(ctx, id)
}

// List yields the jobs with a state, and fetches them page by page. An error ends it. Of the jobs that are done, only
// those with an ID are known.
func (q *Queue[T]) List(ctx context.Context, state JobState) iter.Seq2[JobInfo[T], error] {
	return q.workers().List(ctx, state)
}

// ListNewest is List for dead or done jobs, in the reverse order of their end.
func (q *Queue[T]) ListNewest(ctx context.Context, state JobState) iter.Seq2[JobInfo[T], error] {
	return q.workers().ListNewest(ctx, state)
}

// Schedules yields the recurring jobs, as List does.
func (q *Queue[T]) Schedules(ctx context.Context) iter.Seq2[JobInfo[T], error] {
	return func(yield func(JobInfo[T], error) bool) {
		which := &pb.JobServiceListRequest_Schedules{Schedules: true}
		q.list(ctx, &pb.JobServiceListRequest{Queue: q.name, Which: which}, yield)
	}
}

func (q *Queue[T]) list(ctx context.Context, request *pb.JobServiceListRequest, yield func(JobInfo[T], error) bool) {
	for {
		var page pb.JobServiceListResponse
		if err := q.call(ctx, "List", request, &page); err != nil {
			yield(JobInfo[T]{}, err)
			return
		}
		for _, job := range page.Jobs {
			if !yield(infoOf[T](job), nil) {
				return
			}
		}
		if request.PageToken = page.NextPageToken; request.PageToken == "" {
			return
		}
	}
}

// Retry lets a dead or delayed job run now. It returns false if there is no such job with this ID.
func (q *Queue[T]) Retry(ctx context.Context, id string) (bool, error) {
	return q.workers().Retry(ctx, id)
}

// RetryEntry is Retry by the EntryID of a [JobInfo], for a job without an ID.
func (q *Queue[T]) RetryEntry(ctx context.Context, entryID string) (bool, error) {
	return q.workers().RetryEntry(ctx, entryID)
}

// Remove deletes a job and frees its ID. A running job is cancelled. It returns false if the job is unknown.
func (q *Queue[T]) Remove(ctx context.Context, id string) (bool, error) {
	return q.workers().Remove(ctx, id)
}

// RemoveEntry is Remove by the EntryID of a [JobInfo], for a job without an ID.
func (q *Queue[T]) RemoveEntry(ctx context.Context, entryID string) (bool, error) {
	return q.workers().RemoveEntry(ctx, entryID)
}

// RemoveSchedule ends a recurring job. It returns false if none has this name.
func (q *Queue[T]) RemoveSchedule(ctx context.Context, name string) (bool, error) {
	return q.workers().remove(ctx, &pb.JobSelector{By: &pb.JobSelector_Schedule{Schedule: name}})
}

func byID(id string) *pb.JobSelector { return &pb.JobSelector{By: &pb.JobSelector_Id{Id: id}} }

func byEntry(id string) *pb.JobSelector { return &pb.JobSelector{By: &pb.JobSelector_Entry{Entry: id}} }

func infoOf[T any](job *pb.Job) JobInfo[T] {
	info := JobInfo[T]{
		ID: job.Id, EntryID: job.Entry, Order: job.Order, Tenant: job.Tenant, RawData: job.Data,
		State:      JobState(strings.ToLower(strings.TrimPrefix(job.State.String(), statePrefix))),
		Every:      Schedule{Name: job.Schedule, Cron: job.Rule},
		Deliveries: int(job.Deliveries), Worker: job.Worker, Progress: job.Progress, Result: job.Result, Error: job.Error,
		Group: cmp.Or(job.Group, workersGroup), Failure: storedFailure(job), Attempts: storedAttempts(job),
		AddedAt: timeOf(job.AddTime), DueAt: timeOf(job.DueTime), StartedAt: timeOf(job.StartTime), EndedAt: timeOf(job.EndTime),
		WaitsFor: job.WaitsFor, Cells: cellsOf(job), Parent: parentOf(job),
	}
	if interval, err := time.ParseDuration(job.Rule + "ms"); err == nil {
		info.Every = Schedule{Name: job.Schedule, Interval: interval}
	}
	var data T
	if job.Data == nil {
		info.DataErr = errors.New("slotcast: the job has no data any more")
	} else if err := unmarshal(job.Data, &data); err != nil {
		info.DataErr = fmt.Errorf("slotcast: the data is %w", err)
	} else {
		info.Data = data
	}
	return info
}

func timeOf(stamp *timestamppb.Timestamp) time.Time {
	if stamp == nil {
		return time.Time{}
	}
	return stamp.AsTime()
}
