package slotcast

import (
	"context"
	"math/rand/v2"
	"time"
)

const (
	// After these the nodes seem to disagree, and the next attempt waits.
	redirectsAtOnce = 3
	// A node may learn of a new password later than the others.
	loginAttempts = 3
)

// route leads the attempts of one operation to the leader of a slot.
type route struct {
	cluster                       *cluster
	slot                          int
	failures, redirects, refusals int
	tried                         []string // with everySlot
}

func (r *route) node() (*node, error) {
	if r.slot != everySlot {
		return r.cluster.node(r.cluster.leaderOf(r.slot))
	}
	if len(r.tried) >= r.cluster.size() {
		r.tried = nil
	}
	address := r.cluster.nextAddress(r.tried)
	r.tried = append(r.tried, address)
	return r.cluster.node(address)
}

// learn takes the error of an attempt. It tells whether another may succeed, and when.
func (r *route) learn(n *node, err error) (wait time.Duration, again bool) {
	switch err := err.(type) {
	case redirect:
		if err.moved != nil {
			r.slot = int(err.moved.Slot % slotCount)
		}
		if r.redirects++; r.cluster.learnLeader(err.moved, n.address) && r.redirects <= redirectsAtOnce {
			return 0, true
		}
	case linkError:
		r.cluster.avoid(n.address, true)
	case *ReplyError:
		if err.refusesLogin() {
			if r.refusals++; r.refusals == loginAttempts {
				return 0, false
			}
		} else if !err.passes() {
			return 0, false
		}
		if err.refusesLogin() || err.is("CLUSTERDOWN", "LOADING", "READONLY", "MASTERDOWN") {
			r.cluster.avoid(n.address, false)
		}
		wait = err.retryDelay
	default:
		return 0, false
	}
	r.failures++
	return wait + backoff(r.failures), true
}

// follow keeps a lasting call at the leader of a slot. It returns nil once the context ends, or a permanent error.
func (c *cluster) follow(ctx context.Context, slot int, call func(*node) error) error {
	r := route{cluster: c, slot: slot}
	for {
		n, err := r.node()
		if err != nil {
			return err
		}
		began := time.Now()
		n.waiting.Add(1)
		err = call(n)
		n.waiting.Add(-1)
		if ctx.Err() != nil {
			return nil
		}
		if time.Since(began) > probeTimeout && !isPermanent(err) {
			r = route{cluster: c, slot: slot, tried: []string{n.address}}
		}
		wait, again := r.learn(n, c.explain(err))
		if !again {
			return err
		}
		if !sleep(ctx, wait) {
			return nil
		}
	}
}

// backoff is random, so that clients do not all come back at once.
func backoff(failures int) time.Duration {
	return rand.N(min(20*time.Millisecond<<min(failures, 5), 500*time.Millisecond))
}
