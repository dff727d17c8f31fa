// Completes the futures of a batch, away from the threads of gRPC and the timers.

package io.slotcast.internal;

import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * One thread completes them all, since a task for each would cost more than its entry. But a callback may block, even
 * on a later future of the batch, so the threads are doubled for as long as futures are left.
 */
public final class Completions implements Operation {
  private static final long PATIENCE_MS = 2;

  private final Cluster cluster;
  private final List<? extends Outcome> outcomes;
  private final AtomicInteger taken = new AtomicInteger();
  private volatile @Nullable Future<?> timer;

  private Completions(Cluster cluster, List<? extends Outcome> outcomes) {
    this.cluster = cluster;
    this.outcomes = outcomes;
  }

  public static void start(Cluster cluster, List<? extends Outcome> outcomes) {
    if (outcomes.size() == 1) cluster.spawn(outcomes.get(0)::deliver);
    if (outcomes.size() <= 1) return;
    var completions = new Completions(cluster, outcomes);
    cluster.operations.add(completions);
    completions.addThreads(cluster.isClosed() ? outcomes.size() : 1);
  }

  /** A closed client has no timers, so each future that is left may get a thread at once. */
  @Override
  public void giveUp(RuntimeException error) {
    addThreads(outcomes.size());
  }

  private void addThreads(int count) {
    int left = outcomes.size() - taken.get();
    if (left > count) timer = cluster.after(PATIENCE_MS, () -> addThreads(2 * count));
    for (int i = 0; i < count && taken.get() < outcomes.size(); i++) cluster.spawn(this::drain);
  }

  private void drain() {
    for (int i = taken.getAndIncrement(); i < outcomes.size(); i = taken.getAndIncrement()) {
      outcomes.get(i).deliver();
      // A callback must not leave an interrupt to the next one. After a close, the thread may be the user's own.
      if (!cluster.isClosed()) Thread.interrupted();
    }
    cluster.operations.remove(this);
    Future<?> last = timer;
    if (last != null) last.cancel(false);
  }
}
