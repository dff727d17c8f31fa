// Command jobs keeps the contract for queues: it adds and works as the JSON lines of its input say, and tells what
// happens in JSON lines.
//
//	jobs ADDRESS[,ADDRESS...]
package main

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"math"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"slotcast"
)

const lineBytesMax = 4 << 20

type (
	queue   = slotcast.Queue[json.RawMessage]
	jobInfo = slotcast.JobInfo[json.RawMessage]
)

type request struct {
	Do, Queue, Name string
	Queues          []string
	State           slotcast.JobState
	Jobs            []request

	Partitions, RememberIdsMs int
	Group, After, EntryID     string
	Count, Added              *int
	Time                      int64

	Tag, Data, Value          json.RawMessage
	ID, Order, Traceparent    string
	DelayMs, WaitMs           int
	SkipIfWaiting, KeepResult bool
	Every                     struct {
		Name string
		Rule any // milliseconds, or a cron rule
	}

	Concurrency                                     *int
	LeaseMs, TimeoutMs, MaxDeliveries, KeepFinished *int
	BackoffMs                                       *[2]int
	Rate                                            json.RawMessage // null asks for no limit
	Paused                                          *bool
	RetentionMs                                     *int
	Groups                                          []string

	Tenant                  *string
	IDPrefix, ErrorContains string
	MaxRunning, Weight      *int
	Tenants                 *request
	PausedForMs             int
	Reset                   bool

	Unique, Throws            string
	Parked                    *bool
	Replace, Missing, Wrapped bool
	Ticket, Code              int
}

type event map[string]any

var telling sync.Mutex

