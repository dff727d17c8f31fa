// A job without a cluster.

package io.slotcast.testing;

import io.slotcast.jobs.ChildOutcome;
import io.slotcast.jobs.Children;
import io.slotcast.jobs.DataException;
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
import java.util.UUID;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A job that a unit test can pass to a handler, without a cluster.
 *
 * <pre>{@code
 * JobFunction<String> approve = job -> job.waitFor("approval", String.class);
 * var testJob = TestJob.of("order-7").withSignal("approval", "Ann");
 * assertEquals("Ann", approve.apply(testJob));
 * }</pre>
 *
 * <p>The methods whose names begin with {@code with} change the job and return it. No value is converted to JSON.
 *
 * <p>The job runs its steps and ends its sleeps at once. A wait for a signal that the test has not given times out at
 * once if it has a timeout, and otherwise throws a {@link io.slotcast.jobs.ParkedException}. So does a wait for
 * children whose outcomes the test has not given.
 *
 * @param <T> the type of the job's data
 */
public final class TestJob<T> implements Job<T> {
  private final T data;
  private final Map<String, String> fields = new LinkedHashMap<>();
  private final List<@Nullable Object> progress = new ArrayList<>();
  private final List<Runnable> cancelActions = new ArrayList<>();
  private final TestJournal journal = new TestJournal();
  private volatile @Nullable String id;
  private volatile String entryId = "1-0";
  private volatile String idempotencyKey = UUID.randomUUID().toString();
  private volatile String queue = "test";
  private volatile String group = Job.super.group();
  private volatile String tenant = "";
  private volatile int delivery = 1;
  private volatile @Nullable String cancellation;

  private TestJob(T data) {
    this.data = data;
  }

  /** Returns the first attempt of a job with this data. Its queue is {@code test}, and its entry ID is {@code 1-0}. */
  public static <T> TestJob<T> of(T data) {
    return new TestJob<>(data);
  }

  /** Sets the job's id. The default is its entry ID. */
  public TestJob<T> withId(String id) {
    this.id = named(id, "the id");
    return this;
  }

  /** Sets the job's entry ID. The default is {@code 1-0}. */
  public TestJob<T> withEntryId(String entryId) {
    this.entryId = named(entryId, "the entry ID");
    return this;
  }

  /** Sets the job's idempotency key. The default is a random text. */
  public TestJob<T> withIdempotencyKey(String key) {
    idempotencyKey = named(key, "the idempotency key");
    return this;
  }

  /** Sets the name of the job's queue. The default is {@code test}. */
  public TestJob<T> withQueue(String queue) {
    this.queue = named(queue, "the name of the queue");
    return this;
  }

  /** Sets the name of the worker's group. The default is {@code workers}. */
  public TestJob<T> withGroup(String group) {
    this.group = named(group, "the name of the group");
    return this;
  }

  /** Sets the job's tenant. By default it has none. */
  public TestJob<T> withTenant(String tenant) {
    this.tenant = named(tenant, "the name of the tenant");
    return this;
  }

  /** Sets the number of the attempt. The default is 1. */
  public TestJob<T> withDelivery(int delivery) {
    if (delivery < 1) throw new IllegalArgumentException("the attempt is " + delivery + ", and must be at least 1");
    this.delivery = delivery;
    return this;
  }

  /** Adds one of the job's {@link #fields}, such as {@code order}. */
  public synchronized TestJob<T> withField(String name, String value) {
    fields.put(named(name, "the name of the field"), Objects.requireNonNull(value, "value"));
    return this;
  }

  /** Gives the job a signal without a value. The handler gets the value {@code true}. */
  public TestJob<T> withSignal(String name) {
    return withSignal(name, true);
  }

  /** Gives the job a signal, whose value the handler gets from {@code waitFor} with this name. */
  public TestJob<T> withSignal(String name, @Nullable Object value) {
    journal.signals.put(named(name, "the name of the signal"), value);
    return this;
  }

  /** Sets the results that the handler gets from {@code children} with this name. */
  public TestJob<T> withChildResults(String name, List<?> results) {
    return withChildOutcomes(name, IntStream.range(0, results.size())
        .mapToObj(i -> new ChildOutcome(ChildOutcome.State.DONE, results.get(i), "", name + ":" + i)).toList());
  }

  /**
   * Sets the outcomes of the children with this name. Unless all of them are done, the handler gets a
   * {@link io.slotcast.jobs.ChildrenFailedException}.
   */
  public TestJob<T> withChildOutcomes(String name, List<ChildOutcome> outcomes) {
    journal.outcomes.put(named(name, "the name of the children"), List.copyOf(outcomes));
    return this;
  }

  /** Returns the results of the steps that have ended so far, under their names and in their order. */
  public Map<String, @Nullable Object> steps() {
    return TestJournal.copyOf(journal.steps);
  }

  /** Returns the length of each sleep that the handler has asked for so far, under its name. */
  public Map<String, Duration> sleeps() {
    return TestJournal.copyOf(journal.sleeps);
  }

  /** Returns the names of the signals that the handler has waited for so far, each with its timeout. */
  public Map<String, Optional<Duration>> waits() {
    return TestJournal.copyOf(journal.waits);
  }

  /** Returns each set of children that the handler has started so far, under its name. */
  public Map<String, Children<?>> startedChildren() {
    return TestJournal.copyOf(journal.children);
  }

  /** Returns the values that the handler has passed to {@link #progress} so far, with the oldest first. */
  public synchronized List<@Nullable Object> reportedProgress() {
    return Collections.unmodifiableList(new ArrayList<>(progress));
  }

  /** Cancels the job with the reason {@code removed}. */
  public void cancel() {
    cancel("removed");
  }

  /**
   * Cancels the job unless it is already cancelled, and runs the actions of {@link #onCancel} on this thread. Unlike a
   * worker, it interrupts no thread. If actions throw, it throws the first exception once all of them have run.
   *
   * @param reason one of the reasons that {@link Job#cancellation} lists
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
  public String idempotencyKey() {
    return idempotencyKey;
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

  /** Runs the function at once, and records its result for {@link #steps}. */
  @Override
  public <R, E extends Exception> R step(String name, Type resultType, StepFunction<R, E> function) throws E {
    return journal.step(name, function);
  }

  /** Returns at once, and records the time for {@link #sleeps}. */
  @Override
  public void sleep(String name, Duration time) {
    journal.sleeps.put(name, Objects.requireNonNull(time, "time"));
  }

  @Override
  public boolean waitFor(String name, Duration timeout) {
    return journal.hasSignal(name, Objects.requireNonNull(timeout, "timeout"));
  }

  @Override
  public <V> V waitFor(String name, Type type) {
    journal.hasSignal(name, null);
    return journal.signal(name);
  }

  @Override
  public <V> Optional<V> waitFor(String name, Type type, Duration timeout) {
    if (!waitFor(name, timeout)) return Optional.empty();
    V value = journal.signal(name);
    if (value == null) throw new DataException("the value of the signal " + name + " is null", null);
    return Optional.of(value);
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
    return "job " + id() + " of " + queue + " (attempt " + delivery + ")";
  }

  private static String named(String text, String what) {
    if (Objects.requireNonNull(text, what).isEmpty()) throw new IllegalArgumentException(what + " is empty");
    return text;
  }
}
