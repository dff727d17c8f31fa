// Jobs done by the library for Go: `workers ADDRESS QUEUE CONCURRENCY`.
//
// For each line `work COUNT` it runs so many jobs that wait already, with or without ids, and prints a `Driven`.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"slotcast"
)

const roundTimeMax = 2 * time.Minute

type data struct {
	Payload string `json:"payload"`
}

func main() {
	client := must(slotcast.Connect(context.Background(), os.Args[1], nil))
	queue := slotcast.NewQueue[data](client, os.Args[2], nil)
	options := &slotcast.WorkOptions{Concurrency: must(strconv.Atoi(os.Args[3]))}
	for {
		var count int64
		if _, err := fmt.Scanf("work %d\n", &count); err != nil {
			return
		}
		since := time.Now()
		done := must(work(queue, options, count))
		fmt.Printf("{\"commands\":%d,\"seconds\":%f}\n", done, time.Since(since).Seconds())
	}
}

// work includes the worker's start, and its last acks.
func work(queue *slotcast.Queue[data], options *slotcast.WorkOptions, count int64) (int64, error) {
	ctx, stop := context.WithTimeout(context.Background(), roundTimeMax)
	defer stop()
	var done atomic.Int64
	err := queue.Work(ctx, func(context.Context, slotcast.Job[data]) error {
		if done.Add(1) == count {
			stop()
		}
		return nil
	}, options)
	return done.Load(), err
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
