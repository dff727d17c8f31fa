// A job without a cluster.

package io.slotcast.testing;

import io.slotcast.jobs.Job;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A job that a unit test gives to a handler: {@code handler.handle(TestJob.of(new Mail("ann")).withDelivery(2))}.
 * The {@code with} methods change the job and return it. Neither its data nor its progress passes through JSON.
 */
public final class TestJob<T> implements Job<T> {
  private final T data;
  private final Map<String, String> fields = new LinkedHashMap<>();
  private final List<@Nullable Object> progress = new ArrayList<>();
  private final List<Runnable> cancelActions = new ArrayList<>();
  private volatile @Nullable String id;
  private volatile String entryId = "1-0";
  private volatile String queue = "test";
  private volatile String group = Job.super.group();
  private volatile String tenant = "";
  private volatile int delivery = 1;
  private volatile @Nullable String cancellation;

  private TestJob(T data) {
    this.data = data;
  }

  /** Makes the first delivery of a job of the queue {@code test}, with the entry {@code 1-0}. */
  public static <T> TestJob<T> of(T data) {
    return new TestJob<>(data);
  }

  public TestJob<T> withId(String id) {
    this.id = named(id, "the id");
    return this;
  }

  public TestJob<T> withEntryId(String entryId) {
    this.entryId = named(entryId, "the ID of the entry");
    return this;
  }

  public TestJob<T> withQueue(String queue) {
    this.queue = named(queue, "the name of the queue");
    return this;
  }

  public TestJob<T> withGroup(String group) {
    this.group = named(group, "the name of the group");
    return this;
  }

  public TestJob<T> withTenant(String tenant) {
    this.tenant = named(tenant, "the name of the tenant");
    return this;
  }

  public TestJob<T> withDelivery(int delivery) {
    if (delivery < 1) throw new IllegalArgumentException("the delivery is " + delivery + ", and must be at least 1");
    this.delivery = delivery;
    return this;
  }

  /** Adds one of the {@link #fields}, such as {@code order}. */
  public synchronized TestJob<T> withField(String name, String value) {
    fields.put(named(name, "the name of the field"), Objects.requireNonNull(value, "value"));
    return this;
  }

  /** The values that the handler has given to {@link #progress} so far, oldest first. */
  public synchronized List<@Nullable Object> reportedProgress() {
    return Collections.unmodifiableList(new ArrayList<>(progress));
  }

  /** Cancels the job with the reason {@code removed}. */
  public void cancel() {
    cancel("removed");
  }

  /**
   * Cancels the job, unless it is cancelled already, and runs the actions of {@link #onCancel} on this thread. Unlike a
   * worker, it interrupts no thread, and it throws the first error of an action once all have run.
   *
   * @param reason one of those of {@link Job#cancellation}
   */
  public void cancel(String reason) {
    named(reason, "the reason");
    synchronized (this) {
      if (isCancelled()) return;
      cancellation = reason;
    }
    RuntimeException first = null;
    for (Runnable action : cancelActions) {
      try {
        action.run();
      } catch (RuntimeException error) {
        if (first == null) first = error;
      }
    }
    if (first != null) throw first;
  }

  @Override
  public T data() {
    return data;
  }

  @Override
  public String id() {
    return Objects.requireNonNullElse(id, entryId);
  }

  @Override
  public String entryId() {
    return entryId;
  }

  @Override
  public String queue() {
    return queue;
  }

  @Override
  public String tenant() {
    return tenant;
  }

  @Override
  public String group() {
    return group;
  }

  @Override
  public int delivery() {
    return delivery;
  }

  @Override
  public synchronized Map<String, String> fields() {
    return Collections.unmodifiableMap(new LinkedHashMap<>(fields));
  }

  @Override
  public synchronized void progress(@Nullable Object value) {
    progress.add(value);
  }

  @Override
  public boolean isCancelled() {
    return cancellation != null;
  }

  @Override
  public Optional<String> cancellation() {
    return Optional.ofNullable(cancellation);
  }

  @Override
  public void onCancel(Runnable action) {
    Objects.requireNonNull(action, "action");
    synchronized (this) {
      if (!isCancelled()) {
        cancelActions.add(action);
        return;
      }
    }
    action.run();
  }

  @Override
  public String toString() {
    return "job " + id() + " of " + queue + " (delivery " + delivery + ")";
  }

  private static String named(String text, String what) {
    if (Objects.requireNonNull(text, what).isEmpty()) throw new IllegalArgumentException(what + " is empty");
    return text;
  }
}
