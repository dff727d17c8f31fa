// Command main keeps the contract of every client (test/compat/grpc-clients): it appends to streams and consumes them,
// publishes and listens.
//
//	main ADDRESS[,ADDRESS...] STREAM[,STREAM...] CHANNEL[,CHANNEL...] GROUP RATE
//
// It appends RATE entries a second and publishes until a line `stop` comes in, and consumes and listens until
// `end` or the end of the input. It tells what happens as lines of JSON; the last one counts them. Without a
// cluster, and when something fails for good, it ends with status 1.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"slotcast"
)

const (
	atOnce          = 256 // appends, and entries of a stream
	messagesASecond = 20
	callTimeout     = 30 * time.Second
	firstAnswer     = 5 * time.Second
	drain           = 5 * time.Second
)

// event is a line of what happens.
type event map[string]any

var (
	telling sync.Mutex
	told    = map[string]int{} // how often each event
)

func tell(name string, values event) {
	line := event{"event": name}
	for key, value := range values {
		line[key] = value
	}
	telling.Lock()
	defer telling.Unlock()
	told[name]++
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		os.Exit(1) // nobody listens
	}
}

func count(name string) int {
	telling.Lock()
	defer telling.Unlock()
	return told[name]
}

func check(err error) {
	if err != nil {
		tell("failed", event{"text": err.Error()})
		os.Exit(1)
	}
}

// connect uses TLS if SLOTCAST_CACERT names the file with the authority that signs the nodes' certificates.
func connect(addresses string) (*slotcast.Client, error) {
	options := &slotcast.Options{User: os.Getenv("SLOTCAST_USER"), Password: os.Getenv("SLOTCAST_PASSWORD")}
	if file := os.Getenv("SLOTCAST_CACERT"); file != "" {
		authority, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		options.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		options.TLS.RootCAs.AppendCertsFromPEM(authority)
	}
	ctx, cancel := context.WithTimeout(context.Background(), firstAnswer)
	defer cancel()
	return slotcast.Connect(ctx, addresses, options)
}

// appendAll appends rate entries a second until stop is closed, and waits for their answers.
func appendAll(client *slotcast.Client, keys []string, rate float64, stop <-chan struct{}) {
	var work sync.WaitGroup
	defer work.Wait()
	room := make(chan struct{}, atOnce)
	begin := time.Now()
	for number := 0; ; number++ {
		due := begin.Add(time.Duration(float64(number) / rate * float64(time.Second)))
		select {
		case <-stop:
			return
		case <-time.After(time.Until(due)):
		}
		room <- struct{}{}
		key, value := keys[number%len(keys)], fmt.Sprintf("go-%d", number)
		work.Go(func() {
			defer func() { <-room }()
			ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
			defer cancel()
			id, err := client.Append(ctx, key, "value", value)
			check(err)
			tell("appended", event{"key": key, "id": id, "value": value})
		})
	}
}

// publishAll publishes round robin until stop is closed. The messages of a channel go one after the other: each
// waits for what became of the one before.
func publishAll(client *slotcast.Client, channels []string, stop <-chan struct{}) {
	var work sync.WaitGroup
	defer work.Wait()
	pause := time.Second * time.Duration(len(channels)) / messagesASecond
	for turn, channel := range channels {
		work.Go(func() {
			for number := turn; ; number += len(channels) {
				select {
				case <-stop:
					return
				case <-time.After(pause):
				}
				publish(client, channel, fmt.Sprintf("go-%d", number))
			}
		})
	}
}

func publish(client *slotcast.Client, channel, value string) {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	receivers, err := client.SPublish(ctx, channel, value)
	if !errors.Is(err, slotcast.ErrInDoubt) {
		check(err)
		tell("published", event{"key": channel, "value": value, "count": receivers})
	}
}

