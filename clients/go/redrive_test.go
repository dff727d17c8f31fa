package slotcast

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"
)

var quietly = WorkOptions{Concurrency: 1000, MaxDeliveries: 1, OnFailure: func(error, string, int) {}}

func awaitDead(t *testing.T, q *Queue[int], count int) {
	t.Helper()
	eventually(t, func() bool {
		info, err := q.Describe(t.Context())
		return err == nil && info.JobCounts == JobCounts{Dead: count}
	})
}

func TestRedriveRetriesEachJobOnceWhileJobsDieAgain(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	q, jobs := NewQueue(c, name, &QueueOptions[int]{Partitions: 4}), make([]NewJob[int], 6000)
	for i := range jobs {
		jobs[i].Data = i
	}
	check(t, second(q.AddMany(t.Context(), jobs)))
	runs := make([]atomic.Int32, len(jobs))
	work(t, q, &quietly, func(_ context.Context, job Job[int]) error {
		if runs[job.Data].Add(1) > 1 && job.Data/4%2 == 0 {
			return nil
		}
		return errors.New("no")
	})
	awaitDead(t, q, len(jobs))
	count, err := q.Redrive(t.Context())
	check(t, err)
	equal(t, count, len(jobs))
	eventually(t, func() bool {
		info, err := q.Describe(t.Context())
		return err == nil && info.Waiting+info.Running+info.Delayed == 0
	})
	for i := range runs {
		equal(t, runs[i].Load(), 2)
	}
}

func TestRedriveAndCancelNeedOnlyTheCommandsOfStreams(t *testing.T) {
	t.Parallel()
	admin, name := live(t, nil)
	do(t, admin, "ACL", "SETUSER", name, "on", ">pw", "~*", "+@all", "-xjob", "-ping")
	c, _ := live(t, &Options{User: name, Password: "pw"})
	for _, name := range []string{name, name + "\xff"} {
		own, q := NewQueue[int](admin, name, nil), NewQueue[int](c, name, nil)
		check(t, second(own.AddMany(t.Context(), make([]NewJob[int], 250))))
		stop, ended := work(t, own, &quietly, func(context.Context, Job[int]) error { return errors.New("no") })
		eventually(t, func() bool { return do(t, admin, "XLEN", companion(name, "dead:workers")) == int64(250) })
		stop()
		check(t, next(t, ended))
		some, someErr := q.RedriveN(t.Context(), 120)
		rest, restErr := q.Redrive(t.Context())
		cancelled, cancelErr := q.Cancel(t.Context(), add(t, q, 1, &AddOptions{Delay: time.Hour}))
		check(t, errors.Join(someErr, restErr, cancelErr))
		equal(t, []any{some, rest, cancelled}, []any{120, 130, true})
	}
}

func TestDeadLettersOfOthersInASharedStreamAreLeftOut(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	tag := "{" + name + "}"
	mail, other := NewQueue[int](c, tag+"mail", nil), NewQueue[int](c, tag+"other", nil)
	for _, q := range []*Queue[int]{mail, other} {
		check(t, q.Configure(t.Context(), QueueSettings{Groups: []string{"audit"}}))
		for _, group := range []string{"workers", "audit"} {
			do(t, c, "XGROUP", "CFGSET", q.name, group, "DEADLETTER", tag+"dead")
			options := quietly
			options.Group, options.Concurrency = group, 1
			work(t, q, &options, func(context.Context, Job[int]) error { return errors.New(group) })
		}
	}
	var want, got []string
	for i := range 7 {
		want = append(want, fmt.Sprint(i, "workers"))
		add(t, mail, i, nil)
		check(t, second(other.AddMany(t.Context(), make([]NewJob[int], 5))))
	}
	eventually(t, func() bool { return do(t, c, "XLEN", tag+"dead") == int64(7*6*2) })
	for options := (&DeadLettersOptions{Count: 3}); len(got)%3 == 0; {
		page, err := mail.DeadLetters(t.Context(), options)
		check(t, err)
		equal(t, len(page), min(3, 7-len(got)))
		for _, letter := range page {
			got, options.After = append(got, letter.Data+letter.Reason), letter.ID
		}
	}
	equal(t, got, want)
}

func TestARedriveOfAPlainQueueCarriesOnAfterAFailover(t *testing.T) {
	s := newScripted(t, 15)
	var count int
	_, ended := begin(t, func(ctx context.Context) (err error) {
		count, err = NewQueue[int](s.Client, "q", nil).RedriveN(ctx, 1200)
		return err
	})
	s.expect("0 XINFO SETTINGS q workers").answer(null)
	s.expect("1 XGROUP REDRIVE q workers COUNT 1000 CURSOR 0").answer(fails("INDOUBT", ""))
	s.expect("1 XGROUP REDRIVE q workers COUNT 1000 CURSOR 0").reply([]any{"5-0.9-0", 1000})
	s.expect("2 XGROUP REDRIVE q workers COUNT 200 CURSOR 5-0.9-0").reply([]any{"6-0.9-0", 200})
	check(t, next(t, ended))
	equal(t, count, 1200)
}

func TestARedriveOfAnUnusedQueueFindsNothing(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	q := NewQueue[int](c, name, nil)
	for range 2 {
		count, err := q.Redrive(t.Context())
		equal(t, []any{count, err}, []any{0, nil})
		equal(t, isMissing(second(q.Group("misspelt").Redrive(t.Context()))), true)
		add(t, q, 1, nil)
	}
}
