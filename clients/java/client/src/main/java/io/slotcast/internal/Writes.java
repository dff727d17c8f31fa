// Counts the adds and appends that have begun, for flush and close.

package io.slotcast.internal;

import io.slotcast.ClosedException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/** Each flush begins a new period, and waits for the earlier ones. So a write costs only a counter. */
public final class Writes {
  /** One number holds both counts of a period: the unsettled writes in this unit, and below it the unreported calls. */
  private static final long UNSETTLED = 1L << 32;

  /** The periods before the current one that may still have calls. */
  private final List<Period> earlier = new ArrayList<>();
  private volatile Period current = new Period();
  /** The client has begun to close. */
  volatile boolean isRefusing;

  /** The calls that began between two flushes. */
  public final class Period {
    private final AtomicLong counts = new AtomicLong();

    /** Takes writes that are stored or have failed. */
    public void settle(int writes) {
      subtract(writes * UNSETTLED);
    }

    /** Takes a call whose caller and callbacks have had its result. */
    public void report() {
      subtract(1);
    }

    /** Takes a call that ends at once, or whose thread has waited for it. */
    public void end(int writes) {
      subtract(writes * UNSETTLED + 1);
    }

    private void subtract(long amount) {
      long left = counts.addAndGet(-amount);
      if (left >= UNSETTLED || current == this) return;
      synchronized (Writes.this) {
        Writes.this.notifyAll();
      }
    }
  }

  /**
   * Counts a call with so many writes.
   *
   * @throws ClosedException once the client has begun to wait for its last writes
   */
  public Period begin(int writes) {
    while (true) {
      Period period = current;
      period.counts.addAndGet(writes * UNSETTLED + 1);
      if (period == current && !isRefusing) return period;
      period.end(writes);
      if (isRefusing) throw new ClosedException();
    }
  }

  /**
   * Waits until the writes so far are settled, and then for their callbacks, unless the caller is one.
   *
   * @param ms limits the whole wait
   * @param callbacksMs limits the wait for callbacks, which may be waiting for the caller
   */
  synchronized void await(long ms, long callbacksMs) throws InterruptedException {
    long until = Cluster.now() + ms;
    earlier.add(current);
    current = new Period();
    earlier.removeIf(period -> period.counts.get() == 0);
    List<Period> periods = List.copyOf(earlier);
    awaitUntil(until, () -> periods.stream().allMatch(period -> period.counts.get() < UNSETTLED));
    if (Callbacks.RUNNING.get() != null) return;
    until = Math.min(until, Cluster.now() + callbacksMs);
    awaitUntil(until, () -> periods.stream().allMatch(period -> period.counts.get() == 0));
  }

  /** How many writes from before the last wait are unsettled. */
  synchronized long unsettled() {
    return earlier.stream().mapToLong(period -> period.counts.get() / UNSETTLED).sum();
  }

  private void awaitUntil(long until, BooleanSupplier isOver) throws InterruptedException {
    while (!isOver.getAsBoolean() && Cluster.now() < until) wait(Math.max(1, until - Cluster.now()));
  }
}
