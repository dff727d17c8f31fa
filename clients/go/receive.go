package slotcast

import (
	"context"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"slotcast/internal/pb"
)

// How long a shutdown waits for the node to confirm that it reads no more.
const goodbyeTimeout = time.Second

// receive makes one call.
func (c *consumer) receive(n *node) error {
	var granting sync.WaitGroup
	defer granting.Wait()
	ctx, hangUp := context.WithCancel(n.ctx)
	defer hangUp()
	defer context.AfterFunc(c.reading, func() { time.AfterFunc(goodbyeTimeout, hangUp) })()
	call, err := n.open(ctx, "/slotcast.v1.GroupService/Consume")
	if err != nil {
		return err
	}
	call.send(c.firstFrame())
	c.mu.Lock()
	c.credit = 0
	c.mu.Unlock()
	granting.Go(func() { c.grant(ctx, call) })
	for {
		var frame pb.ConsumeResponse
		if err := call.receive(&frame); err != nil {
			return err
		}
		for _, batch := range frame.Entries {
			c.token = batch.ResumeToken
			for _, entry := range batch.Entries {
				c.admit(entry)
			}
		}
		if len(frame.Ended) > 0 {
			return failure(frame.Ended[0])
		}
		if frame.GoAway != nil {
			return linkError{n.address, frame.GoAway.Reason}
		}
	}
}

func (c *consumer) firstFrame() *pb.ConsumeRequest {
	open := &pb.ConsumeOpen{Group: []byte(c.Group), Consumer: []byte(c.Consumer)}
	if c.CreateFrom != "" {
		open.CreateFrom = &c.CreateFrom
	}
	if c.ClaimMinIdle > 0 {
		open.ClaimMinIdle = durationpb.New(c.ClaimMinIdle)
	}
	return &pb.ConsumeRequest{Open: open, Add: []*pb.ConsumeStream{{Key: []byte(c.Stream), ResumeToken: c.token}}}
}

// grant gives credit only for idle handlers, so no entry waits here while its lease runs.
func (c *consumer) grant(ctx context.Context, call stream) {
	for c.reading.Err() == nil {
		c.mu.Lock()
		more := c.Concurrency - c.running - c.credit
		c.credit += more
		c.mu.Unlock()
		if more > 0 {
			call.send(&pb.ConsumeRequest{Credit: &pb.ConsumeCredit{Entries: uint64(more)}})
		}
		select {
		case <-c.wakeGrant:
		case <-c.reading.Done():
		case <-ctx.Done():
			return
		}
	}
	_ = call.CloseSend() // the node answers with go_away
}

// admit starts a handler, unless the entry is one that a resumed call sends again.
func (c *consumer) admit(found *pb.ConsumedEntry) {
	id, deliveries := found.Entry.GetId(), int(found.GetDeliveriesBefore())+1
	c.mu.Lock()
	defer c.mu.Unlock()
	c.credit--
	if found.Lease != nil {
		c.managed = true
		if lease := found.Lease.AsDuration(); lease != c.lease {
			c.lease = lease
			c.wakeRenew.raise()
		}
	}
	switch held := c.held[id]; {
	case held != nil && (!held.settling || held.counted == deliveries):
		held.counted = deliveries
		held.arrivals++
	case c.managed && found.Redelivered && c.finished.has(id, deliveries):
	case c.reading.Err() != nil:
		c.unwanted = append(c.unwanted, id)
	default:
		c.start(found, deliveries)
		return
	}
	c.wakeGrant.raise()
}

// start needs c.mu.
func (c *consumer) start(found *pb.ConsumedEntry, deliveries int) {
	d := &Delivery{Deliveries: deliveries, Redelivered: found.Redelivered, consumer: c, counted: deliveries}
	d.Entry = entryOf(found.Entry.GetId(), found.Entry.GetFields())
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(c.reading))
	d.cancel = cancel
	c.held[d.ID] = d
	c.running++
	deleted := found.Entry.GetDeleted()
	go func() {
		defer c.finish(d)
		if deleted {
			_, _ = d.Ack(ctx) // nothing is left to handle, and it would stay pending
		} else {
			c.handler(c.client.withTrace(ctx, found.Entry.GetFields()), d)
		}
	}()
}

func (c *consumer) finish(d *Delivery) {
	d.cancel(nil)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.release(d)
	c.running--
	c.wakeGrant.raise()
	c.wakeDrain.raise()
}
