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
  /** The future whose callback has made this call or waits for it. */
  private volatile @Nullable Outcome<?> waiter;
  /** The level of {@link Callbacks} while its callbacks run. */
  private volatile int depth = UNDELIVERED;
  private volatile boolean isSettled;
  private @Nullable T value;
  private @Nullable RuntimeException error;

  /** @param period counts the call, if it is an add or an append */
  public Outcome(Callbacks callbacks, Writes.@Nullable Period period, long since) {
    this.callbacks = callbacks;
    this.period = period;
    this.since = since;
    Outcome<?> running = Callbacks.RUNNING.get();
    if (running != null) waiter = running;
  }

  /** Takes the value, or else the error. */
  public void settle(@Nullable T value, @Nullable RuntimeException error) {
    this.value = value;
    this.error = error;
    isSettled = true;
  }

  boolean isSettled() {
    return isSettled;
  }

  /** False once it has a result, or its caller has cancelled it. */
  boolean isWanted() {
    return !isSettled && !isDone();
  }

  /** The level whose threads may complete it, which is below that of a callback that may be waiting for it. */
  int neededDepth() {
    Outcome<?> other = waiter;
    return other == null ? 0 : Math.max(0, other.depth + 1);
  }

  void deliver(int level) {
    if (!DEPTH.compareAndSet(this, UNDELIVERED, level)) return;
    if (waiter != null) waiter = null;
    announce(value, error);
    DEPTH.lazySet(this, DELIVERED);
    if (period != null) period.report();
  }

  /** Runs the callbacks. */
  protected void announce(@Nullable T result, @Nullable RuntimeException failure) {
    if (failure == null) complete(result);
    else completeExceptionally(failure);
  }

  @Override
  public T join() {
    hurry();
    return super.join();
  }

  @Override
  public T get() throws InterruptedException, ExecutionException {
    hurry();
    return super.get();
  }

  @Override
  public T get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
    hurry();
    return super.get(timeout, unit);
  }

  /** A callback may also wait for a call that it has not made, whose future is behind it in the same level. */
  private void hurry() {
    Outcome<?> running = isDone() ? null : Callbacks.RUNNING.get();
    if (running == null || neededDepth() > running.depth) return;
    waiter = running;
    if (isSettled) callbacks.deliver(List.of(this));
  }
}
