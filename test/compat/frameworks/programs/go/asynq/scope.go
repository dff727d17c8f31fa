package main

import (
	"fmt"
	"path/filepath"
	"reflect"
	"runtime"
	"time"

	"example.com/slotcast/test/frameworks/connection"
	"github.com/hibiken/asynq"
)

const (
	// Far over what any step needs: machines that test are busy.
	waitMax = 3 * time.Minute
	poll    = 100 * time.Millisecond
)

// The queue of one flow. Its servers end with the program.
type scope struct {
	queue     string
	client    *asynq.Client
	inspector *asynq.Inspector
}

func newScope(name string) *scope {
	options := connection.PatientOptions()
	return &scope{connection.Queue(name), asynq.NewClient(options), asynq.NewInspector(options)}
}

// enqueue adds a task that is kept after it has run.
func (s *scope) enqueue(kind, payload string, options ...asynq.Option) (*asynq.TaskInfo, error) {
	options = append(options, asynq.Queue(s.queue), asynq.Retention(time.Hour))
	return s.client.Enqueue(asynq.NewTask(kind, []byte(payload)), options...)
}

func (s *scope) serve(config asynq.Config, handler asynq.HandlerFunc) {
	config.Queues = map[string]int{s.queue: 1}
	config.TaskCheckInterval = poll
	config.DelayedTaskCheckInterval = 2 * poll
	config.LogLevel = asynq.ErrorLevel
	check(asynq.NewServer(connection.PatientOptions(), config).Start(handler))
}

type counts struct{ pending, active, scheduled, retry, archived, completed int }

// reaches waits until the queue has so many tasks in each state.
func (s *scope) reaches(wanted counts) {
	until(wanted, func() any {
		info := must(s.inspector.GetQueueInfo(s.queue))
		return counts{info.Pending, info.Active, info.Scheduled, info.Retry, info.Archived, info.Completed}
	})
}

func (s *scope) task(id string) *asynq.TaskInfo {
	return must(s.inspector.GetTaskInfo(s.queue, id))
}

// until waits until read gives wanted.
func until(wanted any, read func() any) {
	for end := time.Now().Add(waitMax); time.Now().Before(end); time.Sleep(poll) {
		if reflect.DeepEqual(read(), wanted) {
			return
		}
	}
	equal(read(), wanted)
}

func equal(actual, wanted any) {
	if !reflect.DeepEqual(actual, wanted) {
		fail(fmt.Sprintf("%+v, not %+v", actual, wanted))
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		fail(err.Error())
	}
}

// fail ends the flow, and names the line of it that failed.
func fail(reason string) {
	for depth := 1; ; depth++ {
		_, file, line, _ := runtime.Caller(depth)
		if filepath.Base(file) != "scope.go" {
			panic(fmt.Sprintf("%s:%d: %s", filepath.Base(file), line, reason))
		}
	}
}
