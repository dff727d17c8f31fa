package slotcast

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"
	"sync"
	"sync/atomic"

	"slotcast/internal/server"
)

var (
	errNoNext    = errors.New("slotcast: a middleware has returned nil without calling next")
	errNextAgain = errors.New("slotcast: a middleware has called next twice, or after its return")
)

// Middleware wraps the adding of jobs, their handling, or both. Use [Chain] for more than one.
//
// Each function calls next once, and returns its error or another one. A second call does nothing and returns an error.
// Returning nil without a call fails the add or the attempt, and so does a panic, as a [*PanicError].
type Middleware struct {
	// Add runs for each valid job of Add, AddOne, AddAsync, AddMany, AddInTransaction and Run. Its next returns once the
	// job is stored or has failed, and returning nil does not hide that failure.
	//
	// For AddAsync and AddMany it runs in a goroutine of its own. The caller waits until next is called, so the jobs
	// keep their order.
	//
	// It also runs for each child whenever a handler calls [Children]. That next returns before the child is stored.
	Add func(ctx context.Context, job *Adding, next func(context.Context) error) error
	// Handle runs around each attempt, in the goroutine of the handler, which gets the context that is given to next.
	// Its error counts as the handler's. If the attempt was cancelled and the handler returns nil, next returns the cause.
	// If the job is parked, next returns [ErrParked], and the error of the middleware does not count.
	Handle func(ctx context.Context, job *Handling, next func(context.Context) error) error
}

// Adding is a job on its way into a queue. Only a change of Fields has an effect.
type Adding struct {
	Queue   string
	Data    any // the T of the queue
	Options AddOptions
	// Fields takes at most 64 further fields of the entry, as UTF-8. A recurring job stores none.
	Fields map[string]string

	// These are set once next has succeeded.
	EntryID   string
	Duplicate bool
	Replaced  bool
}

// Handling is one attempt of a job. Changing it has no effect on the handler.
type Handling struct {
	Queue, Group string
	Data         any    // the T of the queue. If the data is unreadable, it is nil and next returns why.
	ID           string // the one from Add, or else EntryID
	EntryID      string
	Delivery     int               // 1 at first
	Fields       map[string]string // the further fields of the entry

	// Result is set once next has succeeded, if the handler was made by [Returning].
	Result any

	Tenant string // the one from Add, if any
}

// Chain joins middleware into one, with the first as the outermost. It skips nil.
func Chain(list ...*Middleware) *Middleware {
	joined := &Middleware{}
	for _, each := range list {
		if each != nil {
			joined.Add, joined.Handle = nest(joined.Add, each.Add), nest(joined.Handle, each.Handle)
		}
	}
	return joined
}

type wrapper[J any] = func(context.Context, *J, func(context.Context) error) error

func nest[J any](outer, inner wrapper[J]) wrapper[J] {
	if outer == nil {
		return inner
	}
	if inner == nil {
		return outer
	}
	return func(ctx context.Context, job *J, next func(context.Context) error) error {
		return around(ctx, outer, job, func(ctx context.Context) error { return around(ctx, inner, job, next) })
	}
}

// throughAdd runs the work within the middleware for adds, if there is any, which cannot hide its failure.
func (c *Client) throughAdd(ctx context.Context, job *Adding, work func(context.Context) error) error {
	if c.middleware.Add == nil {
		return work(ctx)
	}
	stored := errNoNext
	err := around(ctx, c.middleware.Add, job, func(ctx context.Context) error {
		stored = errExited // the work may panic
		stored = work(ctx)
		return stored
	})
	return cmp.Or(err, stored)
}

// withServer tells middleware the client's first address, for its spans.
func withServer[J any](wrap wrapper[J], address string) wrapper[J] {
	if wrap == nil {
		return nil
	}
	host, port, _ := net.SplitHostPort(address)
	number, _ := strconv.Atoi(port)
	var first any = server.Address{Host: host, Port: number}
	return func(ctx context.Context, job *J, next func(context.Context) error) error {
		return wrap(context.WithValue(ctx, server.Key{}, first), job, next)
	}
}

// around runs the work at most once within a wrapper. The work never outlasts it, even if the wrapper has left it to
// another goroutine.
func around[J any](ctx context.Context, wrap wrapper[J], job *J, work func(context.Context) error) error {
	var once sync.Once
	var hasEnded atomic.Bool
	workErr := errNoNext
	next := func(ctx context.Context) error {
		err := errNextAgain
		once.Do(func() {
			workErr = errExited
			err = catch(func() error { return work(ctx) })
			workErr = err
			hasEnded.Store(true)
		})
		return err
	}
	err := catch(func() error { return wrap(ctx, job, next) })
	if hasEnded.Load() {
		return err
	}
	once.Do(func() {})
	return cmp.Or(err, workErr)
}
