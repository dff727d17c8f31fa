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

/** One attempt of a job, as its handler gets it. */
public interface Job<T> {
  /** What was added. */
  T data();

  /** The id that it was added with, or else {@link #entryId}. */
  String id();

  /** The ID of its entry. In a partitioned queue it ends with {@code @} and the partition's number. */
  String entryId();

  /** The name of its queue. */
  String queue();

  /** The tenant that it was added with, or the empty name. */
  default String tenant() {
    return "";
  }

  /** The group of its worker. */
  default String group() {
    return JobGroup.WORKERS;
  }

  /** Its client's first address, for spans. It is empty for a job that has no client. */
  default Optional<InetSocketAddress> server() {
    return Optional.empty();
  }

  /** Counts its attempts from 1. */
  int delivery();

  /** The other fields of its entry, such as {@code order} and a trace context. */
  Map<String, String> fields();

  /** Reports up to 1 KiB of JSON without blocking. The latest value is stored shortly, if the job has an id. */
  void progress(@Nullable Object value);

  /** Whether the handler should stop, because its outcome no longer counts. Its thread is then interrupted too. */
  boolean isCancelled();

  /**
   * Why it is cancelled: {@code timeout} at its time limit, {@code removed}, {@code lost} if its lease has ended, or
   * {@code shutdown} if its worker was closed and waits no longer.
   */
  Optional<String> cancellation();

  /**
   * Runs an action on another thread when the job is cancelled, or now if it is already. A handler that returns a
   * future can stop its work in this way. The job counts as running until that future ends.
   */
  default void onCancel(Runnable action) {
    if (isCancelled()) action.run();
  }

  /**
   * Runs a function unless the job has a result for this name, and returns the stored result as read from its JSON.
   * If the function throws, nothing is stored. It can run again if its worker dies before the result is stored.
   *
   * @throws UnrecoverableException if JSON cannot hold the result, or the attempt has used the name before
   */
  default <R, E extends Exception> R step(String name, Class<R> resultType, StepFunction<R, E> function) throws E {
    return this.<R, E>step(name, (Type) resultType, function);
  }

  /** Runs a step whose result has a generic type. */
  default <R, E extends Exception> R step(String name, Type resultType, StepFunction<R, E> function) throws E {
    throw noJournal();
  }

  /** Runs a step that has no result. The action must have finished its work when it returns. */
  default <E extends Exception> void step(String name, StepAction<E> action) throws E {
    Objects.requireNonNull(action, "action");
    this.<Void, E>step(name, Void.class, () -> {
      action.run();
      return null;
    });
  }

  /**
   * Returns once this time has passed since the job's first call with this name. Like all waits, it throws a
   * {@link ParkedException} until then, and the handler runs again from its first line when the wait is over.
   */
  default void sleep(String name, Duration time) {
    throw noJournal();
  }

  /** Waits for the {@linkplain JobQueue#signal signal} of this name, and ignores its value. */
  default void waitFor(String name) {
    waitFor(name, Object.class);
  }

  /** Waits for a signal, and ignores its value. False: it has not come in time. */
  default boolean waitFor(String name, Duration timeout) {
    throw noJournal();
  }

  /** Waits for a signal, and returns its value. */
  default <V> V waitFor(String name, Class<V> type) {
    return waitFor(name, (Type) type);
  }

  /** Waits for a signal whose value has a generic type. */
  default <V> V waitFor(String name, Type type) {
    throw noJournal();
  }

  /**
   * Waits for a signal, and returns its value. The result is empty only if the signal has not come in time.
   *
   * @throws DataException if the value does not fit the type, or is read as null
   */
  default <V> Optional<V> waitFor(String name, Class<V> type, Duration timeout) {
    return waitFor(name, (Type) type, timeout);
  }

  /** Waits for a signal whose value has a generic type, but not beyond the timeout. */
  default <V> Optional<V> waitFor(String name, Type type, Duration timeout) {
    throw noJournal();
  }

  /**
   * Adds a job for each item, once. It waits until all have ended, and returns their results in the order of the items.
   * A child without a result gives null.
   *
   * @throws ChildrenFailedException if a child is not done
   */
  default <D, R> List<R> children(String name, JobQueue<D> queue, Iterable<? extends D> items, Class<R> resultType) {
    return children(name, Children.in(queue).addAll(items), resultType);
  }

  /** Starts children that have options. */
  default <R> List<R> children(String name, Children<?> children, Class<R> resultType) {
    return children(name, children, (Type) resultType);
  }

  /** Starts children whose results have a generic type. */
  default <R> List<R> children(String name, Children<?> children, Type resultType) {
    throw noJournal();
  }

  /** An application's own implementation of this interface may be older than these methods. */
  private UnsupportedOperationException noJournal() {
    return new UnsupportedOperationException(getClass().getName() + " has no steps and waits: use TestJob in tests");
  }
}
