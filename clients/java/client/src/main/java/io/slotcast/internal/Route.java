// Where and when the next attempt of an operation is made.

package io.slotcast.internal;

import io.slotcast.ReplyException;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;

/** Leads the attempts of one operation, one after the other, to the leader of a slot. */
public final class Route {
  public static final long GIVE_UP = -1;
  /** After these the nodes seem to disagree, and the next attempt waits. */
  private static final int REDIRECTS_AT_ONCE = 3;
  /** A node may learn of a new password later than the others. */
  private static final int LOGIN_ATTEMPTS = 3;

  private final Cluster cluster;
  private final Set<String> tried = new HashSet<>();
  private int slot;
  private int failures;
  private int redirects;
  private int refusals;

  public Route(Cluster cluster, int slot) {
    this.cluster = cluster;
    this.slot = slot;
  }

  public Node node() {
    return cluster.node(slot == Slots.EVERY ? cluster.slots.next(tried) : cluster.slots.leaderOf(slot));
  }

  /** Forgets the failures, once a lasting call works. */
  public void reset() {
    failures = 0;
    redirects = 0;
    refusals = 0;
  }

  /** Takes the error of an attempt, and returns the milliseconds until the next one, or {@link #GIVE_UP}. */
  public long learn(Node node, RuntimeException error) {
    Slots slots = cluster.slots;
    if (error instanceof Errors.Moved redirect) {
      cluster.redirects.incrementAndGet();
      if (redirect.moved.hasLeader()) slot = redirect.moved.getSlot();
      if (slots.learnLeader(redirect.moved, node.address()) && ++redirects <= REDIRECTS_AT_ONCE) return 0;
    } else if (error instanceof Errors.Link) {
      slots.avoid(node.address(), true);
    } else if (Errors.refusesLogin(error)) {
      if (++refusals >= LOGIN_ATTEMPTS) return GIVE_UP;
      slots.avoid(node.address(), false);
    } else if (Errors.hasCode(error, "CLUSTERDOWN", "LOADING", "READONLY", "MASTERDOWN")) {
      slots.avoid(node.address(), false);
    } else if (!Errors.passes(error)) {
      return GIVE_UP;
    }
    // Random, so that clients do not all come back at once.
    long backoff = ThreadLocalRandom.current().nextLong(Math.min(20 << Math.min(++failures, 5), 500));
    return backoff + (error instanceof ReplyException reply ? reply.retryDelay().toMillis() : 0);
  }
}
