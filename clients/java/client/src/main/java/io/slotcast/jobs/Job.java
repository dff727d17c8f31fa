// What a handler gets.

package io.slotcast.jobs;

import java.lang.reflect.Type;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * One attempt of a job, as a worker passes it to your handler.
 *
 * @param <T> the type of the job's data
 */
public interface Job<T> {
  /** Returns the data that the job was added with. */
  T data();

  /** Returns the id that the job was added with, or its {@link #entryId} if it has none. */
  String id();

  /**
   * Returns the job's entry ID, which is its position in the stream that holds the queue. In a queue with partitions,
   * the entry ID ends with {@code @} and the number of the partition.
   */
  String entryId();

  /**
   * Returns a text that no other job has, and that is the same in every attempt. Pass it to a service that must act
   * only once for this job.
   *
   * @throws IllegalStateException if the node is of release 0.6 or older
   */
  default String idempotencyKey() {
    throw new UnsupportedOperationException(getClass().getName() + " has no idempotency key: use TestJob in tests");
  }

  /** Returns the name of the job's queue. */
  String queue();

  /** Returns the tenant that the job was added with, or an empty string. */
  default String tenant() {
    return "";
  }

  /** Returns the name of the worker's group, which is {@code workers} by default. */
  default String group() {
    return JobGroup.WORKERS;
  }

  /** Returns the first address that the worker's client was given, for use in traces. It is empty for a test job. */
  default Optional<InetSocketAddress> server() {
    return Optional.empty();
  }

  /** Returns the number of this attempt, starting at 1. */
  int delivery();

  /** Returns the other fields that are stored with the job, such as its {@code order} and its trace context. */
  Map<String, String> fields();

  /**
   * Reports the job's progress, which can be any value of up to 1 KiB as JSON. {@link JobQueue#get} returns the latest
   * value. Progress is stored only for a job with an id, and the call does not wait until it is stored.
   */
  void progress(@Nullable Object value);

  /**
   * Returns whether the handler should stop, because the outcome of this attempt no longer counts. The worker then also
   * interrupts the handler's thread.
   */
  boolean isCancelled();

  /**
   * Returns the reason why the job is cancelled, or an empty {@code Optional} if it is not.
   *
   * <p>The reason is {@code timeout} if the attempt has reached its time limit, and {@code removed} if someone has
   * removed the job. It is {@code lost} if the worker's lease on the job has ended, and {@code shutdown} if the worker
   * was closed and has stopped waiting for the job.
   */
  Optional<String> cancellation();

  /**
   * Registers an action that runs on another thread when the job is cancelled, or at once if it is already cancelled. A
   * handler that returns a future can stop its work in this way. The job counts as running until that future completes.
   */
  default void onCancel(Runnable action) {
    if (isCancelled()) action.run();
  }

  /**
   * Runs a function as a named step, records its result with the job, and returns that result.
   *
   * <pre>{@code
   * String receipt = job.step("charge", String.class, () -> charge(job.data(), job.idempotencyKey()));
   * }</pre>
   *
   * <p>If an earlier attempt has recorded the step, the call returns that result without running the function. You
   * always get the result as it is read back from JSON. The function can still run twice, if the worker dies before
   * the result is stored.
   *
   * <p>If the function throws, and your handler throws that exception or one with it as the cause, the next attempt
   * runs the function again. If the handler goes on to another step or wait instead, the exception is recorded, and
   * later runs get one of the same class without running the function.
   *
   * @throws UnrecoverableException if JSON cannot hold the result, or if this attempt has used the name before
   */
  default <R, E extends Exception> R step(String name, Class<R> resultType, StepFunction<R, E> function) throws E {
    return this.<R, E>step(name, (Type) resultType, function);
  }

  /** Runs a step as {@link #step(String, Class, StepFunction)} does, for a result of a generic type. */
  default <R, E extends Exception> R step(String name, Type resultType, StepFunction<R, E> function) throws E {
    throw noJournal();
  }

