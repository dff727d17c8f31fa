// go-redis' FailoverClient, as sentinel.test.ts describes.
//
//	sentinel HOST:PORT[,HOST:PORT...] NAME
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

const pause = 20 * time.Millisecond

func open(replicaOnly bool) *redis.Client {
	pem, err := os.ReadFile(os.Getenv("SLOTCAST_CACERT"))
	roots := x509.NewCertPool()
	if err != nil || !roots.AppendCertsFromPEM(pem) {
		log.Fatal("SLOTCAST_CACERT has no certificates")
	}
	user, password := os.Getenv("SLOTCAST_USER"), os.Getenv("SLOTCAST_PASSWORD")
	return redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName:       "jobs",
		SentinelAddrs:    strings.Split(os.Args[1], ","),
		SentinelUsername: user,
		SentinelPassword: password,
		Username:         user,
		Password:         password,
		TLSConfig:        &tls.Config{RootCAs: roots},
		ReplicaOnly:      replicaOnly,
	})
}

// again runs a command until it succeeds.
func again[C redis.Cmder](attempt func() C) C {
	for {
		command := attempt()
		if command.Err() == nil {
			return command
		}
		log.Print(command.Err())
		time.Sleep(pause)
	}
}

func main() {
	ctx, name := context.Background(), os.Args[2]
	leader, replica := open(false), open(true)
	var popped, heard sync.Map
	var acknowledged atomic.Int64
	go func() {
		for {
			again(func() *redis.IntCmd { return leader.RPush(ctx, name+":log", acknowledged.Load()+1) })
			acknowledged.Add(1)
			time.Sleep(pause)
		}
	}()
	go func() {
		for {
			job := again(func() *redis.StringSliceCmd { return leader.BLPop(ctx, 0, name+":jobs") })
			popped.Store(job.Val()[1], true)
		}
	}()
	go func() {
		for message := range leader.Subscribe(ctx, name+":news").Channel() {
			heard.Store(message.Payload, true)
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		step, before := lines.Text(), acknowledged.Load()
		for {
			_, isPopped := popped.Load(step)
			_, isHeard := heard.Load(step)
			if isPopped && isHeard && acknowledged.Load() > before {
				break
			}
			again(func() *redis.IntCmd { return leader.RPush(ctx, name+":jobs", step) })
			again(func() *redis.IntCmd { return leader.Publish(ctx, name+":news", step) })
			time.Sleep(pause)
		}
		count := fmt.Sprint(acknowledged.Load())
		again(func() *redis.StatusCmd { return leader.Set(ctx, name+":acknowledged", count, 0) })
		found := again(func() *redis.StringCmd { return replica.Get(ctx, name+":acknowledged") })
		if found.Val() != count {
			log.Fatalf("a replica has read %s in place of %s", found.Val(), count)
		}
		fmt.Printf("{\"step\": %q}\n", step)
	}
}
