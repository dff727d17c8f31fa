// Completes the futures that users have, away from the threads of gRPC and the timers.

package io.slotcast.internal;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * One thread completes all futures, since a task for each would cost more than its entry. While callbacks block, the
 * threads are doubled up to a bound.
 *
 * <p>A callback may wait for a call that it has made, and all threads may have such a callback. So while a callback
 * runs, the futures of its calls have the next level, which has further threads. The first level follows the last one,
 * because a chain of callbacks that start calls may have no end.
 */
public final class Callbacks {
  static final int LAST_DEPTH = 8;
  private static final int THREADS_MAX = 64;
  private static final int NESTED_THREADS_MAX = 8;
  /** With more futures waiting for a thread, new calls are slowed down. */
  private static final int BACKLOG_MAX = 4096;
  private static final long PATIENCE_MS = 2;
  /** The future whose callbacks this thread runs. */
  static final ThreadLocal<@Nullable Outcome<?>> RUNNING = new ThreadLocal<>();

  private final Cluster cluster;
  private final List<Level> levels = IntStream.rangeClosed(0, LAST_DEPTH).mapToObj(Level::new).toList();

  Callbacks(Cluster cluster) {
    this.cluster = cluster;
  }

  /** Takes futures that are settled. */
  public synchronized void deliver(List<? extends Outcome<?>> outcomes) {
    for (Outcome<?> outcome : outcomes) levels.get(outcome.neededDepth()).waiting.add(outcome);
    levels.forEach(Level::advance);
  }

  /** Holds up the thread that has just made a call while callbacks lag, at most until the call's deadline. */
  public <T> Outcome<T> pace(Outcome<T> outcome) {
    Level level = levels.get(outcome.neededDepth());
    // The callbacks of the first level may be waiting for one of the last.
    if (level.isFull && (level.depth > 0 || RUNNING.get() == null)) {
      awaitRoom(level, outcome.since + cluster.deadline().toMillis());
    }
    return outcome;
  }

  private synchronized void awaitRoom(Level level, long until) {
    try {
      while (level.isFull && !cluster.isClosing() && Cluster.now() < until) wait(Math.max(1, until - Cluster.now()));
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
    }
  }

  /** Releases the calls that are held up. A closed client has no timers, so its levels get their threads at once. */
  synchronized void noteClosing() {
    levels.forEach(Level::advance);
    notifyAll();
  }

  private final class Level {
    final int depth;
    final Deque<Outcome<?>> waiting = new ArrayDeque<>();
    volatile boolean isFull;
    private int threads;
    private long taken;
    private boolean isWatched;

    Level(int depth) {
      this.depth = depth;
    }

    void advance() {
      if (waiting.isEmpty()) return;
      if (waiting.size() > BACKLOG_MAX) isFull = true;
      if (cluster.isClosed()) addThreads(THREADS_MAX);
      else if (threads == 0) addThreads(1);
      if (isWatched || threads == threadsMax()) return;
      isWatched = true;
      long end = taken + waiting.size();
      cluster.after(PATIENCE_MS, () -> {
        synchronized (Callbacks.this) {
          isWatched = false;
          if (taken < end) addThreads(threads);
          advance();
        }
      });
    }

    private int threadsMax() {
      return depth == 0 ? THREADS_MAX : NESTED_THREADS_MAX;
    }

    private void addThreads(int count) {
      for (int left = Math.min(count, waiting.size()); left > 0 && threads < threadsMax(); left--) {
        cluster.spawn(this::drain);
        threads++;
      }
    }

    private void drain() {
      for (Outcome<?> outcome = next(); outcome != null; outcome = next()) {
        RUNNING.set(outcome);
        outcome.deliver(depth);
        // A callback must not leave an interrupt to the next one.
        Thread.interrupted();
      }
      RUNNING.remove();
    }

    private @Nullable Outcome<?> next() {
      synchronized (Callbacks.this) {
        if (isFull && waiting.size() < BACKLOG_MAX) {
          isFull = false;
          Callbacks.this.notifyAll();
        }
        Outcome<?> outcome = waiting.poll();
        if (outcome != null) taken++;
        else threads--;
        return outcome;
      }
    }
  }
}
