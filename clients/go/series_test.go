// Series of jobs: at a node whose frames each test gives, and at real ones.

package slotcast

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	"slotcast/internal/pb"
)

// seriesFrom has the numbers from 7 on as its data, each with an ID, a time limit and a further field.
func seriesFrom(count uint32) *pb.LeasedJob {
	packed := &pb.PackedFields{Count: count}
	for _, name := range []string{"data", "id", "timeout-ms", "id-request", "tenant"} {
		packed.Names = append(packed.Names, []byte(name))
	}
	for i := range count {
		packed.Values = append(packed.Values, 0, 0x80, 1, 0)
		for _, value := range []string{fmt.Sprint(7 + i), fmt.Sprint("id", 7+i), "1", "r", fmt.Sprint("t", 7+i)} {
			packed.Values = append(append(packed.Values, byte(len(value))), value...)
		}
	}
	return &pb.LeasedJob{Token: "a*z", Queue: "q", Entry: "5-*@1", Delivery: 1, First: 7, Series: packed}
}

// holding returns a worker without a call, and the attempts that it holds.
func holding(t *testing.T, job *pb.LeasedJob) (*worker, []*attempt) {
	w := &worker{root: newJobRoot(t.Context()), held: newHeld(), open: &pb.WorkOpen{}, progress: map[string][]byte{}}
	attempts, err := attemptsOf([]*pb.LeasedJob{job})
	check(t, err)
	w.take(&pb.JobServiceWorkResponse{}, attempts)
	return w, attempts
}

func summaryOf(frame *pb.JobServiceWorkRequest) (parts []string) {
	for _, each := range frame.Started {
		parts = append(parts, "started "+each.Token)
	}
	for _, each := range frame.Progress {
		parts = append(parts, "progress "+each.Token)
	}
	for _, each := range frame.Outcomes {
		parts = append(parts, "outcome "+each.Token)
	}
	for _, each := range frame.Done {
		parts = append(parts, fmt.Sprint("done ", each.Pattern, " ", each.First, "+", each.Count))
	}
	for _, token := range frame.Running {
		parts = append(parts, "running "+token)
	}
	return parts
}

func TestOnlyJobsThatAreSimplyDoneInTimeAreReportedAsASeries(t *testing.T) {
	job := seriesFrom(8)
	job.Timeout = durationpb.New(time.Hour)
	w, attempts := holding(t, job)
	for _, a := range attempts {
		a.start()
		a.stop()
	}
	attempts[3].timing.startedAt = time.Now().Add(-2 * time.Hour)
	attempts[4].setProgress([]byte("1"))
	attempts[5].finish(released(0))
	for _, i := range []int{2, 6, 0, 3, 1, 4} {
		attempts[i].finish(plainDone)
	}
	w.pinged = true
	equal(t, summaryOf(w.nextFrame()), []string{
		"started a10z", "started a11z", "started a12z", "started a14z", "progress a11z",
		"outcome a12z", "outcome a10z", "outcome a11z", "done a*z 7+3", "done a*z 13+1", "running a14z",
	})
}

func TestANodeMayNameTheJobsOfASeriesInEitherForm(t *testing.T) {
	w, attempts := holding(t, seriesFrom(6))
	for _, a := range attempts[:5] {
		a.finish(plainDone)
	}
	confirm := func(first, count uint32) {
		w.take(&pb.JobServiceWorkResponse{ConfirmedSeries: []*pb.TokenSeries{{Pattern: "a*z", First: first, Count: count}}}, nil)
	}
	confirm(7, 2)
	equal(t, len(w.attempts()), 4)
	w.take(&pb.JobServiceWorkResponse{
		Confirmed: []string{"a9z"}, Cancelled: []*pb.JobCancellation{{Token: "a12z", Reason: "removed"}},
	}, nil)
	confirm(10, 2)
	equal(t, w.attempts(), attempts[5:])
	equal(t, context.Cause(attempts[5].ctx), ErrJobRemoved)
}

func TestTheNextCallGetsTheRestOfASeriesAsSingleJobs(t *testing.T) {
	w, attempts := holding(t, seriesFrom(3))
	attempts[0].finish(plainDone)
	attempts[1].finish(plainDone)
	equal(t, summaryOf(w.nextFrame()), []string{"done a*z 7+2"})
	w.take(&pb.JobServiceWorkResponse{ConfirmedSeries: []*pb.TokenSeries{{Pattern: "a*z", First: 7, Count: 1}}}, nil)
	equal(t, slices.Sorted(slices.Values(w.reopen().Held)), []string{"a8z", "a9z"})
	equal(t, summaryOf(w.nextFrame()), []string{"outcome a8z"})
}

