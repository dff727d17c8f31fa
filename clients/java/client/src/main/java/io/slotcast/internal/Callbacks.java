// Completes the futures that users have, away from the threads of gRPC and the timers.

package io.slotcast.internal;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One thread completes all futures, since a task for each would cost more than its entry. While callbacks block, the
 * threads are doubled up to a bound.
 *
 * <p>A callback may wait for a call that it has made, and all threads may have such a callback. So while a callback
 * runs, the futures of its calls have a level with further threads. A level waits only for deeper ones, and the
 * deepest one can always go on.
 */
public final class Callbacks {
  private static final int THREADS_MAX = 64;
  private static final int NESTED_THREADS_MAX = 16;
  /** With more futures waiting for a thread, new calls are slowed down. */
  private static final int BACKLOG_MAX = 4096;
  private static final long PATIENCE_MS = 2;
  /** The future whose callbacks this thread runs. */
  static final ThreadLocal<@Nullable Outcome<?>> RUNNING = new ThreadLocal<>();

  private final Cluster cluster;
  /** The levels that have threads, by their depth. */
  private final Map<Integer, Level> levels = new HashMap<>();
  /** How many levels have too large a backlog. */
  private volatile int fullLevels;

  Callbacks(Cluster cluster) {
    this.cluster = cluster;
  }

  /** Takes futures that are settled. */
  public synchronized void deliver(List<? extends Outcome<?>> outcomes) {
    Level level = null;
    for (Outcome<?> outcome : outcomes) {
      int depth = outcome.neededDepth();
      if (level == null || level.depth != depth) level = levels.computeIfAbsent(depth, Level::new);
      level.waiting.add(outcome);
    }
    levels.values().forEach(Level::advance);
  }

  /** Holds up the thread that has just made a call while callbacks lag, at most until the call's deadline. */
  public <T> Outcome<T> pace(Outcome<T> outcome) {
    if (fullLevels > 0) awaitRoom(outcome.neededDepth(), outcome.since + cluster.deadline().toMillis());
    return outcome;
  }

  private synchronized void awaitRoom(int depth, long until) {
    try {
      while (levels.containsKey(depth) && levels.get(depth).isFull && !cluster.isClosed() && Cluster.now() < until) {
        wait(Math.max(1, until - Cluster.now()));
      }
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
    }
  }

  /** A closed client has no timers, so each level gets the threads that it may need at once. */
  synchronized void close() {
    levels.values().forEach(Level::advance);
    notifyAll();
  }

  private final class Level {
    final int depth;
    final Deque<Outcome<?>> waiting = new ArrayDeque<>();
    boolean isFull;
    private int threads;
    private long taken;
    private boolean isWatched;

    Level(int depth) {
      this.depth = depth;
    }

    void advance() {
      if (!isFull && waiting.size() > BACKLOG_MAX) {
        isFull = true;
        fullLevels++;
      }
      if (cluster.isClosed()) addThreads(THREADS_MAX);
      else if (threads == 0) addThreads(1);
      if (isWatched || waiting.isEmpty() || threads == threadsMax()) return;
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
          fullLevels--;
          Callbacks.this.notifyAll();
        }
        Outcome<?> outcome = waiting.poll();
        if (outcome != null) taken++;
        else if (--threads == 0) levels.remove(depth);
        return outcome;
      }
    }
  }
}
