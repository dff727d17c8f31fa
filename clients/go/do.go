package slotcast

import (
	"context"
	"errors"
	"fmt"
	"time"

	"slotcast/internal/pb"
)

// A shard may forget a producer after 10 minutes, and would then apply its write again.
const doubtTimeMax = 9 * time.Minute

// Do sends any Redis command to the leader of its key, and returns the reply. It repeats the command until it has an
// answer or the context ends, but a write to a key still takes effect only once. If the context has no deadline, Do
// gives up after 10 seconds.
//
// The arguments may be strings, []byte and numbers. The reply is nil, a string, an int64, a []any or a map[string]any.
// An error that is one item of a larger reply is a [*ReplyError].
func (c *Client) Do(ctx context.Context, args ...any) (any, error) {
	cmd, err := newCommand(args)
	if err != nil {
		return nil, err
	}
	return c.run(ctx, cmd)
}

// write is Do for a command with a small reply.
func (c *Client) write(ctx context.Context, args ...any) (any, error) {
	cmd, err := newCommand(args)
	if err != nil {
		return nil, err
	}
	cmd.small = true
	return c.run(ctx, cmd)
}

func (c *Client) run(ctx context.Context, cmd command) (reply any, err error) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	var mark *pb.Producer
	if cmd.marked {
		var p *producer
		if cmd.blocks {
			p = c.producers.borrow()
			defer c.producers.giveBack(p)
		} else {
			p = c.producers.shared(sharing{c.cluster.shardOf(cmd.slot), cmd.small})
		}
		if mark, err = p.begin(ctx); err != nil {
			return nil, fmt.Errorf("slotcast: %w behind earlier writes", err)
		}
		defer p.end(mark)
	}
	err = c.repeat(ctx, cmd, func(n *node, doubtSince time.Time) (inDoubt bool, err error) {
		reply, inDoubt, err = n.execute(ctx, c.lifeOf(ctx), cmd, mark, doubtSince)
		return inDoubt, err
	})
	return reply, err
}

type forAddsKey struct{}

// forAdds marks the commands that an add needs, which go on while Close waits for the adds.
func forAdds(ctx context.Context) context.Context { return context.WithValue(ctx, forAddsKey{}, true) }

// lifeOf returns the context with which Close ends a command.
func (c *Client) lifeOf(ctx context.Context) context.Context {
	if ctx.Value(forAddsKey{}) != nil {
		return c.cluster.ctx
	}
	return c.serving
}

// repeat makes attempts at the leader of a command's slot, for as long as that is safe and may help.
func (c *Client) repeat(
	ctx context.Context, cmd command, try func(n *node, doubtSince time.Time) (inDoubt bool, err error),
) error {
	r, life := retries{cluster: c.cluster, slot: cmd.slot, marked: cmd.marked}, c.lifeOf(ctx)
	for {
		if life.Err() != nil {
			return r.giveUp(ErrClosed)
		}
		n, err := r.begin(time.Now())
		if err != nil {
			return err
		}
		inDoubt, err := try(n, r.doubtSince)
		if err == nil || isOutcome(err) {
			return err
		}
		wait, err := r.failed(ctx, n, inDoubt && !cmd.repeatable, err)
		if err != nil {
			return err
		}
		select {
		case <-time.After(wait):
		case <-life.Done():
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return r.giveUp(ctx.Err())
		}
	}
}

// retries is what the failed attempts of one operation have shown.
type retries struct {
	route
	marked     bool
	beganAt    time.Time // of the latest attempt
	doubtSince time.Time // when the first attempt that may have written began, since its failure may show much later
	last       error
}

// begin returns the node for the next attempt, or the error of the operation.
func (r *retries) begin(now time.Time) (*node, error) {
	if r.isUnsafe() {
		return nil, r.giveUp(r.last)
	}
	n, err := r.node()
	if r.beganAt = now; err != nil {
		return nil, r.giveUp(err)
	}
	return n, nil
}

// failed takes the error of an attempt. It returns the time until the next one, or the error of the operation.
func (r *retries) failed(ctx context.Context, n *node, inDoubt bool, err error) (wait time.Duration, _ error) {
	if inDoubt && !r.isInDoubt() {
		r.doubtSince = r.beganAt
	}
	err = r.cluster.explain(err)
	wait, again := r.learn(n, err)
	if errors.Is(err, ctx.Err()) || errors.Is(err, ErrClosed) {
		return 0, r.giveUp(err)
	}
	// A redirect must not hide why the leader that it names has failed.
	if _, moved := err.(redirect); !moved || r.last == nil {
		r.last = err
	}
	if !again || r.isUnsafe() || hasReason(err, "REPLY_FORGOTTEN") {
		return 0, r.giveUp(err)
	}
	return wait, nil
}

func (r *retries) isInDoubt() bool { return !r.doubtSince.IsZero() }

// isUnsafe tells whether another attempt could write a second time.
func (r *retries) isUnsafe() bool {
	return r.isInDoubt() && (!r.marked || mayBeForgotten(r.doubtSince))
}

// mayBeForgotten tells whether a shard may no longer know a write that was sent at a time, which is zero for none. It
// asks the wall clock too, since the monotonic one stands still while a machine is suspended.
func mayBeForgotten(sentAt time.Time) bool {
	return !sentAt.IsZero() && max(time.Since(sentAt), time.Since(sentAt.Round(0))) > doubtTimeMax
}

func (r *retries) giveUp(err error) error {
	if err = after(err, r.last); r.isInDoubt() {
		return fmt.Errorf("%w: %w", ErrInDoubt, err)
	}
	return err
}

// after adds the error of the last attempt, which may be nil, to the one that has ended an operation.
func after(err, last error) error {
	if last == nil || last == err {
		return err
	}
	return fmt.Errorf("%w, after %w", err, last)
}

// isOutcome tells whether an error is the result of the command itself, and so of its earlier attempts too. A user is
// refused before the shard looks for those.
func isOutcome(err error) bool {
	reply, ok := err.(*ReplyError)
	return ok && !reply.passes() && !reply.refusesLogin() && !reply.is("NOPERM") && !leavesDoubt(err)
}

func leavesDoubt(err error) bool {
	reply, ok := err.(*ReplyError)
	return ok && (reply.is("INDOUBT") || reply.Reason == "INTERNAL")
}
