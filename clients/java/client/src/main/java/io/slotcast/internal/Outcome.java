// The future of a call.

package io.slotcast.internal;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicIntegerFieldUpdater;
import org.jspecify.annotations.Nullable;

/** Takes its result first and completes later, since completing runs the user's callbacks. */
public class Outcome<T extends @Nullable Object> extends CompletableFuture<T> {
  private static final int UNDELIVERED = -1;
  private static final int DELIVERED = -2;
  @SuppressWarnings("rawtypes")
  private static final AtomicIntegerFieldUpdater<Outcome> DEPTH =
      AtomicIntegerFieldUpdater.newUpdater(Outcome.class, "depth");

  /** When the call began, in monotonic time. */
  final long since;
  final Writes.@Nullable Period period;
  private final Callbacks callbacks;
  /** The future whose callback has made this call. */
  private volatile @Nullable Outcome<?> maker;
  /** The level after that of the deepest callback that has waited for it. */
  private volatile int awaitedDepth;
  /** The level of {@link Callbacks} while its callbacks run. */
  private volatile int depth = UNDELIVERED;
  private volatile boolean isSettled;
  /** It has the result before this future is completed, for a callback of the last level that waits for it. */
  private volatile @Nullable CompletableFuture<T> early;
  private @Nullable T value;
  private @Nullable RuntimeException error;

  /** @param period counts the call, if it is an add or an append */
  public Outcome(Callbacks callbacks, Writes.@Nullable Period period, long since) {
    this.callbacks = callbacks;
    this.period = period;
    this.since = since;
    Outcome<?> running = Callbacks.RUNNING.get();
    if (running != null) maker = running;
  }

  /** Takes the value, or else the error. */
  public void settle(@Nullable T value, @Nullable RuntimeException error) {
    this.value = value;
    this.error = error;
    isSettled = true;
    if (early != null) pass(early);
  }

  private void pass(CompletableFuture<T> future) {
    if (error == null) future.complete(value);
    else future.completeExceptionally(error);
  }

  boolean isSettled() {
    return isSettled;
  }

  /** False once it has a result, or its caller has cancelled it. */
  boolean isWanted() {
    return !isSettled && !isDone();
  }

  /** The level whose threads may complete it, which follows that of a callback that may be waiting for it. */
  int neededDepth() {
    Outcome<?> other = maker;
    return Math.max(awaitedDepth, other == null ? 0 : (other.depth + 1) % (Callbacks.LAST_DEPTH + 1));
  }

  void deliver(int level) {
    if (!DEPTH.compareAndSet(this, UNDELIVERED, level)) return;
    if (maker != null) maker = null;
    announce(error);
    pass(this);
    DEPTH.lazySet(this, DELIVERED);
    if (period != null) period.report();
  }

  /** Runs before the callbacks. */
  protected void announce(@Nullable RuntimeException failure) {}

  @Override
  public T join() {
    return hurry() ? early.join() : super.join();
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    return hurry() ? early.get() : super.get();
  }

  @Override
  public T get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
    return hurry() ? early.get(timeout, unit) : super.get(timeout, unit);
  }

  /**
   * A callback may also wait for a call that it has not made, whose future is behind it in the same level.
   *
   * @return true for a callback of the last level. It must wait for {@code early}, since all threads may wait for it
   */
  private boolean hurry() {
    Outcome<?> running = isDone() ? null : Callbacks.RUNNING.get();
    if (running == null) return false;
    boolean isLast = running.depth == Callbacks.LAST_DEPTH;
    synchronized (callbacks) {
      if (isLast) {
        if (early == null) early = copy();
        if (isSettled) pass(early);
      } else if (awaitedDepth <= running.depth) {
        awaitedDepth = running.depth + 1;
        if (isSettled) callbacks.deliver(List.of(this));
      }
    }
    return isLast;
  }
}
