// The children that a handler starts.

package io.slotcast.jobs;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The jobs of one call of {@link Job#children}: {@code Children.in(parts).addAll(list).waitTimeout(hour)}. Its
 * methods change it and return it. A child cannot have an id, a tenant, a schedule, {@code unique} or {@code replace}.
 */
public final class Children<D> {
  final @Nullable JobQueue<D> handle;
  private final String queue;
  private final List<NewJob<D>> jobs = new ArrayList<>();
  private AddOptions common = AddOptions.NONE;
  private @Nullable Duration waitTimeout;

  private Children(@Nullable JobQueue<D> handle, String queue) {
    this.handle = handle;
    this.queue = queue;
  }

  /** Begins with no children. The queue must be one of the worker's own client. */
  public static <D> Children<D> in(JobQueue<D> queue) {
    return new Children<>(queue, queue.name());
  }

  /** Begins with no children, in the queue of this name. */
  public static <D> Children<D> in(String queue) {
    return new Children<>(null, Values.name("the name of the queue", queue));
  }

  public Children<D> add(D data) {
    return add(data, AddOptions.NONE);
  }

  /** Adds a child with options of its own, each of which takes the place of that in {@link #options}. */
  public Children<D> add(D data, AddOptions options) {
    jobs.add(new NewJob<>(data, Objects.requireNonNull(options, "options")));
    return this;
  }

  public Children<D> addAll(Iterable<? extends D> items) {
    items.forEach(this::add);
    return this;
  }

  /** Sets the options of all children, such as the time limit of each of their attempts. */
  public Children<D> options(AddOptions options) {
    common = Objects.requireNonNull(options, "options");
    return this;
  }

  /** Limits the whole wait. The children that have not ended by then are removed, and count as failed. */
  public Children<D> waitTimeout(Duration timeout) {
    waitTimeout = Objects.requireNonNull(timeout, "timeout");
    return this;
  }

  public Optional<Duration> waitTimeout() {
    return Optional.ofNullable(waitTimeout);
  }

  /** The name of their queue. */
  public String queue() {
    return queue;
  }

  /** The children so far, each with all the options that apply to it. */
  public List<NewJob<D>> jobs() {
    return jobs.stream().map(job -> new NewJob<>(job.data(), merged(job.options()))).toList();
  }

  private AddOptions merged(AddOptions own) {
    var job = common.job.toBuilder();
    // Protobuf would mix the seconds of one time with the nanoseconds of the other, and join the lists.
    if (own.job.hasDelay() || own.job.hasAt()) job.clearDelay().clearAt();
    if (own.job.hasTimeout()) job.clearTimeout();
    if (own.job.getFieldsCount() > 0) job.clearFields();
    return new AddOptions(job.mergeFrom(own.job).build());
  }
}
