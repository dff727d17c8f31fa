package slotcast

import (
	"context"
	"strings"
	"unicode/utf8"
)

const reasonBytesMax = 256

// Delivery is an entry that a consumer holds. Its methods return false if the consumer no longer had the entry.
type Delivery struct {
	Entry
	Deliveries  int  // 1 at first. Only managed groups and ClaimMinIdle count them.
	Redelivered bool // this consumer or another may have had it before

	consumer *consumer
	cancel   context.CancelCauseFunc
	// These need the consumer's lock.
	counted  int // the deliveries by now, as the entry can arrive again while its handler runs
	arrivals int
	settling bool
}

// Ack finishes the entry. It counts even after the lease was lost.
func (d *Delivery) Ack(ctx context.Context) (bool, error) {
	d.beginSettling()
	return d.settle(ctx, "XACK", d.consumer.Stream, d.consumer.Group, d.ID)
}

// Nack reports a failure. A managed group delivers the entry again after its backoff, or makes it a dead letter with
// the first 256 bytes of the reason.
func (d *Delivery) Nack(ctx context.Context, reason string) (bool, error) {
	return d.nack(ctx, "FAIL", reason)
}

// Reject makes the entry a dead letter of its managed group at once.
func (d *Delivery) Reject(ctx context.Context, reason string) (bool, error) {
	return d.nack(ctx, "FATAL", reason)
}

func (d *Delivery) nack(ctx context.Context, mode, reason string) (bool, error) {
	c := d.consumer
	held, managed := d.beginSettling()
	if !held {
		return false, nil // the node knows only the consumer's name, and would fail a later delivery to it
	}
	args := []any{"XNACK", c.Stream, c.Group, mode, "IDS", 1, d.ID}
	if managed {
		args = append(args, "OWNER", c.Consumer)
		if reason != "" {
			args = append(args, "REASON", shorten(reason))
		}
	}
	return d.settle(ctx, args...)
}

func (d *Delivery) beginSettling() (held, managed bool) {
	c := d.consumer
	c.mu.Lock()
	defer c.mu.Unlock()
	d.settling = true
	return c.held[d.ID] == d, c.managed
}

func (d *Delivery) settle(ctx context.Context, args ...any) (bool, error) {
	c := d.consumer
	count, err := c.client.write(ctx, args...)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.release(d)
	}
	d.settling = false
	c.wakeDrain.raise()
	return as[int64](count) > 0, err
}

// shorten returns valid UTF-8 that the node need not cut.
func shorten(reason string) string {
	var short strings.Builder
	for _, r := range reason {
		if short.Len()+utf8.RuneLen(r) > reasonBytesMax {
			break
		}
		short.WriteRune(r)
	}
	return short.String()
}
