// Appends by the library for Go. appends.ts explains the arguments and the lines.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"slotcast"
)

func main() {
	ctx := context.Background()
	client := must(slotcast.Connect(ctx, os.Args[1], nil))
	inFlight := must(strconv.Atoi(os.Args[2]))
	value := bytes.Repeat([]byte("x"), must(strconv.Atoi(os.Args[3])))
	for {
		var stream string
		var seconds float64
		if _, err := fmt.Scanln(&stream, &seconds); err != nil {
			return
		}
		open := make([]*slotcast.PendingAppend, inFlight)
		since, count := time.Now(), 0
		for ; time.Since(since).Seconds() < seconds; count++ {
			if count >= inFlight {
				must(open[count%inFlight].Wait())
			}
			open[count%inFlight] = client.AppendAsync(ctx, stream, "item", value)
		}
		for _, pending := range open[:min(count, inFlight)] {
			must(pending.Wait())
		}
		fmt.Printf("{\"commands\":%d,\"seconds\":%f}\n", count, time.Since(since).Seconds())
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
