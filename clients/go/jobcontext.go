// The context of a job, which costs next to nothing until somebody waits for it, derives from it or cancels it.

package slotcast

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// jobContext behaves like the result of context.WithCancelCause, and makes that on demand.
type jobContext struct {
	root *jobRoot
	made atomic.Pointer[cancellable]
}

type cancellable struct {
	context.Context
	cancel context.CancelCauseFunc
}

// jobRoot is what the contexts of a worker's jobs share.
type jobRoot struct {
	values context.Context // never ends
	ended  *cancellable    // stands in for each context that has ended unused
}

func newJobRoot(parent context.Context) *jobRoot {
	root := &jobRoot{values: context.WithoutCancel(parent)}
	root.ended = root.derive()
	root.ended.cancel(nil)
	return root
}

func (r *jobRoot) derive() *cancellable {
	ctx, cancel := context.WithCancelCause(r.values)
	return &cancellable{ctx, cancel}
}

func (c *jobContext) real() *cancellable {
	if c.made.Load() == nil {
		c.made.CompareAndSwap(nil, c.root.derive())
	}
	return c.made.Load()
}

func (c *jobContext) cancel(cause error) {
	if cause != nil || !c.made.CompareAndSwap(nil, c.root.ended) {
		c.real().cancel(cause)
	}
}

func (c *jobContext) Err() error {
	if made := c.made.Load(); made != nil {
		return made.Err()
	}
	return nil
}

func (c *jobContext) Done() <-chan struct{}       { return c.real().Done() }
func (c *jobContext) Value(key any) any           { return c.real().Value(key) }
func (c *jobContext) Deadline() (time.Time, bool) { return time.Time{}, false }
func (c *jobContext) String() string              { return fmt.Sprint(c.real().Context) }
