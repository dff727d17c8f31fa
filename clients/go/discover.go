package slotcast

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"slotcast/internal/pb"
)

// discover asks all seeds until one sends the slot map, or all refuse.
func (c *cluster) discover(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var asking sync.WaitGroup
	var found sync.Once
	errs := make([]error, len(c.seeds))
	for i, seed := range c.seeds {
		asking.Go(func() {
			var topology *pb.Topology
			if topology, errs[i] = c.ask(ctx, seed); errs[i] == nil {
				found.Do(func() { c.start(seed, topology) })
				cancel()
			} else if isPermanent(errs[i]) {
				time.AfterFunc(probeTimeout, cancel) // another node may be ahead of this one, and accept the login
			}
		})
	}
	asking.Wait()
	if slices.Contains(errs, nil) {
		return nil
	}
	reasons := make([]string, len(errs))
	for i, err := range errs {
		if isPermanent(err) {
			return fmt.Errorf("slotcast: %s refuses: %w", c.seeds[i], err)
		}
		reasons[i] = err.Error()
	}
	return fmt.Errorf("slotcast: no cluster answers: %s (%w)", strings.Join(reasons, "; "), ctx.Err())
}

func (c *cluster) ask(ctx context.Context, address string) (*pb.Topology, error) {
	var last error = linkError{address, "the node does not answer"}
	for failures := 0; ; failures++ {
		n, err := c.node(address)
		if err != nil {
			return nil, err
		}
		topology, err := n.topology(ctx)
		if err == nil {
			return topology, nil
		}
		if deadline, _ := ctx.Deadline(); ctx.Err() == nil && time.Now().Before(deadline) {
			last = callError(address, err)
		}
		n.giveUp(last)
		if isPermanent(last) || !sleep(ctx, backoff(failures)) {
			return nil, last
		}
	}
}

// start takes the first slot map. Redirects keep it up to date.
func (c *cluster) start(seed string, topology *pb.Topology) {
	addresses := map[string]string{}
	for _, member := range topology.GetNodes() {
		addresses[member.NodeId] = addressOf(member.Grpc)
	}
	c.mu.Lock()
	c.guides = []guide{{address: seed}}
	for _, shard := range topology.GetShards() {
		c.leaders[shard.ShardId] = addresses[shard.LeaderNodeId]
		for _, slots := range shard.Ranges {
			c.assign(slots, shard.ShardId)
		}
	}
	c.mu.Unlock()
	c.learnMembers(topology)
	c.version.learnFromMap(topology.GetClusterVersion())
}
