// A job on the thread of its handler.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.JavaType;
import com.google.protobuf.ByteString;
import io.slotcast.internal.Handover;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import slotcast.v1.Work.JobOutcome;
import slotcast.v1.Work.JobStart;
import slotcast.v1.Work.LeasedJob;

/** One delivery of a job to a worker: runs the handler, and turns its end into an outcome. */
final class Attempt<T> implements Job<T>, Handover.Attempt {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final int RESULT_BYTES_MAX = 1 << 20;
  private static final int PROGRESS_BYTES_MAX = 1 << 10;
  /** A node keeps at most as many bytes. */
  private static final int REASON_CHARS_MAX = 256;

  /** What a worker does with the jobs of one queue. */
  record Task<T>(Json json, JavaType type, JobFunction<T> handler, @Nullable BiConsumer<Throwable, Job<?>> onFailure) {}

  /** What an attempt needs from its worker. Any thread may call it. */
  interface Host {
    void started(String token);

    void progressed(String token, ByteString value);

    /** Runs the user's code, which must not hold up the worker's thread. */
    void spawn(Runnable task);
  }

  private final LeasedJob job;
  private final Task<T> task;
  private final Host host;
  private @Nullable T data;
  private volatile @Nullable String cancellation;
  /** The {@link System#nanoTime} at which the handler began. Only jobs with a time limit have it. */
  private volatile @Nullable Long startedAt;
  /** The time at which it ended. A later call repeats the start, and must not count the time since. */
  private volatile @Nullable Long endedAt;

  // These fields are guarded by `job`, which no user can lock.
  /** The threads that run the handler now. A cancellation interrupts them. */
  private final List<Thread> threads = new ArrayList<>();
  private final List<Runnable> cancelActions = new ArrayList<>();
  /** The future that the handler has returned. */
  private @Nullable Future<?> awaited;
  private boolean isAbandoned;

  Attempt(LeasedJob job, Task<T> task, Host host) {
    this.job = job;
    this.task = task;
    this.host = host;
  }

  @Override
  public T data() {
    return data;
  }

  @Override
  public String id() {
    return job.getId().isEmpty() ? job.getEntry() : job.getId();
  }

  @Override
  public String entryId() {
    return job.getEntry();
  }

  @Override
  public String queue() {
    return job.getQueue();
  }

  @Override
  public int delivery() {
    return job.getDelivery();
  }

  @Override
  public Map<String, String> fields() {
    var fields = new LinkedHashMap<String, String>();
    job.getFieldsList().forEach(f -> fields.putIfAbsent(f.getName().toStringUtf8(), f.getValue().toStringUtf8()));
    return Collections.unmodifiableMap(fields);
  }

  @Override
  public void progress(@Nullable Object value) {
    ByteString text = task.json().write("the progress", value, PROGRESS_BYTES_MAX);
    if (!job.getId().isEmpty()) {
      host.progressed(job.getToken(), text);
    }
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
    synchronized (job) {
      if (!isCancelled()) {
        cancelActions.add(action);
        return;
      }
    }
    action.run();
  }

  @Override
  public String toString() {
    return "job " + id() + " of " + queue() + " (delivery " + delivery() + ")";
  }

  void cancel(String reason) {
    synchronized (job) {
      if (isCancelled()) return;
      cancellation = reason;
      if (!threads.isEmpty()) {
        LOG.warn("The {} is cancelled: {}", this, reason);
      } else if (awaited != null && !isAbandoned) {
        LOG.warn("The {} is cancelled: {}. It counts as running until its future ends: see Job.onCancel", this, reason);
      }
      threads.forEach(Thread::interrupt);
    }
    cancelActions.forEach(host::spawn);
  }

  /**
   * Cancels the attempt for a worker that will not wait for it, and so cancels its future too. A mere cancellation must
   * not do that: a cancelled future ends at once while its work goes on, and the next job would run beside it.
   */
  void abandon(String reason) {
    Future<?> future;
    synchronized (job) {
      isAbandoned = true;
      future = awaited;
    }
    cancel(reason);
    if (future != null) host.spawn(() -> future.cancel(true));
  }

  /** Tells how long the handler has run. Empty if it has not begun, or if the job has no time limit. */
  Optional<JobStart> start() {
    long until = Objects.requireNonNullElseGet(endedAt, System::nanoTime);
    return Optional.ofNullable(startedAt).map(at -> JobStart.newBuilder()
        .setToken(job.getToken()).setElapsed(Values.wire(Duration.ofNanos(Math.max(0, until - at)))).build());
  }

