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

// Tenant finds and changes the jobs of one tenant by their ids. [Queue.Tenant] returns it.
type Tenant[T any] struct {
	group *Group[T]
	name  string
}

// Tenant returns a handle for the jobs of one tenant, which you need because each tenant has its own ids. The empty
// name stands for the jobs without a tenant. The call itself sends nothing to the cluster.
func (q *Queue[T]) Tenant(name string) *Tenant[T] { return q.workers().Tenant(name) }

// Tenant returns a handle for the jobs of one tenant in this group, as [Queue.Tenant] does.
func (g *Group[T]) Tenant(name string) *Tenant[T] { return &Tenant[T]{g, name} }

// Get looks up a job of this tenant, as [Queue.Get] does.
func (t *Tenant[T]) Get(ctx context.Context, id string) (JobInfo[T], error) {
	if err := t.check(ctx); err != nil {
		return JobInfo[T]{}, err
	}
	return t.group.get(ctx, t.byID(id))
}

// Wait waits for a job of this tenant, as [Queue.Wait] does. It always waits for the outcome in the group "workers".
func (t *Tenant[T]) Wait(ctx context.Context, id string, result any) error {
	if err := t.check(ctx); err != nil {
		return err
	}
	return t.group.queue.wait(ctx, t.name, id, result, false)
}

// Retry lets a dead or delayed job of this tenant run now, as [Queue.Retry] does.
func (t *Tenant[T]) Retry(ctx context.Context, id string) (bool, error) {
	if err := t.check(ctx); err != nil {
		return false, err
	}
	return t.group.retry(ctx, t.byID(id))
}

// Remove deletes a job of this tenant, as [Queue.Remove] does.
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

// TenantSettings are the limits of a tenant. A field that is nil leaves its setting as it is.
type TenantSettings struct {
	// Concurrency is how many of the tenant's jobs may run at once, on all workers together. The default is 0, which
	// means no limit.
	Concurrency *int
	// Rate limits how many of the tenant's attempts start in a period. An empty Rate means no limit, which is the
	// default.
	Rate *Rate
	// Weight is the tenant's share of the workers while other tenants are busy too, from 1 to 1,000. The default is 1.
	Weight *int
	// Paused keeps workers from starting the tenant's jobs.
	Paused *bool

	// PausedFor pauses a single tenant for this time. In a [TenantStatus], it is the time that is left.
	PausedFor time.Duration
	// Reset forgets a single tenant's earlier settings first, so that it has the queue's limits again.
	Reset bool
}

// TenantStatus has the counts and the limits of one tenant, as [Queue.Tenants] yields them.
type TenantStatus struct {
	// Name is the name of the tenant. It is empty for the jobs without a tenant.
	Name string
	// Waiting, Running and Dead count the tenant's jobs. Waiting includes its backlog and the jobs that wait for a
	// retry.
	Waiting, Running, Dead int
	// OldestWait is how long ago the tenant's oldest waiting job was added or became due. It is 0 if no job waits.
	OldestWait time.Duration
	// Settings has the limits that apply to the tenant.
	Settings TenantSettings
}

// ConfigureTenant gives one tenant limits of its own, in place of [QueueSettings.Tenants]. The empty name stands for
// the jobs without a tenant.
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

// Tenants iterates over the tenants that have jobs or settings of their own, in the order of their names. The iteration
// ends after an error.
func (q *Queue[T]) Tenants(ctx context.Context) iter.Seq2[TenantStatus, error] {
	return q.workers().Tenants(ctx)
}

// Tenants iterates over the tenants with their counts in this group, as [Queue.Tenants] does.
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
