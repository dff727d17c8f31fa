// The jobs and the limits of a queue's tenants.

package slotcast

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"
	"unicode/utf8"

	"slotcast/internal/pb"
)

// Older nodes would ignore a tenant, a filter or a limit for tenants.
const tenantsVersion = 16

// A call that returns an incomplete page of tenants has counted for 5 seconds.
const countingCallsMax = 60

var errStillCounting = errors.New("slotcast: the cluster is still counting the jobs of the tenants; ask again")

const tenantField = "@tenant"

// A job in a backlog has an entry such as "tenant:acme:5-0". The name may have any characters.
const backlogPrefix = "tenant:"

// Tenant finds the jobs of one tenant by their IDs. Its methods are those of [Queue].
type Tenant[T any] struct {
	group *Group[T]
	name  string
}

// Tenant sends nothing. The empty name stands for the jobs without a tenant.
func (q *Queue[T]) Tenant(name string) *Tenant[T] { return q.workers().Tenant(name) }

// Tenant is [Queue.Tenant] for this group.
func (g *Group[T]) Tenant(name string) *Tenant[T] { return &Tenant[T]{g, name} }

// Get is [Queue.Get] for an ID of this tenant.
func (t *Tenant[T]) Get(ctx context.Context, id string) (JobInfo[T], error) {
	if err := t.check(ctx); err != nil {
		return JobInfo[T]{}, err
	}
	return t.group.get(ctx, t.byID(id))
}

// Wait is [Queue.Wait] for an ID of this tenant. In any group, it waits for the outcome in "workers".
func (t *Tenant[T]) Wait(ctx context.Context, id string, result any) error {
	if err := t.check(ctx); err != nil {
		return err
	}
	return t.group.queue.wait(ctx, t.name, id, result)
}

// Retry is [Queue.Retry] for an ID of this tenant.
func (t *Tenant[T]) Retry(ctx context.Context, id string) (bool, error) {
	if err := t.check(ctx); err != nil {
		return false, err
	}
	return t.group.retry(ctx, t.byID(id))
}

// Remove is [Queue.Remove] for an ID of this tenant.
func (t *Tenant[T]) Remove(ctx context.Context, id string) (bool, error) {
	if err := t.check(ctx); err != nil {
		return false, err
	}
	return t.group.remove(ctx, t.byID(id))
}

func (t *Tenant[T]) byID(id string) *pb.JobSelector {
	job := byID(id)
	job.Tenant = ifSet(t.name)
	return job
}

func (t *Tenant[T]) check(ctx context.Context) error {
	if t.name == "" {
		return nil
	}
	return t.group.queue.needVersion(ctx, tenantsVersion, "finding the job of a tenant")
}

// checkTenant is for adds. A node would store the later jobs of a batch, and nobody waits for its answer to the outbox.
func checkTenant(name string) error {
	if len(name) > tenantBytesMax || !utf8.ValidString(name) {
		return invalid("the name of a tenant is text in UTF-8 of at most %d bytes, which %.80q is not", tenantBytesMax, name)
	}
	return nil
}

// TenantSettings are the limits of a tenant. Those that are nil stay as they are.
type TenantSettings struct {
	Concurrency *int  // how many of its jobs run at once; 0 means no limit
	Rate        *Rate // how many of its attempts begin; an empty one means no limit
	Weight      *int  // its share of the workers beside other busy tenants, from 1 to 1,000
	Paused      *bool // workers get none of its jobs

	PausedFor time.Duration // pauses a single tenant for this time. In a [TenantStatus], it is the rest of that time.
	Reset     bool          // forgets the earlier settings first, so that a single tenant has the queue's limits again
}

// TenantStatus is how one tenant of a queue stands.
type TenantStatus struct {
	Name                   string // empty for the jobs without a tenant
	Waiting, Running, Dead int    // Waiting includes its backlog, and the jobs that wait for a retry
	OldestWait             time.Duration
	Settings               TenantSettings // the limits that apply to it
}

// ConfigureTenant gives one tenant limits in place of the Tenants of [QueueSettings].
func (q *Queue[T]) ConfigureTenant(ctx context.Context, name string, settings TenantSettings) error {
	if err := settings.check(); err != nil {
		return err
	}
	if err := q.needVersion(ctx, tenantsVersion, "ConfigureTenant"); err != nil {
		return err
	}
	request := &pb.JobServiceConfigureTenantRequest{
		Queue: q.name, Tenant: name, Settings: settings.wire(), Partitions: ifSet(q.declared()),
	}
	return q.noteCheck(q.ask(ctx, "ConfigureTenant", request, &pb.JobServiceConfigureTenantResponse{}))
}

// Tenants yields the tenants that have jobs or settings by their names, and fetches them page by page. An error ends it.
func (q *Queue[T]) Tenants(ctx context.Context) iter.Seq2[TenantStatus, error] {
	return q.workers().Tenants(ctx)
}

// Tenants is [Queue.Tenants] for this group.
func (g *Group[T]) Tenants(ctx context.Context) iter.Seq2[TenantStatus, error] {
	return func(yield func(TenantStatus, error) bool) {
		request := &pb.JobServiceListTenantsRequest{Queue: g.queue.name, Group: g.name}
		err := g.queue.needVersion(ctx, tenantsVersion, "listing tenants")
		for incomplete := 0; err == nil; {
			var page pb.JobServiceListTenantsResponse
			if err = g.queue.call(ctx, "ListTenants", request, &page); err != nil {
				break
			}
			if page.Incomplete {
				if incomplete++; incomplete >= countingCallsMax {
					err = errStillCounting
				}
				continue // a shard is still counting, and each call takes it further
			}
			incomplete = 0
			for _, each := range page.Tenants {
				status := TenantStatus{
					Name: each.Name, Waiting: int(each.Waiting), Running: int(each.Running), Dead: int(each.Dead),
					OldestWait: each.OldestWait.AsDuration(), Settings: tenantSettingsOf(each.Settings),
				}
				if !yield(status, nil) {
					return
				}
			}
			if request.PageToken = page.NextPageToken; request.PageToken == "" {
				return
			}
		}
		yield(TenantStatus{}, err)
	}
}

func tenantSettingsOf(s *pb.TenantSettings) TenantSettings {
	return TenantSettings{
		Concurrency: new(int(s.GetConcurrency())), Rate: rateOf(s.GetRate()), Weight: new(cmp.Or(int(s.GetWeight()), 1)),
		Paused: new(s.GetPaused()), PausedFor: s.GetPausedFor().AsDuration(),
	}
}

// check refuses what a request cannot carry. A node checks the rest.
func (s *TenantSettings) check() error {
	switch {
	case s == nil:
		return nil
	case orZero(s.Concurrency) < Unlimited:
		return invalid("the Concurrency of a tenant is negative")
	case s.PausedFor < 0:
		return invalid("PausedFor is negative")
	}
	return s.Rate.check()
}

func (s *TenantSettings) wire() *pb.TenantSettings {
	if s == nil {
		return nil
	}
	return &pb.TenantSettings{
		Concurrency: wireLimit(s.Concurrency), Rate: s.Rate.wire(), Weight: wireLimit(s.Weight),
		Paused: s.Paused, PausedFor: wholeMilliseconds(s.PausedFor), Reset_: s.Reset,
	}
}