  JobOutcome released(Duration delay) {
    return outcome().setReleased(Values.wire(delay)).build();
  }

  JobOutcome failed(String reason) {
    return outcome().setFailed(reason).build();
  }

  JobOutcome run() {
    try {
      data = task.json().readData(job.getData(), task.type());
    } catch (DataException e) {
      LOG.error("The {} becomes a dead letter: {}", this, reasonOf(e));
      return outcome().setRejected(reasonOf(e)).build();
    }
    Object result;
    try {
      result = handle();
    } catch (Throwable e) {
      return isCancelled() ? released(Duration.ZERO) : outcomeOf(e);
    } finally {
      endedAt = System.nanoTime();
    }
    // A cancelled handler may have returned with its work undone.
    return isCancelled() ? released(Duration.ZERO) : done(result);
  }

  private @Nullable Object handle() throws Exception {
    JobFunction<T> handler = task.handler();
    Object result = handler instanceof Handover ? handler.apply(this) : runHere(() -> handler.apply(this));
    while (result instanceof CompletionStage || result instanceof Future) {
      result = await(result instanceof CompletionStage<?> stage ? stage.toCompletableFuture() : (Future<?>) result);
    }
    return result;
  }

  @Override
  public <E extends Throwable> @Nullable Object runHere(Handover.Work<E> work) throws E {
    Thread thread = Thread.currentThread();
    synchronized (job) {
      if (isCancelled()) throw new CancellationException(cancellation);
      threads.add(thread);
    }
    try {
      if (job.hasTimeout() && startedAt == null) {
        startedAt = System.nanoTime();
        host.started(job.getToken());
      }
      return work.run();
    } finally {
      synchronized (job) {
        threads.remove(thread);
        // The thread's next task must not be interrupted.
        if (isCancelled()) Thread.interrupted();
      }
    }
  }

  /** Outlasts interrupts, because the job runs for as long as its future does. */
  private @Nullable Object await(Future<?> future) throws ExecutionException {
    boolean isTooLate;
    synchronized (job) {
      awaited = future;
      isTooLate = isAbandoned;
    }
    if (isTooLate) future.cancel(true);
    boolean wasInterrupted = false;
    try {
      while (true) {
        try {
          return future.get();
        } catch (InterruptedException interrupt) {
          wasInterrupted = true;
        }
      }
    } finally {
      if (wasInterrupted) Thread.currentThread().interrupt();
    }
  }

  private JobOutcome done(@Nullable Object result) {
    if (!job.getKeepResult()) {
      return outcome().setDone(ByteString.EMPTY).build();
    }
    try {
      return outcome().setDone(task.json().write("the result", result, RESULT_BYTES_MAX)).build();
    } catch (RuntimeException | StackOverflowError e) {
      LOG.error("The result of the {} is dropped: {}", this, reasonOf(e));
      return outcome().setDoneWithoutResult(reasonOf(e)).build();
    }
  }

  private JobOutcome outcomeOf(Throwable error) {
    if ((error instanceof CompletionException || error instanceof ExecutionException) && error.getCause() != null) {
      return outcomeOf(error.getCause());
    }
    if (error instanceof RetryLaterException later) {
      return released(later.delay());
    }
    try {
      if (task.onFailure() == null) {
        LOG.error("The {} has failed", this, error);
      } else {
        task.onFailure().accept(error, this);
      }
    } catch (RuntimeException e) {
      LOG.error("onFailure has failed for the {}", this, e);
    }
    String reason = reasonOf(error);
    return error instanceof UnrecoverableException ? outcome().setRejected(reason).build() : failed(reason);
  }

  private JobOutcome.Builder outcome() {
    return JobOutcome.newBuilder().setToken(job.getToken());
  }

  /** A message of one word, such as a path, says little without its class. */
  private static String reasonOf(Throwable error) {
    String message = Objects.requireNonNullElse(error.getMessage(), "");
    boolean saysEnough = message.contains(" ") || error instanceof UnrecoverableException && !message.isEmpty();
    int[] kept = (saysEnough ? message : error.toString()).codePoints().limit(REASON_CHARS_MAX).toArray();
    return new String(kept, 0, kept.length);
  }
}
