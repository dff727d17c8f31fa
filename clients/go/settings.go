package slotcast

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"slotcast/internal/pb"
)

const (
	// Unlimited is for MaxDeliveries, KeepFinished and MaxRunning, and in [WorkOptions] also for Timeout and the Count of Rate.
	Unlimited = -1
	// KeepNone is for the KeepFinished of [WorkOptions], where 0 leaves the setting out.
	KeepNone = -2
)

// Backoff is the wait after a failure, which doubles from Min to Max.
type Backoff struct{ Min, Max time.Duration }

// Rate is how many jobs all workers together may begin in a time.
type Rate struct {
	Count int
	Per   time.Duration
}

// QueueSettings are stored with a queue. [WorkOptions] explains them.
type QueueSettings struct {
	Lease         *time.Duration
	MaxDeliveries *int
	Backoff       *Backoff
	Rate          *Rate // an empty one means no limit
	KeepFinished  *int
	Timeout       *time.Duration // 0 means no limit
	Paused        *bool          // workers get no jobs

	Retention *time.Duration // finished jobs are kept until they are this old, for Seek; 0 means not by age
	Groups    []string       // beside "workers". Configure creates missing ones at the oldest job, and others stay.

	// These need cluster version 16.
	MaxRunning *int            // how many jobs all workers together run at once; 0 means no limit. Not with partitions.
	Tenants    *TenantSettings // the limits of each tenant that has none of its own
}

// QueueInfo has the settings of a queue, and the numbers of its jobs by state.
type QueueInfo struct {
	JobCounts
	Settings     *QueueSettings  // nil until a worker or Configure has set the queue up
	Partitions   []PartitionInfo // nil for a plain queue
	DeadOfGroups map[string]int  // how many dead jobs each further group has
	IDs          *JobIDs         // nil below cluster version 16
}

// JobIDs are the IDs that a queue remembers, and what they cost on each replica.
type JobIDs struct {
	Count                  int64
	MemoryBytes, DiskBytes int64
	Strings                int64 // so many of them are keys, which take far more memory. It may be an estimate.
}

// JobCounts are the numbers of jobs by state.
type JobCounts struct{ Delayed, Waiting, Running, Done, Dead, Schedules int }

// PartitionInfo is one partition's share of a queue.
type PartitionInfo struct {
	JobCounts
	Key string // of its stream
}

// Configure stores the settings that are not nil. A worker changes them only by an option that it sets.
func (q *Queue[T]) Configure(ctx context.Context, settings QueueSettings) error {
	if err := settings.check(); err != nil {
		return err
	}
	if settings.MaxRunning != nil || settings.Tenants != nil {
		if err := q.needVersion(ctx, tenantsVersion, "setting MaxRunning or Tenants"); err != nil {
			return err
		}
	}
	request := &pb.JobServiceConfigureRequest{Queue: q.name, Settings: settings.wire(), Partitions: ifSet(q.declared())}
	return q.noteCheck(q.ask(ctx, "Configure", request, &pb.JobServiceConfigureResponse{}))
}

// Describe returns the queue's settings and counts.
func (q *Queue[T]) Describe(ctx context.Context) (QueueInfo, error) {
	var response pb.JobServiceDescribeResponse
	err := q.call(ctx, "Describe", &pb.JobServiceDescribeRequest{Queue: q.name}, &response)
	info := QueueInfo{JobCounts: countsOf(response.Counts)}
	for _, each := range response.Partitions {
		info.Partitions = append(info.Partitions, PartitionInfo{countsOf(each.Counts), each.Key})
	}
	if len(response.DeadOfGroups) > 0 {
		info.DeadOfGroups = map[string]int{}
	}
	for group, dead := range response.DeadOfGroups {
		info.DeadOfGroups[group] = int(dead)
	}
	if ids := response.Ids; ids != nil {
		info.IDs = &JobIDs{int64(ids.Count), int64(ids.MemoryBytes), int64(ids.DiskBytes), int64(ids.Strings)}
	}
	if s := response.Settings; s != nil {
		info.Settings = &QueueSettings{
			Lease:         new(s.Lease.AsDuration()),
			MaxDeliveries: new(cmp.Or(int(s.GetMaxDeliveries()), Unlimited)),
			Backoff:       &Backoff{s.Backoff.GetMin().AsDuration(), s.Backoff.GetMax().AsDuration()},
			Rate:          rateOf(s.Rate),
			KeepFinished:  new(int(s.GetKeepFinished())),
			Timeout:       new(s.Timeout.AsDuration()),
			Paused:        new(s.GetPaused()),
			Retention:     new(s.Retention.AsDuration()),
			Groups:        s.Groups,
		}
		if s.MaxRunning != nil {
			info.Settings.MaxRunning = new(int(*s.MaxRunning))
		}
		if s.Tenants != nil {
			info.Settings.Tenants = new(tenantSettingsOf(s.Tenants))
		}
	}
	return info, err
}

