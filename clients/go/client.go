// Package slotcast is the client of Slotcast, a message broker with the streams of Redis.
//
// [Connect] returns a [Client], which runs commands, consumes streams and subscribes to channels. A [Queue] holds
// jobs for workers. All of them follow the leaders of the cluster, and may be used by any number of goroutines.
package slotcast

//go:generate ./generate.sh

import (
	"context"
	"crypto/tls"
	"log/slog"
	"sync"
	"time"
)

// defaultTimeout limits an operation whose context has no deadline.
const defaultTimeout = 10 * time.Second

// Options are those of [Connect]. Each takes precedence over its part of a URL.
type Options struct {
	TLS        *tls.Config // nil means no TLS, or the system's authorities with slotcasts://
	User       string      // "default" if there is only a password
	Password   string
	Database   int         // 0 to 15, in a cluster without slots
	Propagator Propagator  // carries trace contexts from producers to handlers
	Middleware *Middleware // wraps the adding and handling of jobs; see [Chain]
}

// Client is the connection to a cluster.
type Client struct {
	cluster    *cluster
	producers  *producers
	directory  *directory
	propagator Propagator
	middleware Middleware
	appenders  *appenders
	backlog    backlog
	writes     *writes
	pendings   sync.Pool     // is not global, since a channel from one bubble of testing/synctest is fatal in another
	waits      chan struct{} // has an element for each call of JobService.Wait
	cancelHint sync.Once

	mu        sync.Mutex // orders the start of a consumer and Close
	closing   context.Context
	stop      context.CancelFunc
	consumers sync.WaitGroup
	serving   context.Context // ends with ErrClosed after the consumers, and with it all calls but adds and appends
	refuse    context.CancelCauseFunc
	closed    sync.Once
}

// Connect waits until a node answers. The target is a list of gRPC addresses such as "a:7101,b:7101", or a URL such as
// "slotcast://user:password@a,b:7102/0", with slotcasts:// for TLS. An empty one means 127.0.0.1:7101. The options may
// be nil. The context limits only the wait.
func Connect(ctx context.Context, target string, options *Options) (*Client, error) {
	c, err := ConnectLazily(target, options)
	if err != nil {
		return nil, err
	}
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	if err := c.cluster.discover(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// ConnectLazily is like [Connect], but returns at once, even while the cluster is down. Each call connects if it must.
func ConnectLazily(target string, options *Options) (*Client, error) {
	seeds, settings, err := parseTarget(target, orZero(options))
	if err != nil {
		return nil, err
	}
	c := &Client{cluster: newCluster(seeds, settings), producers: newProducers(), propagator: settings.Propagator}
	c.directory, c.appenders, c.waits = newDirectory(), newAppenders(), make(chan struct{}, waitsMax)
	c.middleware, c.writes = orZero(orZero(options).Middleware), newWrites()
	c.middleware = Middleware{withServer(c.middleware.Add, seeds[0]), withServer(c.middleware.Handle, seeds[0])}
	c.serving, c.refuse = context.WithCancelCause(context.Background())
	c.closing, c.stop = context.WithCancel(context.Background())
	return c, nil
}

// Close shuts the workers and consumers down and waits for them, so a handler must not call it. From then on, calls
// fail with [ErrClosed], and so do the commands and waits that are under way. Adds and appends that have begun get up to
// 10 seconds to finish. Close logs how many of them were not confirmed, and disconnects.
func (c *Client) Close() error {
	c.closed.Do(func() {
		c.mu.Lock()
		c.stop()
		c.mu.Unlock()
		c.consumers.Wait()
		c.writes.isClosed.Store(true)
		c.refuse(ErrClosed)
		select {
		case <-c.writes.flush():
		case <-time.After(defaultTimeout):
		}
		if count := c.writes.unconfirmed(); count > 0 {
			slog.Warn("slotcast: Close has given up adds or appends that no node has confirmed", "count", count)
		}
		c.cluster.close(ErrClosed)
	})
	return nil
}

// Flush waits until each add and append that began before it is stored or has failed. Each of those reports its own
// failure, so the only error of Flush is that of the context.
func (c *Client) Flush(ctx context.Context) error {
	select {
	case <-c.writes.flush():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Redirects counts how often a node has named another one as the leader.
func (c *Client) Redirects() int64 { return c.cluster.redirects.Load() }

// untilEither returns a child of ctx that the other context ends too.
func untilEither(ctx, other context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	detach := context.AfterFunc(other, cancel)
	return ctx, func() { detach(); cancel() }
}

// addConsumer makes Close wait for a call of c.consumers.Done.
func (c *Client) addConsumer() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing.Err() != nil {
		return ErrClosed
	}
	c.consumers.Add(1)
	return nil
}

func withDefaultTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, defaultTimeout)
}

func orZero[T any](options *T) (value T) {
	if options != nil {
		value = *options
	}
	return value
}
