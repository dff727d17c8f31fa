// asynq in a campaign, in the roles that campaign/participants.ts describes. Tasks have IDs.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"example.com/slotcast/test/frameworks/connection"
	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"
)

var queue = connection.Queue("jobs")

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func setting(name string) float64 {
	return must(strconv.ParseFloat(os.Getenv(name), 64))
}

var journal = must(os.OpenFile(os.Getenv("CAMPAIGN_JOURNAL"), os.O_APPEND|os.O_WRONLY, 0))

func note(event, number string) {
	must(fmt.Fprintln(journal, event, number, time.Now().UnixMilli()))
}

func add(client *asynq.Client, number int) {
	id := strconv.Itoa(number)
	// The ID stays taken for as long as the finished task is kept.
	options := []asynq.Option{asynq.Queue(queue), asynq.TaskID(id), asynq.Retention(time.Hour)}
	if number%int(setting("CAMPAIGN_DELAYED_EVERY")) == 0 {
		options = append(options, asynq.ProcessIn(time.Duration(setting("CAMPAIGN_DELAY_MS"))*time.Millisecond))
	}
	for {
		_, err := client.Enqueue(asynq.NewTask("job", []byte(id)), options...)
		// A conflict: an attempt whose reply was lost has added it.
		if err == nil || errors.Is(err, asynq.ErrTaskIDConflict) {
			return
		}
		log.Println("job", id, err)
		time.Sleep(100 * time.Millisecond)
	}
}

func produce() {
	client := asynq.NewClient(connection.Options())
	for number := 0; ; number++ {
		if _, err := os.Stat(os.Getenv("CAMPAIGN_END")); err == nil {
			return
		}
		due := time.After(time.Duration(float64(time.Second) / setting("CAMPAIGN_RATE")))
		note("add", strconv.Itoa(number))
		add(client, number)
		note("added", strconv.Itoa(number))
		<-due
	}
}

// patientClient repeats a command through a failover. asynq does not repeat the report of a task's end with success,
// so the task would run again after its lease. go-redis also repeats each question to a Sentinel that often, before it
// asks another. So the retries of one question must take far less time than the lease.
func patientClient() redis.UniversalClient {
	const retries, pause = 50, 100 * time.Millisecond
	if to, ok := connection.Options().(asynq.RedisFailoverClientOpt); ok {
		return redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName: to.MasterName, SentinelAddrs: to.SentinelAddrs, DB: to.DB,
			MaxRetries: retries, MinRetryBackoff: pause, MaxRetryBackoff: pause,
		})
	}
	return redis.NewClusterClient(&redis.ClusterOptions{
		Addrs:        connection.Options().(asynq.RedisClusterClientOpt).Addrs,
		MaxRedirects: retries, MinRetryBackoff: pause, MaxRetryBackoff: pause,
	})
}

func work() {
	server := asynq.NewServerFromRedisClient(patientClient(), asynq.Config{
		Concurrency:              8,
		Queues:                   map[string]int{queue: 1},
		TaskCheckInterval:        100 * time.Millisecond,
		DelayedTaskCheckInterval: 500 * time.Millisecond,
		RetryDelayFunc:           func(int, error, *asynq.Task) time.Duration { return time.Second },
	})
	log.Fatal(server.Run(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
		note("ran", string(task.Payload()))
		time.Sleep(20 * time.Millisecond)
		return nil
	})))
}

func list() {
	inspector := asynq.NewInspector(connection.Options())
	states := []func(string, ...asynq.ListOption) ([]*asynq.TaskInfo, error){
		inspector.ListPendingTasks, inspector.ListScheduledTasks, inspector.ListActiveTasks,
		inspector.ListRetryTasks, inspector.ListArchivedTasks,
	}
	for _, tasksIn := range states {
		for page := 1; ; page++ {
			tasks := must(tasksIn(queue, asynq.Page(page), asynq.PageSize(500)))
			if len(tasks) == 0 {
				break
			}
			for _, task := range tasks {
				note("stored", task.ID)
			}
		}
	}
}

func main() {
	map[string]func(){"produce": produce, "work": work, "list": list}[os.Args[1]]()
}
