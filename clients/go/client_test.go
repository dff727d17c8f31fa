package slotcast

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"
)

func TestWrongArgumentsAreNamedBeforeAnythingIsSent(t *testing.T) {
	f := newFake(t)
	c, ctx := f.connect(t), t.Context()
	q := NewQueue[any](c, "q", nil)
	add := func(options AddOptions) error { return second(q.Add(ctx, 1, &options)) }
	work := func(options WorkOptions) error {
		return q.Work(ctx, func(context.Context, Job[any]) error { return nil }, &options)
	}
	never := &QueueOptions[int]{Validate: func(int) error { return errors.New("never") }}
	huge := strings.Repeat("x", 16<<20)
	for want, err := range map[string]error{
		"needs a name":      second(c.Do(ctx)),
		"time.Duration":     second(c.Do(ctx, "EXPIRE", "a", time.Second)),
		"<nil>":             second(c.Do(ctx, "GET", nil)),
		"MULTI":             second(c.Do(ctx, "multi")),
		"32 MiB":            second(c.Do(ctx, "RPUSH", "a", huge, huge)),
		"pairs":             second(c.Append(ctx, "a", "name")),
		"16 MiB":            second(q.Add(ctx, huge, nil)),
		"JSON cannot":       second(q.Add(ctx, make(chan int), nil)),
		"UTF-8":             second(q.Add(ctx, json.RawMessage("\"\xff\""), nil)),
		"never":             second(NewQueue(c, "q", never).Add(ctx, 1, nil)),
		"queue is empty":    second(NewQueue[int](c, "", nil).Redrive(ctx)),
		"hash tag":          second(NewQueue[int](c, "a{}b", nil).Add(ctx, 1, nil)),
		"not an entry ID":   second(q.Cancel(ctx, "welcome")),
		"only one":          add(AddOptions{Delay: 1, At: time.Now()}),
		"cannot have an ID": add(AddOptions{ID: "a", Every: Schedule{Name: "a", Interval: time.Hour}}),
		"Interval or Cron":  add(AddOptions{Every: Schedule{Name: "a"}}),
		"needs an ID":       add(AddOptions{KeepResult: true}),
		"needs Every":       add(AddOptions{SkipIfWaiting: true}),
		"Timeout":           add(AddOptions{Timeout: 60_000}),
		"jobs[0]":           second(q.AddMany(ctx, []NewJob[any]{{Data: "\xff"}, {Data: 1}})),
		"points to nothing": q.Run(ctx, 1, "", nil),
		"job is not UTF-8":  second(q.Get(ctx, "\xff")),
		"limit is 1024":     Job[int]{}.Progress(huge[:1023]),
		"MaxDeliveries":     q.Configure(ctx, QueueSettings{MaxDeliveries: new(-2)}),
		"Concurrency":       work(WorkOptions{Concurrency: -1}),
		"Lease":             work(WorkOptions{Lease: 30_000}),
		"Backoff":           work(WorkOptions{Backoff: &Backoff{Min: time.Second}}),
		"Rate":              work(WorkOptions{Rate: Rate{Count: 1}}),
		"handler":           q.Work(ctx, nil, nil),
		"Consumer":          c.Consume(ctx, func(context.Context, *Delivery) {}, ConsumeOptions{Stream: "a"}),
		"no channel":        c.Subscribe(ctx, func(Message) {}, SubscribeOptions{}),
	} {
		if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
	equal(t, len(f.marks()), 0)
}

func TestCommands(t *testing.T) {
	t.Parallel()
	c, key := live(t, nil)
	for _, key := range []string{key, "{a}b", "{}a}", "a{b", "\xff"} {
		equal(t, do(t, c, "CLUSTER", "KEYSLOT", key), any(int64(slotOf(key))))
	}
	equal(t, do(t, c, "GET", key), nil)
	equal(t, do(t, c, "hset", key, "a", 1.5, []byte{0xff}, uint8(2)), any(int64(2)))
	equal(t, do(t, c, "HGETALL", key), any(map[string]any{"a": "1.5", "\xff": "2"}))
	equal(t, do(t, c, "EVAL", "return {1, KEYS[1]}", 1, key), any([]any{int64(1), key}))
	_, err := c.Append(t.Context(), key, "a", 1)
	equal(t, hasCode(err, "WRONGTYPE"), true)

	c.Close()
	_, err = c.Do(t.Context(), "GET", key)
	equal(t, err, ErrClosed)
}

func TestABlockingCommandHoldsNoOtherUp(t *testing.T) {
	t.Parallel()
	c, key := live(t, nil)
	popped := make(chan any, 1)
	go func() {
		reply, _ := c.Do(t.Context(), "BLPOP", key, 0)
		popped <- reply
	}()
	time.Sleep(50 * time.Millisecond)
	for range 2 {
		errs := make(chan error, window)
		for range window {
			go func() {
				_, err := c.Do(t.Context(), "INCR", companion(key, "count"))
				errs <- err
			}()
		}
		for range window {
			check(t, next(t, errs))
		}
	}
	do(t, c, "RPUSH", key, "a")
	equal(t, next(t, popped), any([]any{key, "a"}))
}

func TestLogins(t *testing.T) {
	t.Parallel()
	admin, name := live(t, nil)
	do(t, admin, "ACL", "SETUSER", name, "on", ">p@ss", "~*", "+@all", "-xack")
	target := "slotcast://" + name + ":p%40ss@" + strings.Join(admin.cluster.seeds, ",")
	_, err := Connect(t.Context(), target, &Options{Password: "wrong"})
	equal(t, hasCode(err, "WRONGPASS"), true)
	_, err = Connect(t.Context(), target+"/1", nil)
	equal(t, hasCode(err, "ERR"), true)

	c := connect(t, target, nil)
	equal(t, do(t, c, "ACL", "WHOAMI"), any(name))
	err = c.Subscribe(t.Context(), func(Message) {}, SubscribeOptions{Channels: []string{name}})
	equal(t, hasCode(err, "NOPERM"), true)
	q := NewQueue[int](c, name, nil)
	add(t, q, 1, nil)
	_, ended := work(t, q, nil, func(context.Context, Job[int]) error { return nil })
	equal(t, hasCode(next(t, ended), "NOPERM"), true)
}

func TestConsumingAPlainGroup(t *testing.T) {
	t.Parallel()
	c, key := live(t, nil)
	options := ConsumeOptions{Stream: key, Group: "g", Consumer: "c", ClaimMinIdle: time.Hour}
	seen := make(chan Delivery, 9)
	handler := func(ctx context.Context, d *Delivery) {
		if d.Deliveries == 1 {
			d.Nack(ctx, "a plain group keeps no reason")
		} else {
			d.Ack(ctx)
		}
		seen <- Delivery{Entry: d.Entry, Deliveries: d.Deliveries}
	}
	equal(t, hasCode(c.Consume(t.Context(), handler, options), "NOGROUP"), true)

	options.CreateFrom = "0"
	id, err := c.Append(t.Context(), key, "a", 1)
	check(t, err)
	_, ended := begin(t, func(ctx context.Context) error { return c.Consume(ctx, handler, options) })
	for deliveries := 1; deliveries <= 2; deliveries++ {
		equal(t, next(t, seen), Delivery{Entry: Entry{id, []string{"a", "1"}}, Deliveries: deliveries})
	}
	equal(t, as[[]any](do(t, c, "XPENDING", key, "g"))[0], any(int64(0)))
	c.Close()
	check(t, next(t, ended))
}

func TestAConsumerThatIsReadyMissesNothing(t *testing.T) {
	t.Parallel()
	c, key := live(t, nil)
	ready, seen := make(chan struct{}, 1), make(chan string, 9)
	handler := func(ctx context.Context, d *Delivery) {
		d.Ack(ctx)
		seen <- d.ID
	}
	options := ConsumeOptions{Stream: key, Group: "g", Consumer: "c", Ready: ready}
	equal(t, hasCode(c.Consume(t.Context(), handler, options), "NOGROUP"), true)
	equal(t, len(ready), 0)

	do(t, c, "XADD", key, "*", "age", "old")
	for _, options.CreateFrom = range []string{"$", "$", ""} {
		stop, ended := begin(t, func(ctx context.Context) error { return c.Consume(ctx, handler, options) })
		next(t, ready)
		id := do(t, c, "XADD", key, "*", "age", "new")
		equal(t, any(next(t, seen)), id)
		stop()
		check(t, next(t, ended))
	}
}

func TestConnectOutlastsAProxyWithoutARoute(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.unrouted.Store(3)
	f.connect(t)
	equal(t, f.unrouted.Load(), -1)
}

func TestPubSub(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	heard := make(chan string, 9)
	_, ended := begin(t, func(ctx context.Context) error {
		hear := func(m Message) { heard <- m.Channel + m.Pattern + string(m.Payload) }
		return c.Subscribe(ctx, hear, SubscribeOptions{
			Channels:     []string{name},
			Patterns:     []string{name + ".*"},
			Sharded:      []string{name},
			OnSubscribed: func(string) { heard <- "subscribed" },
		})
	})
	for range 3 {
		equal(t, next(t, heard), "subscribed")
	}
	c.Publish(t.Context(), name, "1")
	equal(t, next(t, heard), name+"1")
	c.Publish(t.Context(), name+".a", []byte("2"))
	equal(t, next(t, heard), name+".a"+name+".*2")
	c.SPublish(t.Context(), name, 3)
	equal(t, next(t, heard), name+"3")
	c.Close()
	check(t, next(t, ended))
}

func TestALazyClientFindsTheLeadersPastADeadAddress(t *testing.T) {
	t.Parallel()
	_, name := live(t, nil)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	check(t, listener.Close())
	first, _, _ := strings.Cut(os.Getenv("SLOTCAST_TEST_TARGET"), ",")
	c, err := ConnectLazily(listener.Addr().String()+","+first, nil)
	check(t, err)
	defer c.Close()
	for i := range 8 {
		equal(t, do(t, c, "INCR", fmt.Sprint(name, i)), any(int64(1)))
	}
	queue := NewQueue(c, name, &QueueOptions[int]{Partitions: 2})
	begin(t, func(ctx context.Context) error {
		return queue.Work(ctx, Returning(func(_ context.Context, job Job[int]) (int, error) { return -job.Data, nil }), nil)
	})
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var result int
	check(t, queue.Run(ctx, 7, &result, nil))
	equal(t, result, -7)
}
