// A job on the thread of its handler.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.JavaType;
import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import slotcast.v1.Work.JobOutcome;
import slotcast.v1.Work.LeasedJob;

/** One delivery of a job to a worker: runs the handler, and turns its end into an outcome. */
final class Attempt<T> implements Job<T> {
  private static final Logger LOG = LoggerFactory.getLogger(Worker.class);
  private static final int RESULT_BYTES_MAX = 1 << 20;
  private static final int PROGRESS_BYTES_MAX = 1 << 10;
  /** A node keeps at most as many bytes. */
  private static final int REASON_CHARS_MAX = 256;

  /** What a worker does with the jobs of one queue. */
  record Task<T>(Json json, JavaType type, JobFunction<T> handler, @Nullable BiConsumer<Throwable, Job<?>> onFailure) {}

  private final LeasedJob job;
  private final Task<T> task;
  private final BiConsumer<String, ByteString> onProgress;
  private @Nullable T data;
  private volatile @Nullable String cancellation;
  /** Set while the handler runs, and guarded by {@code job}, which no user can lock. */
  private @Nullable Thread thread;

  Attempt(LeasedJob job, Task<T> task, BiConsumer<String, ByteString> onProgress) {
    this.job = job;
    this.task = task;
    this.onProgress = onProgress;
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
    ByteString text = task.json().write("the progress", value, null, PROGRESS_BYTES_MAX);
    if (!job.getId().isEmpty()) {
      onProgress.accept(job.getToken(), text);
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
  public String toString() {
    return "job " + id() + " of " + queue() + " (delivery " + delivery() + ")";
  }

  void cancel(String reason) {
    synchronized (job) {
      if (cancellation == null) {
        cancellation = reason;
        if (thread != null) {
          LOG.warn("The {} is cancelled: {}", this, reason);
          thread.interrupt();
        }
      }
    }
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
    }
    // A cancelled handler may have returned with its work undone.
    return isCancelled() ? released(Duration.ZERO) : done(result);
  }

  private @Nullable Object handle() throws Exception {
    synchronized (job) {
      thread = Thread.currentThread();
    }
    try {
      Object result = isCancelled() ? null : task.handler().apply(this);
      return result instanceof Future<?> later ? later.get() : result;
    } finally {
      synchronized (job) {
        thread = null;
        if (isCancelled()) {
          // The thread's next task must not be interrupted.
          Thread.interrupted();
        }
      }
    }
  }

  private JobOutcome done(@Nullable Object result) {
    if (!job.getKeepResult()) {
      return outcome().setDone(ByteString.EMPTY).build();
    }
    try {
      return outcome().setDone(task.json().write("the result", result, null, RESULT_BYTES_MAX)).build();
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
