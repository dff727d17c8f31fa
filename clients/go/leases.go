package slotcast

import (
	"context"
	"maps"
	"slices"
	"time"
)

const (
	idsPerCommand = 1000
	// Long leases are renewed this often too, because a shortened one applies at once.
	renewalIntervalMax = time.Second
)

func (c *consumer) renewLeases(ctx context.Context) {
	for last := time.Now(); ; {
		c.mu.Lock()
		lease := c.lease
		c.mu.Unlock()
		var due <-chan time.Time
		if lease > 0 {
			due = time.After(min(lease/3, renewalIntervalMax) - time.Since(last))
		}
		select {
		case <-due:
			last = time.Now()
			c.mu.Lock()
			held := slices.Collect(maps.Values(c.held))
			c.mu.Unlock()
			for some := range slices.Chunk(held, idsPerCommand) {
				c.renew(ctx, some)
			}
		case <-c.wakeRenew:
		case <-ctx.Done():
			return
		}
	}
}

// renew cancels a handler only when a node says that its entry is lost. The clock cannot tell, since an election
// extends leases.
func (c *consumer) renew(ctx context.Context, held []*Delivery) {
	ids, arrivals := make([]string, len(held)), make([]int, len(held))
	c.mu.Lock()
	for i, d := range held {
		ids[i], arrivals[i] = d.ID, d.arrivals
	}
	c.mu.Unlock()
	kept, err := c.claimOwned(ctx, ids)
	if err != nil && !isMissing(err) && !hasCode(err, "WRONGTYPE") {
		if hasCode(err, "NOPERM") {
			c.fail(err)
		}
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, d := range held {
		// An entry that has arrived again meanwhile has a new lease.
		if !kept[d.ID] && c.held[d.ID] == d && !d.settling && d.arrivals == arrivals[i] {
			delete(c.held, d.ID)
			d.cancel(ErrLeaseLost)
		}
	}
}

func (c *consumer) claimOwned(ctx context.Context, ids []string) (map[string]bool, error) {
	claim := []any{"XCLAIM", c.Stream, c.Group, c.Consumer, 0}
	cmd, err := newCommand(slices.Concat(claim, toArgs(ids), []any{"JUSTID", "OWNED"}))
	if err != nil {
		return nil, err
	}
	cmd.marked, cmd.repeatable = false, true // so it never waits behind other writes
	reply, err := c.client.run(ctx, cmd)
	kept := map[string]bool{}
	for _, id := range as[[]any](reply) {
		kept[as[string](id)] = true
	}
	return kept, err
}

// release ends the renewals of an entry. It needs c.mu.
func (c *consumer) release(d *Delivery) {
	if c.held[d.ID] == d {
		delete(c.held, d.ID)
		c.finished.add(d.ID, d.counted)
	}
}

// abandon passes the entries of handlers that outlast the shutdown on to other consumers.
func (c *consumer) abandon() {
	var ids []string
	c.mu.Lock()
	for id, d := range c.held {
		if !d.settling {
			c.release(d)
			d.cancel(ErrLeaseLost)
			ids = append(ids, id)
		}
	}
	managed := c.managed
	c.mu.Unlock()
	if managed {
		ctx, cancel := withDefaultTimeout(context.Background())
		defer cancel()
		c.nackAll(ctx, "FAIL", ids, "DELAY", 0, "REASON", "stopped")
	}
}

// giveBack returns the entries that the node read for this consumer but no handler got. If it fails, their leases end.
func (c *consumer) giveBack() {
	if c.token == nil {
		return
	}
	ctx, cancel := withDefaultTimeout(context.Background())
	defer cancel()
	// This write follows the node's last read in the log. A plain group refuses it, and its entries stay pending.
	if _, err := c.claimOwned(ctx, []string{"0-0"}); err != nil {
		return
	}
	strays := c.unwanted
	for from := "-"; ; {
		reply, _ := c.client.Do(ctx, "XPENDING", c.Stream, c.Group, from, "+", idsPerCommand, c.Consumer)
		rows := as[[]any](reply)
		c.mu.Lock()
		for _, row := range rows {
			if row := as[[]any](row); len(row) == 4 {
				id, deliveries := as[string](row[0]), int(as[int64](row[3]))
				if c.held[id] == nil && !c.finished.has(id, deliveries) {
					strays = append(strays, id)
				}
				from = "(" + id
			}
		}
		c.mu.Unlock()
		if len(rows) < idsPerCommand {
			break
		}
	}
	slices.Sort(strays)
	c.nackAll(ctx, "SILENT", slices.Compact(strays))
}

// nackAll ignores errors, because the end of the leases frees the entries too.
func (c *consumer) nackAll(ctx context.Context, mode string, ids []string, options ...any) {
	for some := range slices.Chunk(ids, idsPerCommand) {
		nack := []any{"XNACK", c.Stream, c.Group, mode, "IDS", len(some)}
		_, _ = c.client.write(ctx, slices.Concat(nack, toArgs(some), options, []any{"OWNER", c.Consumer})...)
	}
}

func toArgs(ids []string) []any {
	args := make([]any, len(ids))
	for i, id := range ids {
		args[i] = id
	}
	return args
}

// recent remembers the last deliveries that were finished: a resumed call may have read them just before their acks.
type recent struct {
	size       int
	young, old map[string]int
}

func (r *recent) add(id string, deliveries int) {
	if r.young == nil || len(r.young) >= r.size {
		r.young, r.old = map[string]int{}, r.young
	}
	r.young[id] = deliveries
}

func (r *recent) has(id string, deliveries int) bool {
	return r.young[id] == deliveries || r.old[id] == deliveries
}
