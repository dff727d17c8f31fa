package slotcast

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// A shard may forget a producer after 10 minutes, and would then apply its write again.
const doubtTimeMax = 9 * time.Minute

// Do runs a command at the leader of its key. It repeats the command until it has an answer or the context ends, and
// a write to a key is still applied only once.
//
// Arguments are strings, []byte and numbers. The reply is nil, a string, an int64, a []any or a map[string]any, with a
// *ReplyError for an error within it.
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

func (c *Client) run(ctx context.Context, cmd command) (any, error) {
	r := &request{command: cmd}
	c.runAll(ctx, r)
	return r.reply, r.err
}

// runAll runs commands of one kind on one key, in their order. They must fit into a frame and a producer's window.
func (c *Client) runAll(ctx context.Context, requests ...*request) {
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	cmd, open, err := requests[0].command, slices.Clone(requests), ctx.Err()
	if cmd.marked && err == nil {
		var p *producer
		// Batches that share a window could each wait for the room that the other has taken.
		if cmd.blocks || len(requests) > 1 {
			p = c.producers.borrow()
			defer c.producers.giveBack(p)
		} else {
			p = c.producers.shared(lane{c.cluster.shardOf(cmd.slot), cmd.small})
		}
		for _, r := range requests {
			if r.mark, err = p.begin(ctx); err != nil {
				err = fmt.Errorf("slotcast: %w behind earlier writes", err)
				break
			}
			defer p.end(r.mark)
		}
	}
	if err == nil {
		err = c.repeat(ctx, cmd, func(n *node) (bool, error) {
			unanswered := n.execute(ctx, open...)
			open = slices.DeleteFunc(open, func(r *request) bool { return r.err == nil || isOutcome(r.err) })
			if len(open) == 0 {
				return false, nil
			}
			return unanswered || slices.ContainsFunc(open, func(r *request) bool { return leavesDoubt(r.err) }), open[0].err
		})
	}
	for _, r := range open {
		r.err = err
	}
}

// repeat makes attempts at the leader of a command's slot, for as long as that is safe and may help.
func (c *Client) repeat(ctx context.Context, cmd command, try func(*node) (inDoubt bool, err error)) error {
	r := route{cluster: c.cluster, slot: cmd.slot}
	var doubtSince time.Time // of the first attempt that may have written
	var last error
	giveUp := func(err error) error {
		if last != nil && last != err {
			err = fmt.Errorf("%w, after %w", err, last)
		}
		if !doubtSince.IsZero() {
			err = fmt.Errorf("%w: %w", ErrInDoubt, err)
		}
		return err
	}
	for {
		n, err := r.node()
		if err != nil {
			return giveUp(err)
		}
		inDoubt, err := try(n)
		if err == nil || isOutcome(err) {
			return err
		}
		if !cmd.repeatable && doubtSince.IsZero() && inDoubt {
			doubtSince = time.Now()
		}
		err = c.cluster.explain(err)
		wait, again := r.learn(n, err)
		if errors.Is(err, ctx.Err()) || errors.Is(err, ErrClosed) {
			return giveUp(err)
		}
		// A redirect must not hide why the leader that it names has failed.
		if _, moved := err.(redirect); !moved || last == nil {
			last = err
		}
		isUnsafe := !doubtSince.IsZero() && (!cmd.marked || time.Since(doubtSince) > doubtTimeMax)
		if !again || isUnsafe || hasReason(err, "REPLY_FORGOTTEN") {
			return giveUp(err)
		}
		if !sleep(ctx, wait) {
			return giveUp(ctx.Err())
		}
	}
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