func tell(line event) {
	telling.Lock()
	defer telling.Unlock()
	check(json.NewEncoder(os.Stdout).Encode(line))
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func ms(count int) time.Duration { return time.Duration(count) * time.Millisecond }

// trace is the propagator, and the key of its value in a context.
type trace struct{}

func (trace) Inject(ctx context.Context, fields map[string]string) {
	if parent, _ := ctx.Value(trace{}).(string); parent != "" {
		fields["traceparent"] = parent
	}
}

func (trace) Extract(ctx context.Context, fields map[string]string) context.Context {
	if parent, ok := fields["traceparent"]; ok {
		return context.WithValue(ctx, trace{}, parent)
	}
	return ctx
}

func orZero[T any](value *T) T { return *cmp.Or(value, new(T)) }

func (r request) open(client *slotcast.Client, name string) *queue {
	return slotcast.NewQueue(client, name, &slotcast.QueueOptions[json.RawMessage]{
		Partitions: r.Partitions, RememberIDs: ms(r.RememberIdsMs),
	})
}

func (r request) addOptions() *slotcast.AddOptions {
	options := &slotcast.AddOptions{
		ID: r.ID, Order: r.Order, Tenant: orZero(r.Tenant), Delay: ms(r.DelayMs),
		SkipIfWaiting: r.SkipIfWaiting, Timeout: ms(orZero(r.TimeoutMs)), KeepResult: r.KeepResult,
		Unique: r.Unique, Replace: r.Replace,
	}
	options.Every.Name = r.Every.Name
	switch rule := r.Every.Rule.(type) {
	case float64:
		options.Every.Interval = ms(int(rule))
	case string:
		options.Every.Cron = rule
	}
	return options
}

func (r request) settings() slotcast.QueueSettings {
	s := slotcast.QueueSettings{KeepFinished: r.KeepFinished, Paused: r.Paused, Groups: r.Groups, MaxRunning: r.MaxRunning}
	if r.Tenants != nil {
		s.Tenants = new(r.Tenants.limits())
	}
	if r.RetentionMs != nil {
		s.Retention = new(ms(*r.RetentionMs))
	}
	if r.LeaseMs != nil {
		s.Lease = new(ms(*r.LeaseMs))
	}
	if r.TimeoutMs != nil {
		s.Timeout = new(ms(*r.TimeoutMs))
	}
	if r.MaxDeliveries != nil {
		s.MaxDeliveries = new(cmp.Or(*r.MaxDeliveries, slotcast.Unlimited))
	}
	if r.BackoffMs != nil {
		s.Backoff = &slotcast.Backoff{Min: ms(r.BackoffMs[0]), Max: ms(r.BackoffMs[1])}
	}
	if r.Rate != nil {
		var rate struct{ Count, PerMs int }
		check(json.Unmarshal(r.Rate, &rate))
		s.Rate = &slotcast.Rate{Count: rate.Count, Per: ms(rate.PerMs)}
	}
	return s
}

func (r request) limits() slotcast.TenantSettings {
	return slotcast.TenantSettings{
		Concurrency: r.Concurrency, Rate: r.settings().Rate, Weight: r.Weight, Paused: r.Paused,
		PausedFor: ms(r.PausedForMs), Reset: r.Reset,
	}
}

// finder is a queue, or one of its tenants.
type finder interface {
	Get(context.Context, string) (jobInfo, error)
	Wait(context.Context, string, any) error
	Retry(context.Context, string) (bool, error)
	Remove(context.Context, string) (bool, error)
	Signal(context.Context, string, string, any) (slotcast.SignalOutcome, error)
}

var refusals = map[string]error{
	"dead": slotcast.ErrJobDead, "unknown": slotcast.ErrJobUnknown, "dropped": slotcast.ErrResultDropped,
	"timeout": context.DeadlineExceeded,
}

func answer(q *queue, r request) {
	traced := context.WithValue(context.Background(), trace{}, r.Traceparent)
	ctx, cancel := context.WithTimeout(traced, ms(cmp.Or(r.WaitMs, 30_000)))
	defer cancel()
	switch value, err := call(ctx, q, r); {
	case r.Do == "add" && err == nil:
		tell(event{"event": "added", "tag": r.Tag, "entryId": value})
	case r.Do == "add":
		tell(event{"event": "failed", "tag": r.Tag, "text": err.Error()})
	case err == nil:
		tell(event{"event": "answered", "tag": r.Tag, "value": value})
	default:
		line := event{"event": "refused", "tag": r.Tag, "text": err.Error()}
		if reply, ok := errors.AsType[*slotcast.ReplyError](err); ok {
			line["reason"] = reply.Reason
		}
		for why, kind := range refusals {
			if errors.Is(err, kind) {
				line["why"] = why
			}
		}
		tell(line)
	}
}

func call(ctx context.Context, q *queue, r request) (any, error) {
	var result json.RawMessage
	if r.Added != nil {
		names, _ := lastAdded.Load(r.Queue)
		job := names.([]slotcast.Added)[*r.Added]
		r.ID, r.Tenant = cmp.Or(job.ID, job.EntryID), &job.Tenant
	}
	var jobs finder = q
	if r.Tenant != nil {
		jobs = q.Tenant(*r.Tenant)
	}
	filter := slotcast.JobFilter{Tenant: r.Tenant, IDPrefix: r.IDPrefix, ErrorContains: r.ErrorContains, Parked: r.Parked}
	switch r.Do {
	case "add":
		return q.Add(ctx, r.Data, r.addOptions())
	case "addMany":
		return addMany(ctx, q, r)
	case "run":
		return &result, q.Run(ctx, r.Data, &result, r.addOptions())
	case "wait":
		return &result, jobs.Wait(ctx, r.ID, &result)
	case "get":
		job, err := jobs.Get(ctx, r.ID)
		if errors.Is(err, slotcast.ErrJobUnknown) {
			return nil, nil
		}
		return statusOf(job), err
	case "list":
		return collect(q.ListMatching(ctx, r.State, filter), statusOf)
	case "retryAll":
		return q.RetryAll(ctx, r.State, filter)
	case "removeAll":
		return q.RemoveAll(ctx, r.State, filter)
	case "retry":
		return change(ctx, q, r, jobs.Retry, q.RetryEntry)
	case "remove":
		return change(ctx, q, r, jobs.Remove, q.RemoveEntry)
	case "signal":
		if r.Missing {
			return jobs.Signal(ctx, r.ID, r.Name, map[string]any{}["value"])
		} else if r.Value == nil {
			return jobs.Signal(ctx, r.ID, r.Name, true)
		}
		return jobs.Signal(ctx, r.ID, r.Name, r.Value)
	case "schedules":
		return collect(q.Schedules(ctx), func(job jobInfo) event {
			rule := cmp.Or(job.Every.Cron, fmt.Sprint(job.Every.Interval.Milliseconds()))
			return event{"name": job.Every.Name, "rule": rule, "data": job.Data, "dueAt": unix(job.DueAt)}
		})
	case "removeSchedule":
		return q.RemoveSchedule(ctx, r.Name)
	case "configure":
		return nil, q.Configure(ctx, r.settings())
	case "configureTenant":
		return nil, q.ConfigureTenant(ctx, r.Name, r.limits())
	case "limits":
		info, err := q.Describe(ctx)
		if err != nil {
			return nil, err
		}
		return event{"maxRunning": info.Settings.MaxRunning, "tenants": limitsOf(*info.Settings.Tenants)}, nil
	case "tenants":
		return collect(q.Tenants(ctx), func(t slotcast.TenantStatus) event {
			return event{
				"name": t.Name, "waiting": t.Waiting, "running": t.Running, "dead": t.Dead,
				"oldestWaitMs": t.OldestWait.Milliseconds(), "settings": limitsOf(t.Settings),
			}
		})
	case "describe":
		return describe(ctx, q)
	case "deadLetters":
		return collect(q.List(ctx, slotcast.JobDead), func(job jobInfo) event {
			return event{"data": job.Data, "reason": job.Error}
		})
	case "deadIds":
		letters, err := q.DeadLetters(ctx, &slotcast.DeadLettersOptions{Count: orZero(r.Count), After: r.After})
		ids := []string{}
		for _, letter := range letters {
			ids = append(ids, letter.ID)
		}
		return ids, err
	case "redrive":
		if r.Count != nil {
			return q.RedriveN(ctx, *r.Count)
		}
		return q.Redrive(ctx)
	case "cancel":
		return q.Cancel(ctx, r.EntryID)
	case "seek":
		return nil, q.Seek(ctx, r.Group, time.UnixMilli(r.Time))
	case "delete":
		return q.Delete(ctx)
	case "deleteGroup":
		return q.DeleteGroup(ctx, r.Group)
	case "close":
		stop, _ := closers.Load(r.Queue)
		stop.(func())()
		return nil, nil
	}
	return nil, fmt.Errorf("cannot do %q", r.Do)
}

func addMany(ctx context.Context, q *queue, r request) ([]event, error) {
	jobs, lines := make([]slotcast.NewJob[json.RawMessage], len(r.Jobs)), []event{}
	for i, job := range r.Jobs {
		jobs[i].Data, jobs[i].Options = job.Data, *job.addOptions()
	}
	added, err := q.AddMany(ctx, jobs)
	defer lastAdded.Store(r.Queue, added)
	for i, each := range added {
		if each.Tenant == "" {
			added[i].ID = r.Jobs[i].ID
		}
		lines = append(lines, event{"entryId": each.EntryID, "duplicate": each.Duplicate})
	}
	return lines, err
}

func change(ctx context.Context, q *queue, r request, byID, byEntry func(context.Context, string) (bool, error)) (bool, error) {
	if r.ID != "" {
		return byID(ctx, r.ID)
	}
	for job, err := range q.List(ctx, r.State) {
		check(err)
		return byEntry(ctx, job.EntryID)
	}
	return false, errors.New("the list is empty")
}

func collect[T any](jobs iter.Seq2[T, error], show func(T) event) ([]event, error) {
	lines := []event{}
	for job, err := range jobs {
		if err != nil {
			return nil, err
		}
		lines = append(lines, show(job))
	}
	return lines, nil
}

func unix(at time.Time) int64 { return max(at.UnixMilli(), 0) }

func statusOf(job jobInfo) event {
	line := event{
		"id": job.ID, "state": job.State, "data": job.Data, "deliveries": job.Deliveries, "progress": job.Progress,
		"result": job.Result, "error": job.Error, "worker": job.Worker, "addedAt": unix(job.AddedAt),
		"dueAt": unix(job.DueAt), "startedAt": unix(job.StartedAt), "endedAt": unix(job.EndedAt), "tenant": job.Tenant,
	}
	var cells []event
	for _, each := range job.Cells {
		cell := event{"name": each.Name, "kind": each.Kind, "state": each.State, "value": each.Value}
		if c := each.Children; c != nil {
			cell["children"] = event{"queue": c.Queue, "idPrefix": c.IDPrefix, "count": c.Count, "done": c.Done, "failed": c.Failed}
		}
		cells = append(cells, cell)
	}
	if line["waitsFor"], line["cells"] = job.WaitsFor, cells; job.Parent != nil {
		line["parent"] = event{"queue": job.Parent.Queue, "id": job.Parent.ID}
	}
	return line
}

func limitsOf(s slotcast.TenantSettings) event {
	line := event{"concurrency": s.Concurrency, "rate": nil, "weight": s.Weight, "paused": s.Paused}
	if s.Rate.Count > 0 {
		line["rate"] = event{"count": s.Rate.Count, "perMs": s.Rate.Per.Milliseconds()}
	}
	return line
}

func countsOf(n slotcast.JobCounts) event {
	return event{
		"delayed": n.Delayed, "waiting": n.Waiting, "running": n.Running, "done": n.Done, "dead": n.Dead,
		"schedules": n.Schedules,
	}
}

func describe(ctx context.Context, q *queue) (event, error) {
	info, err := q.Describe(ctx)
	partitions := []event{}
	for _, each := range info.Partitions {
		partitions = append(partitions, event{"key": each.Key, "counts": countsOf(each.JobCounts)})
	}
	line := event{"settings": nil, "counts": countsOf(info.JobCounts), "partitions": partitions}
	if s := info.Settings; s != nil {
		line["settings"] = event{
			"leaseMs": s.Lease.Milliseconds(), "maxDeliveries": max(*s.MaxDeliveries, 0), "keepFinished": s.KeepFinished,
			"timeoutMs": s.Timeout.Milliseconds(), "paused": s.Paused,
			"retentionMs": s.Retention.Milliseconds(), "groups": append([]string{}, s.Groups...),
			"backoffMs": []int64{s.Backoff.Min.Milliseconds(), s.Backoff.Max.Milliseconds()},
			"rate":      event{"count": s.Rate.Count, "perMs": s.Rate.Per.Milliseconds()},
		}
	}
	return line, err
}

// By queue, what ends its last worker. By queue and entry, the jobs that have asked for a retry.
var closers, postponed sync.Map

// By queue, what its last addMany has returned.
var lastAdded sync.Map

func work(ctx context.Context, client *slotcast.Client, r request) {
	s, w := r.settings(), &worker{client: client}
	options := &slotcast.WorkOptions{
		Concurrency: orZero(r.Concurrency), Lease: orZero(s.Lease), MaxDeliveries: orZero(s.MaxDeliveries), Backoff: s.Backoff,
		Rate: orZero(s.Rate), KeepFinished: orZero(s.KeepFinished), Timeout: orZero(s.Timeout), Group: r.Group,
		// Go takes this at the start, before `close` names one. It outlasts the jobs that SIGTERM lets end.
		ShutdownTimeout: 15 * time.Second,
		OnFailure:       w.onFailure,
	}
	if s.Rate != nil && s.Rate.Count == 0 {
		options.Rate.Count = slotcast.Unlimited
	}
	if s.Timeout != nil {
		options.Timeout = cmp.Or(*s.Timeout, slotcast.Unlimited)
	}
	if s.KeepFinished != nil {
		options.KeepFinished = cmp.Or(*s.KeepFinished, slotcast.KeepNone)
	}
	if r.Queues == nil {
		r.Queues = []string{r.Queue}
	}
	var queues []*queue
	for _, name := range r.Queues {
		queues = append(queues, r.open(client, name))
	}
	ctx, stop := context.WithCancel(ctx)
	ended := make(chan struct{})
	defer close(ended)
	closers.Store(r.Queue, func() { stop(); <-ended })
	if err := slotcast.Work(ctx, queues, slotcast.Returning(w.handle), options); err != nil {
		tell(event{"event": "failed", "text": err.Error()})
	}
}

type worker struct {
	client  *slotcast.Client
	planned sync.Map // the jobs with a plan by their IDs, since OnFailure gets only that
}

func (w *worker) onFailure(err error, id string, _ int) {
	if found, ok := w.planned.Load(id); ok {
		job := found.(slotcast.Job[json.RawMessage])
		tell(event{"event": "failureHook", "queue": job.Queue, "entryId": job.EntryID, "text": err.Error()})
	} else {
		slog.Error("a job has failed", "job", id, "error", err)
	}
}

// item is one part of a plan.
type item struct {
	Step, Sleep, WaitFor, Children, Ask, Fail *string
	All, Seq, Race, Winners                   []item
	Try, Body                                 *item
	Catch                                     map[string]item
	Rethrow                                   string
	Value                                     json.RawMessage
	ResultBytes, SleepMs, Ms, TimeoutMs       int
	Queue                                     string
	Partitions, RememberIdsMs                 int
	Jobs, LaterJobs                           []request
	Catches                                   bool
}

func (w *worker) follow(ctx context.Context, job slotcast.Job[json.RawMessage], it item) (any, error) {
	value, err := w.do(ctx, job, it)
	if err == nil || !it.Catches {
		return value, err
	}
	line := event{"caught": err.Error()}
	if failed, ok := errors.AsType[*slotcast.ChildrenFailedError](err); ok {
		var outcomes []event
		for _, each := range failed.Outcomes {
			outcomes = append(outcomes, event{"state": each.State, "result": each.Result, "error": each.Error, "id": each.ID})
		}
		line["outcomes"] = outcomes
	}
	return line, nil
}

func (w *worker) do(ctx context.Context, job slotcast.Job[json.RawMessage], it item) (any, error) {
	switch {
	case it.Step != nil:
		return w.step(ctx, job, it)
	case it.Ask != nil:
		return ask(job, *it.Ask)
	case it.Try != nil:
		return w.try(ctx, job, it)
	case it.Race != nil:
		return w.race(ctx, job, it)
	case it.Seq != nil:
		return w.inTurn(ctx, job, it.Seq)
	case it.Sleep != nil:
		return nil, job.Sleep(ctx, *it.Sleep, ms(it.Ms))
	case it.WaitFor != nil:
		value, _, err := slotcast.WaitFor[json.RawMessage](ctx, job, *it.WaitFor, ms(it.TimeoutMs))
		return value, err
	case it.Children != nil:
		if job.Delivery > 1 && it.LaterJobs != nil {
			it.Jobs = it.LaterJobs
		}
		var items []json.RawMessage
		for _, child := range it.Jobs {
			items = append(items, child.Data)
		}
		options := &slotcast.ChildrenOptions{WaitTimeout: ms(it.TimeoutMs), Each: func(i int) slotcast.ChildOptions {
			o := it.Jobs[i].addOptions()
			return slotcast.ChildOptions{Order: o.Order, Delay: o.Delay, Timeout: o.Timeout}
		}}
		q := request{Partitions: it.Partitions, RememberIdsMs: it.RememberIdsMs}.open(w.client, it.Queue)
		return slotcast.Children[json.RawMessage](ctx, job, *it.Children, q, items, options)
	}
	var group sync.WaitGroup
	values, errs := make([]any, len(it.All)), make([]error, len(it.All))
	for i, each := range it.All {
		group.Go(func() { values[i], errs[i] = w.follow(ctx, job, each) })
	}
	group.Wait()
	return values, errors.Join(errs...)
}

func (w *worker) inTurn(ctx context.Context, job slotcast.Job[json.RawMessage], items []item) ([]any, error) {
	values := []any{}
	for _, it := range items {
		value, err := w.follow(ctx, job, it)
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	return values, nil
}

func (w *worker) race(ctx context.Context, job slotcast.Job[json.RawMessage], it item) (any, error) {
	type end struct {
		index int
		value any
		err   error
	}
	ends := make(chan end, len(it.Race))
	for i, each := range it.Race {
		go func() {
			value, err := w.follow(ctx, job, each)
			ends <- end{i, value, err}
		}()
	}
	first := <-ends
	if first.err != nil {
		return nil, first.err
	}
	value, err := w.follow(ctx, job, it.Winners[first.index])
	return []any{first.index, first.value, value}, err
}

type declined struct {
	message string
	Code    int
}

func (e *declined) Error() string { return e.message }

var errOutage = errors.New("outage")

// detailOf returns false unless the error has this class.
func detailOf(err error, class string) (string, bool) {
	if found, ok := errors.AsType[*declined](err); ok && class == "Declined" {
		return fmt.Sprint(found.message, " ", found.Code), true
	}
	if found, ok := errors.AsType[*slotcast.ChildrenFailedError](err); ok && class == "ChildrenFailed" {
		var states []string
		for _, each := range found.Outcomes {
			states = append(states, string(each.State))
		}
		return strings.Join(states, ","), true
	}
	return "", class == "Outage" && errors.Is(err, errOutage)
}

func (w *worker) try(ctx context.Context, job slotcast.Job[json.RawMessage], it item) (any, error) {
	value, caught := w.follow(ctx, job, *it.Try)
	for _, class := range slices.Sorted(maps.Keys(it.Catch)) {
		detail, ok := detailOf(caught, class)
		if !ok {
			continue
		}
		switch value, err := w.follow(ctx, job, it.Catch[class]); {
		case err != nil || it.Rethrow == "":
			return []any{class, detail, value}, err
		case it.Rethrow == "wrapped":
			return nil, fmt.Errorf("wrapped: %w", caught)
		}
		break
	}
	return value, caught
}

// By ticket, the channel that takes the order `reply`.
var (
	replies sync.Map
	tickets atomic.Int64
)

func ask(job slotcast.Job[json.RawMessage], name string) (_ any, err error) {
	ticket, reply := int(tickets.Add(1)), make(chan request, 1)
	replies.Store(ticket, reply)
	tell(event{
		"event": "asked", "queue": job.Queue, "id": job.ID, "entryId": job.EntryID, "delivery": job.Delivery,
		"name": name, "ticket": ticket,
	})
	r := <-reply
	switch r.Throws {
	case "":
		return r.Value, nil
	case "Declined":
		err = &declined{name, r.Code}
	case "Outage":
		err = fmt.Errorf("%s: %w", name, errOutage)
	default:
		err = errors.New(name)
	}
	if r.Wrapped {
		err = fmt.Errorf("wrapped: %w", err)
	}
	return nil, err
}

func (w *worker) step(ctx context.Context, job slotcast.Job[json.RawMessage], it item) (any, error) {
	run := func(context.Context) error {
		tell(event{"event": "ran", "queue": job.Queue, "entryId": job.EntryID, "name": *it.Step})
		if time.Sleep(ms(it.SleepMs)); it.Fail != nil {
			return errors.New(*it.Fail)
		}
		return nil
	}
	if it.Value == nil && it.ResultBytes == 0 && it.Body == nil {
		return nil, job.Step(ctx, *it.Step, run)
	}
	return slotcast.Step(ctx, job, *it.Step, func(ctx context.Context) (any, error) {
		switch err := run(ctx); {
		case err != nil:
			return nil, err
		case it.Body != nil:
			return w.follow(ctx, job, *it.Body)
		case it.ResultBytes > 0:
			return strings.Repeat("x", it.ResultBytes), nil
		}
		return it.Value, nil
	})
}

func (w *worker) handle(ctx context.Context, job slotcast.Job[json.RawMessage]) (any, error) {
	tell(event{
		"event": "started", "queue": job.Queue, "id": job.ID, "entryId": job.EntryID, "delivery": job.Delivery,
		"tenant": job.Tenant, "data": job.Data, "traceparent": ctx.Value(trace{}), "idempotencyKey": job.IdempotencyKey,
	})
	var wish struct {
		BlockMs, HangMs, SleepMs, LaterMs, ResultBytes int
		Fail, Reject                                   *string
		Progress, Result                               json.RawMessage
		BadResult                                      bool
		Plan                                           []item
	}
	_ = json.Unmarshal(job.Data, &wish) // only an object has wishes
	if wish.Progress != nil {
		check(job.Progress(wish.Progress))
	}
	time.Sleep(ms(wish.BlockMs))
	if wish.Plan != nil {
		w.planned.Store(job.ID, job)
	}
	values, err := w.inTurn(ctx, job, wish.Plan)
	if err != nil {
		return nil, err
	}
	time.Sleep(ms(wish.HangMs))
	select {
	case <-time.After(ms(wish.SleepMs)):
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		tell(event{"event": "lost", "queue": job.Queue, "entryId": job.EntryID})
		return nil, nil
	}
	if wish.LaterMs > 0 {
		if _, before := postponed.Swap([2]string{job.Queue, job.EntryID}, true); !before {
			return nil, slotcast.RetryLater(ms(wish.LaterMs))
		}
	}
	if wish.Fail != nil {
		return nil, errors.New(*wish.Fail)
	}
	if wish.Reject != nil {
		return nil, slotcast.Unrecoverable(errors.New(*wish.Reject))
	}
	tell(event{"event": "finished", "queue": job.Queue, "entryId": job.EntryID})
	switch {
	case wish.ResultBytes > 0:
		return strings.Repeat("x", wish.ResultBytes), nil
	case wish.BadResult:
		return math.NaN(), nil
	case wish.Plan != nil && wish.Result == nil:
		return values, nil
	}
	return wish.Result, nil
}

func connect(addresses string) *slotcast.Client {
	options := &slotcast.Options{
		User:       os.Getenv("SLOTCAST_USER"),
		Password:   os.Getenv("SLOTCAST_PASSWORD"),
		Propagator: trace{},
	}
	if file := os.Getenv("SLOTCAST_CACERT"); file != "" {
		authority, err := os.ReadFile(file)
		check(err)
		options.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		options.TLS.RootCAs.AppendCertsFromPEM(authority)
	}
	client, err := slotcast.Connect(context.Background(), addresses, options)
	check(err)
	return client
}

func read(requests chan<- request, end func()) {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, lineBytesMax)
	for lines.Scan() {
		var r request
		check(json.Unmarshal(lines.Bytes(), &r))
		if r.Do != "reply" {
			requests <- r
		} else if reply, ok := replies.LoadAndDelete(r.Ticket); ok {
			reply.(chan request) <- r
		}
	}
	check(lines.Err())
	end()
}

func main() {
	if len(os.Args) != 2 {
		check(errors.New("usage: jobs ADDRESS[,...]"))
	}
	client := connect(os.Args[1])
	defer client.Close()
	ctx, end := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer end()
	tell(event{"event": "ready"})

	var tasks sync.WaitGroup
	defer tasks.Wait()
	requests := make(chan request)
	go read(requests, end)
	for {
		select {
		case r := <-requests:
			if r.Do == "work" {
				tasks.Go(func() { work(ctx, client, r) })
			} else {
				tasks.Go(func() { answer(r.open(client, r.Queue), r) })
			}
		case <-ctx.Done():
			return
		}
	}
}
