package slotcast

import (
	"cmp"
	"context"
	"sync"
	"time"
)

// ConsumeOptions are the options of [Client.Consume]. Stream, Group and Consumer are required.
type ConsumeOptions struct {
	// Stream is the name of the stream to read, and Group is the name of its consumer group.
	Stream, Group string
	// Consumer is the name of this consumer. It must differ from those of the group's other running consumers.
	Consumer string

	// Concurrency is how many entries the consumer holds and handles at a time. The default is 1.
	Concurrency int
	// CreateFrom creates the group if it does not exist, and lets it start after this entry ID. "0" means all entries,
	// and "$" only new ones. If CreateFrom is empty, the group must exist.
	CreateFrom string
	// ClaimMinIdle makes the consumer take over entries that have been pending for this long. It is for a plain group,
	// which is a group without settings. By default the consumer takes over none.
	ClaimMinIdle time.Duration
	// ShutdownTimeout is how long a stopping consumer waits for its handlers. By default there is no limit.
	ShutdownTimeout time.Duration
	// Ready gets one value once the group exists. With the CreateFrom "$", the group gets every entry that is appended
	// after that. If Consume returns earlier, the channel gets nothing.
	Ready chan<- struct{}
}

// Consume reads a stream as a consumer of a group, and calls the handler for each entry in a goroutine of its own. The
// entry's lease is renewed only until the handler returns, so the handler must call Ack, Nack or Reject before that.
//
// Consume blocks until the context ends or the client closes. It then waits for the running handlers, and returns nil.
// A handler's context is cancelled only if its entry is lost, with the cause [ErrLeaseLost]. Consume returns an error
// only if the error is permanent, such as a missing group.
func (c *Client) Consume(ctx context.Context, handler func(context.Context, *Delivery), options ConsumeOptions) error {
	if handler == nil {
		return invalid("the handler is nil")
	}
	return (&consumer{client: c, ConsumeOptions: options, handler: handler}).run(ctx)
}

// consumer lives from the start of Consume to its end. receive.go has its calls, and leases.go what it holds.
type consumer struct {
	ConsumeOptions
	client  *Client
	handler func(context.Context, *Delivery)

	reading     context.Context // ends when the shutdown begins
	stopReading context.CancelFunc
	token       []byte // where the next call resumes

	wakeGrant, wakeRenew, wakeDrain signal

	mu       sync.Mutex
	err      error // why it ends
	managed  bool
	lease    time.Duration
	credit   int // entries that the node may still send on the present call
	running  int // handlers
	held     map[string]*Delivery
	finished recent
	unwanted []string // entries that arrived during the shutdown
}

func (c *consumer) run(ctx context.Context) error {
	switch {
	case c.Stream == "" || c.Group == "" || c.Consumer == "":
		return invalid("Stream, Group and Consumer must not be empty")
	case c.Concurrency < 0:
		return invalid("Concurrency is negative")
	case c.ClaimMinIdle < 0:
		return invalid("ClaimMinIdle is negative")
	case c.ShutdownTimeout < 0:
		return invalid("ShutdownTimeout is negative")
	}
	if err := c.client.addConsumer(); err != nil {
		return err
	}
	defer c.client.consumers.Done()
	c.Concurrency = cmp.Or(c.Concurrency, 1)
	c.held, c.finished = map[string]*Delivery{}, recent{size: max(c.Concurrency, 1024)}
	c.wakeGrant, c.wakeRenew, c.wakeDrain = newSignal(), newSignal(), newSignal()
	c.reading, c.stopReading = untilEither(ctx, c.client.closing)
	defer c.stopReading()

	var background sync.WaitGroup
	renewing, stopRenewing := context.WithCancel(context.Background())
	background.Go(func() { c.renewLeases(renewing) })
	background.Go(func() {
		c.fail(c.read())
		c.giveBack()
	})
	<-c.reading.Done()
	c.drain()
	stopRenewing()
	background.Wait()

	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// read returns nil once the shutdown begins, or a permanent error.
func (c *consumer) read() error {
	if c.Ready != nil {
		if err := c.awaitGroup(); c.reading.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
		go c.tellReady()
	}
	return c.client.cluster.follow(c.reading, slotOf(c.Stream), c.receive)
}

// tellReady has a goroutine of its own, so that a program which has stopped waiting does not hold up the consumer.
func (c *consumer) tellReady() {
	select {
	case c.Ready <- struct{}{}:
	case <-c.reading.Done():
	}
}

// awaitGroup sends a command, because a Consume call does not confirm that its group exists.
func (c *consumer) awaitGroup() error {
	// No pending entry follows this ID, so a read from it only checks the group.
	const lastID = "18446744073709551615-18446744073709551613"
	args := []any{"XREADGROUP", "GROUP", c.Group, c.Consumer, "STREAMS", c.Stream, lastID}
	if c.CreateFrom != "" {
		args = []any{"XGROUP", "CREATE", c.Stream, c.Group, c.CreateFrom, "MKSTREAM"}
	}
	for failures := 0; ; failures++ {
		_, err := c.client.write(c.reading, args...)
		if err == nil || hasCode(err, "BUSYGROUP") {
			return nil
		}
		if isPermanent(err) || !sleep(c.reading, backoff(failures)) {
			return err
		}
	}
}

// fail begins the shutdown.
func (c *consumer) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.err = cmp.Or(c.err, err)
	c.stopReading()
}

// drain waits for the handlers. After the timeout it waits only for the acks and nacks that are under way.
func (c *consumer) drain() {
	var timeout <-chan time.Time
	if c.ShutdownTimeout > 0 {
		timeout = time.After(c.ShutdownTimeout)
	}
	for abandoned := false; !c.isDrained(abandoned); {
		select {
		case <-c.wakeDrain:
		case <-timeout:
			c.abandon()
			abandoned = true
		}
	}
}

func (c *consumer) isDrained(abandoned bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !abandoned {
		return c.running == 0
	}
	for _, d := range c.held {
		if d.settling {
			return false
		}
	}
	return true
}

// signal wakes one goroutine, even if that is not waiting yet.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}
