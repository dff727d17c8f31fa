package slotcast

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"slotcast/internal/pb"
)

const (
	// A node that failed is asked for directions only if no other is left.
	shunTime = 5 * time.Second
	// It gets no turn for longer, since each try of one that hangs costs seconds.
	noTurnTime = 30 * time.Second
	// A slot map outranks older ones only for a while, since a cluster that is set up anew counts from the start.
	epochTime = 3 * time.Second
	// XADDMANY needs this cluster version.
	batchesVersion = 15
	// From this one on, a queue keeps the IDs of its jobs in a table.
	tableVersion = 16
)

// cluster knows the nodes, and who leads which slot.
type cluster struct {
	ctx       context.Context
	close     context.CancelCauseFunc
	seeds     []string
	dial      []grpc.DialOption
	redirects atomic.Int64
	version   clusterVersion
	reached   sync.Map // the addresses that have answered
	warnAt    sync.Map // for each of the others, when its failure is logged next

	mu      sync.Mutex
	nodes   map[string]*node
	guides  []guide // the first that is not shunned gets what has no known leader
	shards  [slotCount]uint32
	leaders map[uint32]string // addresses by shard
	turn    uint32
	epoch   uint64
	epochAt time.Time
}

// clusterVersion is the highest that a node has told. Sessions of release 0.4 and older tell 0.
type clusterVersion struct {
	plusOne atomic.Int64
	hasMap  atomic.Bool
}

// learnFromMap takes 0 from the nodes of release 0.5 and older, which only shows that there is no table.
func (v *clusterVersion) learnFromMap(told uint32) {
	if told > 0 {
		v.learn(told)
	}
	v.hasMap.Store(true)
}

// decidesTable tells whether it is known if the cluster has tables of IDs.
func (v *clusterVersion) decidesTable() bool { return v.hasMap.Load() || v.isKnown() }

func (v *clusterVersion) learn(told uint32) {
	for known := v.plusOne.Load(); known <= int64(told); known = v.plusOne.Load() {
		v.plusOne.CompareAndSwap(known, int64(told)+1)
	}
}

func (v *clusterVersion) isKnown() bool { return v.plusOne.Load() > 0 }

func (v *clusterVersion) isAtLeast(version int64) bool { return v.plusOne.Load() > version }

type guide struct {
	address  string
	failedAt time.Time
}

func newCluster(seeds []string, options Options) *cluster {
	c := &cluster{seeds: seeds, dial: dialOptions(options), nodes: map[string]*node{}, leaders: map[uint32]string{}}
	c.turn = rand.Uint32()
	c.learnMembers(nil)
	c.ctx, c.close = context.WithCancelCause(context.Background())
	return c
}

func (c *cluster) learnMembers(topology *pb.Topology) {
	addresses := slices.Clone(c.seeds)
	for _, member := range topology.GetNodes() {
		if member.Grpc != nil {
			addresses = append(addresses, addressOf(member.Grpc))
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.guides = slices.DeleteFunc(c.guides, func(g guide) bool { return !slices.Contains(addresses, g.address) })
	for _, address := range addresses {
		c.addGuide(address)
	}
}

// learnLeader takes a redirect, and tells whether it leads anywhere.
func (c *cluster) learnLeader(moved *pb.SlotMoved, teller string) bool {
	c.redirects.Add(1)
	leader := addressOf(moved.GetLeader())
	if leader == "" {
		c.avoid(teller, false)
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if moved.ConfigEpoch < c.epoch && time.Since(c.epochAt) < epochTime {
		return false
	}
	c.epoch, c.epochAt = moved.ConfigEpoch, time.Now()
	c.shards[moved.Slot%slotCount], c.leaders[moved.ShardId] = moved.ShardId, leader
	c.assign(moved.Range, moved.ShardId)
	c.addGuide(leader)
	return true
}

// avoid sends the next attempts to another node, which will name the leader.
func (c *cluster) avoid(address string, failed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for shard, leader := range c.leaders {
		if leader == address {
			delete(c.leaders, shard)
		}
	}
	if i := c.findGuide(address); i >= 0 {
		last := c.guides[i]
		if failed {
			last.failedAt = time.Now()
		}
		c.guides = append(slices.Delete(c.guides, i, i+1), last)
	}
}

// size counts the addresses that attempts go round.
func (c *cluster) size() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.guides)
}

func (c *cluster) shardOf(slot int) uint32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.shards[slot]
}

// leaderOf returns the address of a slot's leader, or of a node that may know it.
func (c *cluster) leaderOf(slot int) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if slot != noSlot && c.leaders[c.shards[slot]] != "" {
		return c.leaders[c.shards[slot]]
	}
	i := slices.IndexFunc(c.guides, func(g guide) bool { return time.Since(g.failedAt) > shunTime })
	return c.guides[max(i, 0)].address
}

// nextAddress takes the nodes in turn. It prefers those that are not yet tried, and then those that have not failed.
func (c *cluster) nextAddress(tried []string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var sound, failed []string
	for _, g := range c.guides {
		switch {
		case slices.Contains(tried, g.address):
		case time.Since(g.failedAt) > noTurnTime:
			sound = append(sound, g.address)
		default:
			failed = append(failed, g.address)
		}
	}
	if sound == nil {
		return append(failed, c.guides[0].address)[0]
	}
	slices.Sort(sound)
	c.turn++
	return sound[c.turn%uint32(len(sound))]
}

func (c *cluster) node(address string) (*node, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return nil, ErrClosed
	}
	if n := c.nodes[address]; n != nil && n.ctx.Err() == nil {
		return n, nil
	}
	// With passthrough each dial resolves the name anew.
	conn, err := grpc.NewClient("passthrough:///"+strings.ReplaceAll(address, "%", "%25"), c.dial...)
	if err != nil {
		return nil, invalid("%s: %w", address, err)
	}
	n := &node{address: address, conn: conn, version: &c.version}
	n.reached = sync.OnceFunc(func() { c.reached.Store(address, true) })
	n.ctx, n.giveUp = context.WithCancelCause(c.ctx)
	c.nodes[address] = n
	go func() {
		n.watch(c.learnMembers)
		conn.Close()
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.nodes[address] == n {
			delete(c.nodes, address)
		}
	}()
	return n, nil
}

// The next three need c.mu.

func (c *cluster) assign(slots *pb.SlotRange, shard uint32) {
	for slot := slots.GetFirst(); slots != nil && slot <= min(slots.Last, slotCount-1); slot++ {
		c.shards[slot] = shard
	}
}

func (c *cluster) findGuide(address string) int {
	return slices.IndexFunc(c.guides, func(g guide) bool { return g.address == address })
}

func (c *cluster) addGuide(address string) {
	if c.findGuide(address) < 0 {
		c.guides = append(c.guides, guide{address: address})
	}
}

func addressOf(endpoint *pb.Endpoint) string {
	if endpoint == nil {
		return ""
	}
	return net.JoinHostPort(endpoint.Host, fmt.Sprint(endpoint.Port))
}
