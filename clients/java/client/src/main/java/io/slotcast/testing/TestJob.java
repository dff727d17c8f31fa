// A job without a cluster.

package io.slotcast.testing;

import io.slotcast.jobs.ChildOutcome;
import io.slotcast.jobs.Children;
import io.slotcast.jobs.Job;
import io.slotcast.jobs.StepFunction;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A job that a unit test gives to a handler: {@code handler.handle(TestJob.of(new Mail("ann")).withDelivery(2))}.
 * The {@code with} methods change the job and return it. None of its values passes through JSON.
 *
 * <p>Its steps run at once, and its sleeps end at once. A wait for a signal that the test has not given times out at
 * once. Without a timeout it throws a {@link io.slotcast.jobs.ParkedException}, as do children without outcomes.
 */
public final class TestJob<T> implements Job<T> {
  private final T data;
  private final Map<String, String> fields = new LinkedHashMap<>();
  private final List<@Nullable Object> progress = new ArrayList<>();
  private final List<Runnable> cancelActions = new ArrayList<>();
  private final TestJournal journal = new TestJournal();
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

  /** Gives the job a signal without a value, which the handler gets as {@code true}. */
  public TestJob<T> withSignal(String name) {
    return withSignal(name, null);
  }

  public TestJob<T> withSignal(String name, @Nullable Object value) {
    journal.signals.put(named(name, "the name of the signal"), Objects.requireNonNullElse(value, true));
    return this;
  }

  /** Lets the children of this name be done, with these results. */
  public TestJob<T> withChildResults(String name, List<?> results) {
    return withChildOutcomes(name, IntStream.range(0, results.size())
        .mapToObj(i -> new ChildOutcome(ChildOutcome.State.DONE, results.get(i), "", name + ":" + i)).toList());
  }

  /** Lets the children of this name end in these ways. Unless all are done, the handler gets their exception. */
  public TestJob<T> withChildOutcomes(String name, List<ChildOutcome> outcomes) {
    journal.outcomes.put(named(name, "the name of the children"), List.copyOf(outcomes));
    return this;
  }

  /** The results of the steps that have ended so far, by their names and in their order. */
  public Map<String, @Nullable Object> steps() {
    return TestJournal.copyOf(journal.steps);
  }

  /** The times of the sleeps so far. */
  public Map<String, Duration> sleeps() {
    return TestJournal.copyOf(journal.sleeps);
  }

  /** The signals that the handler has waited for so far, with their timeouts. */
  public Map<String, Optional<Duration>> waits() {
    return TestJournal.copyOf(journal.waits);
  }

  /** The children that the handler has started so far. */
  public Map<String, Children<?>> startedChildren() {
    return TestJournal.copyOf(journal.children);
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
  public <R, E extends Exception> R step(String name, Type resultType, StepFunction<R, E> function) throws E {
    return journal.step(name, function);
  }

  @Override
  public void sleep(String name, Duration time) {
    journal.sleeps.put(name, Objects.requireNonNull(time, "time"));
  }

  @Override
  public boolean waitFor(String name, Duration timeout) {
    return waitFor(name, Object.class, timeout).isPresent();
  }

  @Override
  public <V> V waitFor(String name, Type type) {
    return journal.<V>waitFor(name, null).orElseThrow();
  }

  @Override
  public <V> Optional<V> waitFor(String name, Type type, Duration timeout) {
    return journal.waitFor(name, Objects.requireNonNull(timeout, "timeout"));
  }

  @Override
  public <R> List<R> children(String name, Children<?> children, Type resultType) {
    return journal.children(name, children);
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
