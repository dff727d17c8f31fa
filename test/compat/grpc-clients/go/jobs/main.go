// Command jobs keeps the contract for queues: it adds and works as the JSON lines of its input say, and tells what
// happens in JSON lines.
//
//	jobs ADDRESS[,ADDRESS...]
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
	"os/signal"
	"sync"
	"syscall"
	"time"

	"slotcast"
)

const lineBytesMax = 4 << 20

type request struct {
	Do, Queue string

	Tag, Data              json.RawMessage
	ID, Order, Traceparent string
	DelayMs                int
	Every                  struct {
		Name string
		Rule any // milliseconds, or a cron rule
	}

	Concurrency, LeaseMs int
	MaxDeliveries        *int
	BackoffMs            *[2]int
	Rate                 struct{ Count, PerMs int }
}

type event map[string]any

var telling sync.Mutex

func tell(line event) {
	telling.Lock()
	defer telling.Unlock()
	check(json.NewEncoder(os.Stdout).Encode(line))
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func ms(count int) time.Duration { return time.Duration(count) * time.Millisecond }

// trace is the propagator, and the key of its value in a context.
type trace struct{}

func (trace) Inject(ctx context.Context, fields map[string]string) {
	if parent, _ := ctx.Value(trace{}).(string); parent != "" {
		fields["traceparent"] = parent
	}
}

func (trace) Extract(ctx context.Context, fields map[string]string) context.Context {
	if parent, ok := fields["traceparent"]; ok {
		return context.WithValue(ctx, trace{}, parent)
	}
	return ctx
}

func add(queue *slotcast.Queue[json.RawMessage], r request) {
	options := &slotcast.AddOptions{ID: r.ID, Order: r.Order, Delay: ms(r.DelayMs)}
	options.Every.Name = r.Every.Name
	switch rule := r.Every.Rule.(type) {
	case float64:
		options.Every.Interval = ms(int(rule))
	case string:
		options.Every.Cron = rule
	}
	ctx, cancel := context.WithTimeout(context.WithValue(context.Background(), trace{}, r.Traceparent), 30*time.Second)
	defer cancel()
	if id, err := queue.Add(ctx, r.Data, options); err != nil {
		tell(event{"event": "failed", "tag": r.Tag, "text": err.Error()})
	} else {
		tell(event{"event": "added", "tag": r.Tag, "entryId": id})
	}
}

func work(ctx context.Context, queue *slotcast.Queue[json.RawMessage], r request) {
	options := &slotcast.WorkOptions{Concurrency: r.Concurrency, Lease: ms(r.LeaseMs)}
	options.Rate = slotcast.Rate{Count: r.Rate.Count, Per: ms(r.Rate.PerMs)}
	if r.MaxDeliveries != nil {
		if options.MaxDeliveries = *r.MaxDeliveries; options.MaxDeliveries == 0 {
			options.MaxDeliveries = slotcast.Unlimited
		}
	}
	if r.BackoffMs != nil {
		options.Backoff = &slotcast.Backoff{Min: ms(r.BackoffMs[0]), Max: ms(r.BackoffMs[1])}
	}
	err := queue.Work(ctx, func(ctx context.Context, job slotcast.Job[json.RawMessage]) error {
		return handle(ctx, r.Queue, job)
	}, options)
	if err != nil {
		tell(event{"event": "failed", "text": err.Error()})
	}
}

func handle(ctx context.Context, queue string, job slotcast.Job[json.RawMessage]) error {
	tell(event{
		"event": "started", "queue": queue, "id": job.ID, "entryId": job.EntryID, "delivery": job.Delivery,
		"data": job.Data, "traceparent": ctx.Value(trace{}),
	})
	var wish struct {
		SleepMs      int
		Fail, Reject *string
	}
	_ = json.Unmarshal(job.Data, &wish) // only an object has wishes
	if wish.SleepMs > 0 {
		select {
		case <-time.After(ms(wish.SleepMs)):
		case <-ctx.Done():
			tell(event{"event": "lost", "queue": queue, "entryId": job.EntryID})
			return nil
		}
	}
	if wish.Fail != nil {
		return errors.New(*wish.Fail)
	}
	if wish.Reject != nil {
		return slotcast.Unrecoverable(errors.New(*wish.Reject))
	}
	tell(event{"event": "finished", "queue": queue, "entryId": job.EntryID})
	return nil
}

func connect(addresses string) *slotcast.Client {
	options := &slotcast.Options{
		User:       os.Getenv("SLOTCAST_USER"),
		Password:   os.Getenv("SLOTCAST_PASSWORD"),
		Propagator: trace{},
	}
	if file := os.Getenv("SLOTCAST_CACERT"); file != "" {
		authority, err := os.ReadFile(file)
		check(err)
		options.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		options.TLS.RootCAs.AppendCertsFromPEM(authority)
	}
	client, err := slotcast.Connect(context.Background(), addresses, options)
	check(err)
	return client
}

func read(requests chan<- request, end func()) {
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, lineBytesMax)
	for lines.Scan() {
		var r request
		check(json.Unmarshal(lines.Bytes(), &r))
		requests <- r
	}
	check(lines.Err())
	end()
}

func main() {
	if len(os.Args) != 2 {
		check(errors.New("usage: jobs ADDRESS[,...]"))
	}
	client := connect(os.Args[1])
	defer client.Close()
	ctx, end := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer end()
	tell(event{"event": "ready"})

	var tasks sync.WaitGroup
	defer tasks.Wait()
	requests := make(chan request)
	go read(requests, end)
	for {
		select {
		case r := <-requests:
			queue := slotcast.NewQueue[json.RawMessage](client, r.Queue, nil)
			switch r.Do {
			case "add":
				tasks.Go(func() { add(queue, r) })
			case "work":
				tasks.Go(func() { work(ctx, queue, r) })
			default:
				check(fmt.Errorf("cannot do %q", r.Do))
			}
		case <-ctx.Done():
			return
		}
	}
}