func TestOutcomesWaitLongerOnlyForJobsThatHaveNotBegun(t *testing.T) {
	for begun, want := range map[int64]time.Duration{gatherJobs: gatherTime, gatherJobs - 1: gatherTimeMax} {
		synctest.Test(t, func(t *testing.T) {
			w, l := &worker{}, &launch{attempts: make([]*attempt, gatherJobs), since: time.Now(), over: newSignal()}
			l.begun.Store(begun)
			w.gathering.Store(l)
			w.gather()
			equal(t, time.Since(l.since), want)
		})
	}
}

func TestAMalformedSeriesIsRefused(t *testing.T) {
	whole := seriesFrom(2).Series.Values
	for size := range len(whole) + 2 {
		job := seriesFrom(2)
		job.Series.Values = append(slices.Clone(whole), 0)[:size]
		equal(t, second(attemptsOf([]*pb.LeasedJob{job})) == nil, size == len(whole))
	}
}

func TestAJobOfASeriesLooksLikeAnyOther(t *testing.T) {
	f, seen := newFake(t), make(chan Handling, 9)
	f.jobs = func(call grpc.ServerStream) error {
		var frame pb.JobServiceWorkRequest
		if call.RecvMsg(&frame); frame.Open.TakesSeries && frame.Open.TakesFullSeries {
			call.SendMsg(&pb.JobServiceWorkResponse{Jobs: []*pb.LeasedJob{seriesFrom(1)}})
		}
		for len(frame.Done) == 0 && call.RecvMsg(&frame) == nil {
		}
		call.SendMsg(&pb.JobServiceWorkResponse{ConfirmedSeries: frame.Done})
		for !frame.Drain && call.RecvMsg(&frame) == nil {
		}
		return nil
	}
	noting := &Middleware{Handle: func(ctx context.Context, job *Handling, next func(context.Context) error) error {
		seen <- *job
		return next(ctx)
	}}
	job := next(t, collect(t, NewQueue[int](connect(t, addressOf(f.endpoint), &Options{Middleware: noting}), "q", nil), nil))
	job.attempt = nil
	equal(t, job, Job[int]{Data: 7, ID: "id7", EntryID: "5-7@1", Delivery: 1, Queue: "q"})
	fields := map[string]string{"tenant": "t7"}
	equal(t, next(t, seen), Handling{Queue: "q", Group: "workers", Data: 7, ID: "id7", EntryID: "5-7@1", Delivery: 1, Fields: fields})
}

func TestNoJobOfABacklogWaitsForAnotherAndEachHasItsOwnEnd(t *testing.T) {
	t.Parallel()
	const count = 300
	c, name := live(t, nil)
	q, jobs := NewQueue[int](c, name, nil), make([]NewJob[int], count)
	for i := range jobs {
		jobs[i] = NewJob[int]{i, AddOptions{ID: fmt.Sprint("id", i), Timeout: time.Minute}}
	}
	added, err := q.AddMany(t.Context(), jobs)
	check(t, err)
	var begun sync.WaitGroup
	var goroutines sync.Map
	begun.Add(count)
	options := &WorkOptions{Concurrency: count, Backoff: &Backoff{time.Hour, time.Hour}, OnFailure: func(error, string, int) {}}
	work(t, q, options, func(ctx context.Context, job Job[int]) error {
		if job.ID != jobs[job.Data].Options.ID || job.EntryID != added[job.Data].EntryID {
			t.Errorf("the job %d has the ID %s and the entry %s", job.Data, job.ID, job.EntryID)
		}
		stack := make([]byte, 32)
		name, _, _ := strings.Cut(string(stack[:runtime.Stack(stack, false)]), "[")
		if other, isUsed := goroutines.LoadOrStore(name, job.Data); isUsed {
			t.Errorf("the jobs %d and %d share %s", other, job.Data, name)
		}
		if begun.Done(); job.Data%2 == 0 {
			begun.Wait()
		}
		switch job.Data {
		case 11:
			runtime.Goexit()
		case 12:
			return Unrecoverable(errors.New("never"))
		case 14:
			q.Remove(ctx, job.ID)
			<-ctx.Done()
		}
		return nil
	})
	eventually(t, func() bool {
		info, _ := q.Describe(t.Context())
		return info.Done >= count-3 && info.Running == 0 && info.Dead == 1 && info.Delayed == 1
	})
	for id, state := range map[string]JobState{"id10": JobDone, "id11": JobDelayed, "id12": JobDead, "id13": JobDone, "id14": ""} {
		job, _ := q.Get(t.Context(), id)
		equal(t, job.State, state)
	}
}