func rateOf(rate *pb.Rate) *Rate { return &Rate{int(rate.GetCount()), rate.GetPeriod().AsDuration()} }

func countsOf(n *pb.JobCounts) JobCounts {
	return JobCounts{
		Delayed: int(n.GetDelayed()), Waiting: int(n.GetWaiting()), Running: int(n.GetRunning()),
		Done: int(n.GetDone()), Dead: int(n.GetDead()), Schedules: int(n.GetSchedules()),
	}
}

func (s QueueSettings) check() error {
	switch backoff, timeout := orZero(s.Backoff), orZero(s.Timeout); {
	case s.Lease != nil && *s.Lease < time.Millisecond:
		return invalid("Lease is %v, which is below 1 ms", *s.Lease)
	case timeout != 0 && timeout < time.Millisecond:
		return invalid("Timeout is %v, which is below 1 ms", timeout)
	case orZero(s.Retention) != 0 && *s.Retention < time.Millisecond:
		return invalid("Retention is %v, which is below 1 ms", *s.Retention)
	case slices.Contains(s.Groups, ""):
		return errNoGroup
	case orZero(s.MaxDeliveries) < Unlimited:
		return invalid("MaxDeliveries is negative")
	case orZero(s.KeepFinished) < Unlimited:
		return invalid("KeepFinished is negative")
	case backoff.Min < 0 || backoff.Max < backoff.Min:
		return invalid("Backoff needs 0 <= Min <= Max")
	case orZero(s.MaxRunning) < Unlimited:
		return invalid("MaxRunning is negative")
	}
	return cmp.Or(s.Rate.check(), s.Tenants.check())
}

func (r *Rate) check() error {
	if orZero(r) != (Rate{}) && (r.Count <= 0 || r.Per <= 0) {
		return invalid("Rate needs a positive Count and Per")
	}
	return nil
}

func (r *Rate) wire() *pb.Rate {
	if r == nil {
		return nil
	}
	return &pb.Rate{Count: wireCount(r.Count), Period: wireDuration(&r.Per)}
}

func (s QueueSettings) wire() *pb.QueueSettings {
	settings := &pb.QueueSettings{
		Lease: wireDuration(s.Lease), Timeout: wireDuration(s.Timeout), Paused: s.Paused,
		Retention: wireDuration(s.Retention), Groups: s.Groups, MaxDeliveries: wireLimit(s.MaxDeliveries),
		Rate: s.Rate.wire(), MaxRunning: wireLimit(s.MaxRunning), Tenants: s.Tenants.wire(),
	}
	if s.Backoff != nil {
		settings.Backoff = &pb.Backoff{Min: wireDuration(&s.Backoff.Min), Max: wireDuration(&s.Backoff.Max)}
	}
	if s.KeepFinished != nil {
		settings.KeepFinished = new(int64(*s.KeepFinished))
	}
	return settings
}

// wireCount keeps a count that is too large from wrapping around to one that a node accepts.
func wireCount(count int) uint32 { return uint32(min(max(int64(count), 0), math.MaxUint32)) }

func wireLimit(count *int) *uint32 {
	if count == nil {
		return nil
	}
	return new(wireCount(*count))
}

func wireDuration(duration *time.Duration) *durationpb.Duration {
	if duration == nil {
		return nil
	}
	return durationpb.New(*duration)
}
