// What a handler gets.

package io.slotcast.jobs;

import java.net.InetSocketAddress;
import java.util.Map;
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
}
