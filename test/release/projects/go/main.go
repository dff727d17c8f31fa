// Adds a job, works on it, and prints what the handler has computed.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"slotcast"
	_ "slotcast/slotcasttest"
	_ "slotcast/tracing"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	// The scheme is spelled like the import path, and must not change with it.
	client, err := slotcast.Connect(ctx, "slotcast://"+os.Args[1], nil)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	queue := slotcast.NewQueue[int](client, "go", nil)
	if _, err := queue.Add(ctx, 21, nil); err != nil {
		log.Fatal(err)
	}
	double := func(_ context.Context, job slotcast.Job[int]) error {
		fmt.Println("result", job.Data*2)
		cancel()
		return nil
	}
	if err := queue.Work(ctx, double, nil); err != nil {
		log.Fatal(err)
	}
}