// configure lets the broker deliver an entry again if its consumer dies or nacks it. After the third failure it is
// a dead letter.
func configure(client *slotcast.Client, key, group string) {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	_, err := client.Do(ctx, "XGROUP", "CREATE", key, group, 0, "MKSTREAM")
	if reply, ok := errors.AsType[*slotcast.ReplyError](err); !ok || reply.Code != "BUSYGROUP" {
		check(err)
	}
	_, err = client.Do(ctx, "XGROUP", "CFGSET", key, group, "RESET",
		"LEASE", 10_000, "MAXDELIVERIES", 3, "BACKOFF", 100, 5_000)
	check(err)
}

func consume(ctx context.Context, client *slotcast.Client, key, group string) {
	check(client.Consume(ctx, func(ctx context.Context, d *slotcast.Delivery) {
		value, hasValue := d.Get("value")
		if !hasValue {
			_, err := d.Nack(ctx, "it has no value")
			check(err)
			tell("nacked", event{"key": key, "id": d.ID, "deliveries": d.Deliveries})
			return
		}
		tell("entry", event{
			"key": key, "id": d.ID, "deliveries": d.Deliveries, "value": value, "redelivered": d.Redelivered,
		})
		work, _ := d.Get("work_ms")
		workMs, _ := strconv.Atoi(work)
		time.Sleep(time.Duration(workMs) * time.Millisecond)
		// An ack counts even if the lease was lost meanwhile.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTimeout)
		defer cancel()
		wasPending, err := d.Ack(ctx)
		check(err)
		count := 0
		if wasPending {
			count = 1
		}
		tell("settled", event{"key": key, "id": d.ID, "deliveries": d.Deliveries, "count": count})
	}, slotcast.ConsumeOptions{Stream: key, Group: group, Consumer: "go", Concurrency: atOnce}))
}

func listen(ctx context.Context, client *slotcast.Client, channels []string) {
	check(client.Subscribe(ctx, func(message slotcast.Message) {
		tell("message", event{"key": message.Channel, "value": string(message.Payload)})
	}, slotcast.SubscribeOptions{
		Sharded:      channels,
		OnSubscribed: func(channel string) { tell("subscribed", event{"key": channel}) },
	}))
}

func main() {
	if len(os.Args) != 6 {
		fmt.Fprintln(os.Stderr, "usage: main ADDRESS[,...] STREAM[,...] CHANNEL[,...] GROUP RATE")
		os.Exit(2)
	}
	rate, err := strconv.ParseFloat(os.Args[5], 64)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	keys, channels := strings.Split(os.Args[2], ","), strings.Split(os.Args[3], ",")
	client, err := connect(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, strings.TrimPrefix(err.Error(), "slotcast: "))
		os.Exit(1)
	}
	defer client.Close()

	ctx, end := context.WithCancel(context.Background())
	var listening, working sync.WaitGroup
	for _, key := range keys {
		configure(client, key, os.Args[4])
		listening.Go(func() { consume(ctx, client, key, os.Args[4]) })
	}
	listening.Go(func() { listen(ctx, client, channels) })
	stop := make(chan struct{})
	working.Go(func() { appendAll(client, keys, rate, stop) })
	working.Go(func() { publishAll(client, channels, stop) })

	stopping := sync.OnceFunc(func() {
		close(stop)
		working.Wait()
		tell("stopped", nil)
	})
	for lines := bufio.NewScanner(os.Stdin); lines.Scan() && lines.Text() != "end"; {
		if lines.Text() == "stop" {
			stopping()
		}
	}
	stopping()
	// Others of the group may have some of it.
	for until := time.Now().Add(drain); count("settled") < count("appended") && time.Now().Before(until); {
		time.Sleep(50 * time.Millisecond)
	}
	end()
	listening.Wait()
	counts := event{"redirects": client.Redirects()}
	for _, name := range []string{"appended", "settled", "published", "message"} {
		counts[name] = count(name)
	}
	tell("done", counts)
}
