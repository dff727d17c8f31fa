// rueidis with default options, which cache by CLIENT TRACKING: rueidis HOST:PORT[,HOST:PORT...] KEY[,KEY...]
//
// It tells its steps as lines of JSON. After "waiting" it reads a line, which says that a leader was killed.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/redis/rueidis"
)

// Far longer than the test, so that only an invalidation ends a cached value.
const cacheFor = time.Hour

var ctx = context.Background()

func tell(step string) {
	fmt.Printf("{\"step\":%q}\n", step)
}

// Repeats try until it succeeds.
func until(what string, try func() error) {
	end := time.Now().Add(30 * time.Second)
	for err := try(); err != nil; err = try() {
		if time.Now().After(end) {
			log.Fatalf("%s: %v", what, err)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func connect(addresses []string) rueidis.Client {
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: addresses})
	if err != nil {
		log.Fatal(err)
	}
	return client
}

// Writes value to all keys, and waits until the reader has it in its cache.
func spread(writer, reader rueidis.Client, keys []string, value string) {
	for _, key := range keys {
		until("SET "+key, func() error {
			return writer.Do(ctx, writer.B().Set().Key(key).Value(value).Build()).Error()
		})
		until("GET "+key, func() error {
			result := reader.DoCache(ctx, reader.B().Get().Key(key).Cache(), cacheFor)
			got, err := result.ToString()
			if err == nil && (got != value || !result.IsCacheHit()) {
				return fmt.Errorf("%q for %q, from the cache: %v", got, value, result.IsCacheHit())
			}
			return err
		})
	}
}

func main() {
	addresses, keys := strings.Split(os.Args[1], ","), strings.Split(os.Args[2], ",")
	writer, reader := connect(addresses), connect(addresses)
	spread(writer, reader, keys, "first")
	spread(writer, reader, keys, "second")
	tell("waiting")
	if _, err := bufio.NewReader(os.Stdin).ReadString('\n'); err != nil {
		log.Fatal(err)
	}
	spread(writer, reader, keys, "third")
	spread(writer, reader, keys, "fourth")
	tell("done")
}
