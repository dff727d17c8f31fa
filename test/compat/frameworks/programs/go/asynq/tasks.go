// The way of a task from its client to its result.

package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"strconv"
	"sync/atomic"
	"time"

	"example.com/slotcast/test/frameworks/connection"
	"github.com/hibiken/asynq"
)

const (
	dyingWorkerFlag = "--dying-worker"
	diedInTask      = 7
)

func succeed(context.Context, *asynq.Task) error { return nil }

// echo makes the payload the result.
func echo(_ context.Context, task *asynq.Task) error {
	_, err := task.ResultWriter().Write(task.Payload())
	return err
}

func soon(int, error, *asynq.Task) time.Duration { return poll }

func tasks(s *scope) {
	for range 2 {
		s.serve(asynq.Config{Concurrency: 4}, echo)
	}
	for n := range 50 {
		must(s.enqueue("job", strconv.Itoa(n)))
	}
	binary := must(s.enqueue("job", "\x00\xff\r\n"))
	s.reaches(counts{completed: 51})
	equal(string(s.task(binary.ID).Result), "\x00\xff\r\n")
	equal(must(s.inspector.GetQueueInfo(s.queue)).ProcessedTotal, 51)
}

func schedule(s *scope) {
	s.serve(asynq.Config{}, succeed)
	// asynq keeps whole seconds.
	due := time.Now().Add(2 * time.Second).Truncate(time.Second)
	must(s.enqueue("far", "", asynq.ProcessIn(time.Hour)))
	near := must(s.enqueue("near", "", asynq.ProcessAt(due)))
	s.reaches(counts{scheduled: 1, completed: 1})
	equal(s.task(near.ID).CompletedAt.Before(due), false)
}

func retry(s *scope) {
	s.serve(asynq.Config{RetryDelayFunc: soon}, func(ctx context.Context, task *asynq.Task) error {
		if retried, _ := asynq.GetRetryCount(ctx); task.Type() == "second time" && retried == 1 {
			return nil
		}
		return errors.New("no luck")
	})
	must(s.enqueue("second time", ""))
	hopeless := must(s.enqueue("hopeless", "", asynq.MaxRetry(2)))
	s.reaches(counts{archived: 1, completed: 1})
	archived := s.task(hopeless.ID)
	equal([]any{archived.State, archived.Retried, archived.LastErr}, []any{asynq.TaskStateArchived, 2, "no luck"})
}

func unique(s *scope) {
	must(s.enqueue("job", "a", asynq.Unique(time.Hour)))
	_, err := s.enqueue("job", "a", asynq.Unique(time.Hour))
	equal(errors.Is(err, asynq.ErrDuplicateTask), true)
	must(s.enqueue("job", "b", asynq.TaskID("once")))
	_, err = s.enqueue("job", "c", asynq.TaskID("once"))
	equal(errors.Is(err, asynq.ErrTaskIDConflict), true)
	s.serve(asynq.Config{}, succeed)
	s.reaches(counts{completed: 2})
	must(s.enqueue("job", "a", asynq.Unique(time.Hour)))
	s.reaches(counts{completed: 3})
}

func groups(s *scope) {
	for range 3 {
		must(s.enqueue("part", "x", asynq.Group("all")))
	}
	equal(*must(s.inspector.Groups(s.queue))[0], asynq.GroupInfo{Group: "all", Size: 3})
	join := func(_ string, parts []*asynq.Task) *asynq.Task {
		return asynq.NewTask("whole", []byte(strconv.Itoa(len(parts))), asynq.Retention(time.Hour))
	}
	s.serve(asynq.Config{GroupAggregator: asynq.GroupAggregatorFunc(join), GroupGracePeriod: time.Second}, echo)
	s.reaches(counts{completed: 1})
	equal(string(must(s.inspector.ListCompletedTasks(s.queue))[0].Result), "3")
}

func cancel(s *scope) {
	s.serve(asynq.Config{}, func(ctx context.Context, _ *asynq.Task) error {
		<-ctx.Done()
		return ctx.Err()
	})
	id := must(s.enqueue("endless", "", asynq.MaxRetry(0))).ID
	// The request is a message of pub/sub, which a server misses until it has subscribed.
	until(context.Canceled.Error(), func() any {
		check(s.inspector.CancelProcessing(id))
		return s.task(id).LastErr
	})
}

func periodic(s *scope) {
	var runs atomic.Int32
	s.serve(asynq.Config{}, func(context.Context, *asynq.Task) error {
		runs.Add(1)
		return nil
	})
	options := asynq.SchedulerOpts{HeartbeatInterval: poll, LogLevel: asynq.ErrorLevel}
	scheduler := asynq.NewScheduler(connection.PatientOptions(), &options)
	id := must(scheduler.Register("@every 1s", asynq.NewTask("tick", nil), asynq.Queue(s.queue)))
	check(scheduler.Start())
	defer scheduler.Shutdown()
	until(true, func() any {
		return runs.Load() >= 2 && len(must(s.inspector.ListSchedulerEnqueueEvents(id))) >= 2
	})
}

// leaseLost takes a minute: a lease lasts 30 s, and asynq waits 30 s more. Neither has a setting.
func leaseLost(s *scope) {
	id := must(s.enqueue("job", "")).ID
	worker := exec.Command(os.Args[0], dyingWorkerFlag, "lease-lost")
	_ = worker.Run()
	equal(worker.ProcessState.ExitCode(), diedInTask)
	s.reaches(counts{active: 1})
	// A server looks for lost leases when it starts, and then once a minute.
	time.Sleep(61 * time.Second)
	equal(must(s.inspector.ListActiveTasks(s.queue))[0].IsOrphaned, true)
	s.serve(asynq.Config{RetryDelayFunc: soon}, succeed)
	s.reaches(counts{completed: 1})
	equal(s.task(id).LastErr, asynq.ErrLeaseExpired.Error())
}

func dyingWorker(flow string) {
	newScope(flow).serve(asynq.Config{}, func(context.Context, *asynq.Task) error {
		os.Exit(diedInTask)
		return nil
	})
	time.Sleep(waitMax)
	os.Exit(1)
}