  /**
   * Runs a step that has no result, unless an earlier attempt has recorded it. The action must have finished its work
   * when it returns.
   */
  default <E extends Exception> void step(String name, StepAction<E> action) throws E {
    Objects.requireNonNull(action, "action");
    this.<Void, E>step(name, Void.class, () -> {
      action.run();
      return null;
    });
  }

  /**
   * Parks the job for this time, counted from the job's first call with this name.
   *
   * <pre>{@code
   * job.sleep("cool-off", Duration.ofDays(1));
   * }</pre>
   *
   * <p>A parked job holds no worker. Like every wait, the call ends the handler by throwing a {@link ParkedException},
   * and the handler runs again from its first line when the wait is over. So put earlier effects into a
   * {@link #step(String, Class, StepFunction) step}.
   */
  default void sleep(String name, Duration time) {
    throw noJournal();
  }

  /**
   * Parks the job until it has the {@linkplain JobQueue#signal signal} with this name, and ignores the signal's value.
   */
  default void waitFor(String name) {
    waitFor(name, Object.class);
  }

  /**
   * Parks the job until it has the signal with this name or the timeout passes. It returns whether the signal came in
   * time.
   */
  default boolean waitFor(String name, Duration timeout) {
    throw noJournal();
  }

  /** Parks the job until it has the signal with this name, and returns the signal's value. */
  default <V> V waitFor(String name, Class<V> type) {
    return waitFor(name, (Type) type);
  }

  /** Parks the job until it has the signal with this name, and returns the signal's value as a generic type. */
  default <V> V waitFor(String name, Type type) {
    throw noJournal();
  }

  /**
   * Parks the job until it has the {@linkplain JobQueue#signal signal} with this name, and returns the signal's value.
   *
   * <pre>{@code
   * Optional<String> approver = job.waitFor("approval", String.class, Duration.ofDays(3));
   * }</pre>
   *
   * <p>The result is empty only if the timeout has passed first. As with {@link #sleep}, the handler runs again from
   * its first line after the wait.
   *
   * @throws DataException if the value does not fit the type, or is read as null
   */
  default <V> Optional<V> waitFor(String name, Class<V> type, Duration timeout) {
    return waitFor(name, (Type) type, timeout);
  }

  /** Waits for a signal as {@link #waitFor(String, Class, Duration)} does, for a value of a generic type. */
  default <V> Optional<V> waitFor(String name, Type type, Duration timeout) {
    throw noJournal();
  }

  /**
   * Adds a child job for each item, parks the job until all have ended, and returns their results in order.
   *
   * <pre>{@code
   * var lines = client.queue("lines", String.class);
   * List<Integer> counts = job.children("count", lines, List.of("one two", "three"), Integer.class);
   * }</pre>
   *
   * <p>Each child is added only once, although the handler runs again from its first line after the wait. A child
   * without a result gives null, so start the children's workers with {@link JobQueue#serve}.
   *
   * @throws ChildrenFailedException if a child has ended without being done
   */
  default <D, R> List<R> children(String name, JobQueue<D> queue, Iterable<? extends D> items, Class<R> resultType) {
    return children(name, Children.in(queue).addAll(items), resultType);
  }

  /** Adds children that have options or a timeout, parks the job until all have ended, and returns their results. */
  default <R> List<R> children(String name, Children<?> children, Class<R> resultType) {
    return children(name, children, (Type) resultType);
  }

  /** Runs children as {@link #children(String, Children, Class)} does, for results of a generic type. */
  default <R> List<R> children(String name, Children<?> children, Type resultType) {
    throw noJournal();
  }

  /** An application's own implementation of this interface may be older than these methods. */
  private UnsupportedOperationException noJournal() {
    return new UnsupportedOperationException(getClass().getName() + " has no steps and waits: use TestJob in tests");
  }
}
