package slotcast

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"slotcast/internal/pb"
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
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	if !cmd.marked {
		return c.repeat(ctx, cmd, nil)
	}
	var p *producer
	if cmd.blocks {
		p = c.producers.borrow()
		defer c.producers.giveBack(p)
	} else {
		p = c.producers.shared(lane{c.cluster.shardOf(cmd.slot), cmd.small})
	}
	mark, err := p.begin(ctx)
	if err != nil {
		return nil, fmt.Errorf("slotcast: %w behind earlier writes", err)
	}
	defer p.end(mark)
	return c.repeat(ctx, cmd, mark)
}

func (c *Client) repeat(ctx context.Context, cmd command, mark *pb.Producer) (any, error) {
	r := route{cluster: c.cluster, slot: cmd.slot}
	var doubtSince time.Time // of the first attempt that may have written
	var last error
	giveUp := func(err error) (any, error) {
		if last != nil && last != err {
			err = fmt.Errorf("%w, after %w", err, last)
		}
		if !doubtSince.IsZero() {
			err = fmt.Errorf("%w: %w", ErrInDoubt, err)
		}
		return nil, err
	}
	for {
		n, err := r.node()
		if err != nil {
			return giveUp(err)
		}
		reply, unanswered, err := n.execute(ctx, cmd, mark)
		if err == nil {
			return decode(reply), nil
		}
		if isOutcome(err) {
			return nil, err
		}
		if !cmd.repeatable && doubtSince.IsZero() && (unanswered || leavesDoubt(err)) {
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
		isUnsafe := !doubtSince.IsZero() && (mark == nil || time.Since(doubtSince) > doubtTimeMax)
		if !again || isUnsafe || strings.Contains(err.Error(), "no longer remembered") {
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
	return ok && (reply.is("INDOUBT") || strings.HasPrefix(reply.Text, "ERR internal error"))
}
