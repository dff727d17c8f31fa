// A job on the thread of its handler.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.JavaType;
import com.google.protobuf.ByteString;
import io.slotcast.internal.Handover;
import io.slotcast.internal.Log;
import io.slotcast.internal.LogContext;
import io.slotcast.internal.Thrown;
import java.lang.reflect.Type;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import slotcast.v1.Work.CellAnswer;
import slotcast.v1.Work.JobOutcome;
import slotcast.v1.Work.JobStart;
import slotcast.v1.Work.LateBranch;
import slotcast.v1.Work.LeasedJob;
import slotcast.v1.Work.SignalWait;

/** One delivery of a job to a worker: runs the handler, and turns its end into an outcome. */
final class Attempt<T> implements Job<T>, Handover.Attempt {
  /** Like all outcomes here, it gets its token only when it is sent. */
  static final JobOutcome DONE = JobOutcome.newBuilder().setDone(ByteString.EMPTY).build();
  private static final Log LOG = new Log(Worker.class);
  private static final int RESULT_BYTES_MAX = 1 << 20;
  private static final int PROGRESS_BYTES_MAX = 1 << 10;

  /** What a worker does with the jobs of one queue. */
  record Task<T>(Json json, JavaType type, String group, InetSocketAddress server, List<JobMiddleware> middleware,
      JobFunction<T> handler, @Nullable BiConsumer<Throwable, Job<?>> onFailure) {}

  /** What an attempt needs from its worker. Any thread may call it. */
  interface Host {
    void started(Attempt<?> attempt);

    /** It has progress to take, and had none before. */
    void progressed(Attempt<?> attempt);

    void ask(Attempt<?> attempt, CellQuestions.Question question);

    void late(LateBranch branch);

    /** Runs the user's code, which must not hold up the worker's thread. */
    void spawn(Runnable task);
  }

  final @Nullable LeasedSeries series;
  /** Its place in the series, from 0. */
  final int index;

  // These belong to HeldJobs.
  @Nullable JobOutcome outcome;
  /** Its latest progress. */
  @Nullable ByteString reported;
  boolean hasToldStart;

  /** In a series, this is what all its jobs share. */
  private final LeasedJob job;
  private final Task<T> task;
  private final Host host;
  private final AtomicReference<@Nullable ByteString> untaken = new AtomicReference<>();
  private @Nullable T data;
  private volatile @Nullable String cancellation;
  /** The {@link System#nanoTime} at which the handler began. Only jobs with a time limit have it. */
  private volatile @Nullable Long startedAt;
  /** The time at which it ended. A later call repeats the start, and must not count the time since. */
  private volatile @Nullable Long endedAt;

  /** The MDC in which the handler has failed. Middleware has removed its values by the time of the report. */
  private volatile @Nullable LogContext failedIn;
  /** The first step or wait makes it, under the lock of `threads`. */
  private volatile @Nullable Journal journal;
  private volatile Handover.@Nullable Around aroundSteps;

  // These fields are guarded by `threads`, which no user can lock.
  /** The threads that run the handler now. A cancellation interrupts them. */
  private final List<Thread> threads = new ArrayList<>(1);
  private final List<Runnable> cancelActions = new ArrayList<>();
  /** The future that the handler has returned. */
  private @Nullable Future<?> awaited;
  private boolean isAbandoned;
  private boolean hasEnded;

  Attempt(LeasedJob job, Task<T> task, Host host) {
    this(job, null, 0, task, host);
  }

  Attempt(LeasedSeries series, int index, Task<T> task, Host host) {
    this(series.common, series, index, task, host);
  }

  private Attempt(LeasedJob job, @Nullable LeasedSeries series, int index, Task<T> task, Host host) {
    this.job = job;
    this.series = series;
    this.index = index;
    this.task = task;
    this.host = host;
  }

  String token() {
    return filled(job.getToken());
  }

  boolean hasRecap() {
    return job.getHasRecap();
  }

  private String filled(String text) {
    return series == null ? text : LeasedSeries.fill(text, job.getFirst() + index);
  }

  private String givenId() {
    return series == null ? job.getId() : series.id(index);
  }

  @Override
  public T data() {
    return data;
  }

  @Override
  public String id() {
    String id = givenId();
    return id.isEmpty() ? entryId() : id;
  }

  @Override
  public String entryId() {
    return filled(job.getEntry());
  }

  @Override
  public String idempotencyKey() {
    String key = job.getIdempotencyKey();
    if (key.isEmpty()) throw new IllegalStateException("the node has sent no idempotency key: upgrade all nodes first");
    return filled(key);
  }

  @Override
  public String queue() {
    return job.getQueue();
  }

  @Override
  public String tenant() {
    return job.getTenant();
  }

  @Override
  public String group() {
    return task.group();
  }

  @Override
  public Optional<InetSocketAddress> server() {
    return Optional.of(task.server());
  }

  @Override
  public int delivery() {
    return job.getDelivery();
  }

  @Override
  public Map<String, String> fields() {
    return Collections.unmodifiableMap(series == null ? Values.fields(job.getFieldsList()) : series.fields(index));
  }

  @Override
  public void progress(@Nullable Object value) {
    ByteString text = task.json().write("the progress", value, PROGRESS_BYTES_MAX);
    if (!givenId().isEmpty() && untaken.getAndSet(text) == null) host.progressed(this);
  }

  /** Returns the latest progress, unless it has been taken already. */
  @Nullable ByteString takeProgress() {
    return untaken.get() == null ? null : untaken.getAndSet(null);
  }

  @Override
  public <R, E extends Exception> R step(String name, Type resultType, StepFunction<R, E> function) throws E {
    return step(name, resultType, Objects.requireNonNull(function, "function").getClass().getClassLoader(), function);
  }

  /** The lambda of the default method would hide the class loader of the action. */
  @Override
  public <E extends Exception> void step(String name, StepAction<E> action) throws E {
    ClassLoader loader = Objects.requireNonNull(action, "action").getClass().getClassLoader();
    this.<Void, E>step(name, Void.class, loader, () -> {
      action.run();
      return null;
    });
  }

  private <R, E extends Exception> R step(
      String name, Type resultType, @Nullable ClassLoader loader, StepFunction<R, E> function) throws E {
    Handover.Around around = aroundSteps;
    StepFunction<?, E> wrapped = around == null ? function : () -> around.<E>run(function::run);
    return journal().<R, E>step(name, task.json().typeOf(resultType), loader, wrapped);
  }

  @Override
  public void sleep(String name, Duration time) {
    Journal own = journal();
    own.call(name, call -> own.ask(call, call.request().setSleep(Values.wire(time))));
  }

  @Override
  public boolean waitFor(String name, Duration timeout) {
    return signal(name, SignalWait.newBuilder().setTimeout(Values.wire(timeout))).hasValue();
  }

  @Override
  public <V> V waitFor(String name, Type type) {
    JavaType valueType = task.json().typeOf(type);
    return task.json().readSignal(name, signal(name, SignalWait.newBuilder()).getValue(), valueType);
  }

  @Override
  public <V> Optional<V> waitFor(String name, Type type, Duration timeout) {
    JavaType valueType = task.json().typeOf(type);
    CellAnswer answer = signal(name, SignalWait.newBuilder().setTimeout(Values.wire(timeout)));
    if (!answer.hasValue()) return Optional.empty();
    V value = task.json().readSignal(name, answer.getValue(), valueType);
    if (value == null) throw new DataException("the value of the signal " + name + " is null", null);
    return Optional.of(value);
  }

  private CellAnswer signal(String name, SignalWait.Builder wait) {
    Journal own = journal();
    return own.call(name, call -> own.ask(call, call.request().setSignal(wait)));
  }

  @Override
  public <R> List<R> children(String name, Children<?> children, Type resultType) {
    var call = new ChildrenCall(this, journal(), task, children, task.json().typeOf(resultType));
    return journal().<List<R>, RuntimeException>call(name, call::run);
  }

  List<Thread> threads() {
    synchronized (threads) {
      return List.copyOf(threads);
    }
  }

  private Journal journal() {
    synchronized (threads) {
      if (journal == null) {
        journal = new Journal(this, host, task.json());
        if (hasEnded) journal.close();
      }
      return journal;
    }
  }

  @Override
  public boolean isStopped() {
    return journal != null && journal.isStopped();
  }

  /** Returns what the journal puts in place of the handler's end, if anything. */
  private @Nullable Throwable settle(@Nullable Throwable error) {
    return journal == null ? null : journal.settle(error);
  }

  @Override
  public void aroundSteps(Handover.Around around) {
    aroundSteps = around;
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
    synchronized (threads) {
      if (!isCancelled()) {
        cancelActions.add(action);
        return;
      }
    }
    action.run();
  }

  @Override
  public String toString() {
    return "job " + id() + " of " + queue() + " (attempt " + delivery() + ")";
  }

  void cancel(String reason) {
    synchronized (threads) {
      if (isCancelled()) return;
      cancellation = reason;
      if (awaited != null && !awaited.isDone() && !isAbandoned) {
        LOG.warn("The {}. It counts as running until its future ends: see Job.onCancel", whyCancelled());
      } else if (!threads.isEmpty() || awaited != null) {
        LOG.warn("The {}", whyCancelled());
      }
      threads.forEach(Thread::interrupt);
    }
    cancelActions.forEach(host::spawn);
  }

  String whyCancelled() {
    return this + " is cancelled, because " + switch (cancellation) {
      case "timeout" -> "it has reached its time limit";
      case "removed" -> "it was removed";
      case "lost" -> "its lease is lost, and another worker may have it";
      case "shutdown" -> "its worker was closed, and gives it back";
      default -> "of: " + cancellation;
    };
  }

  /**
   * Cancels the attempt for a worker that will not wait for it, and so cancels its future too. A mere cancellation must
   * not do that: a cancelled future ends at once while its work goes on, and the next job would run beside it.
   */
  void abandon(String reason) {
    Future<?> future;
    synchronized (threads) {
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
        .setToken(token()).setElapsed(Values.wire(Duration.ofNanos(Math.max(0, until - at)))).build());
  }

  /** Whether its handler, which has ended, has taken longer than its time limit. */
  boolean isOverdue() {
    return startedAt != null && Duration.ofNanos(endedAt - startedAt).compareTo(Values.duration(job.getTimeout())) > 0;
  }

  static JobOutcome released(Duration delay) {
    return JobOutcome.newBuilder().setReleased(Values.wire(delay)).build();
  }

  static JobOutcome failed(Throwable error) {
    return JobOutcome.newBuilder().setFailed(Thrown.reasonOf(error)).setFailure(Thrown.describe(error)).build();
  }

  boolean keepsResult() {
    return job.getKeepResult();
  }

  JobOutcome run() {
    try {
      data = task.json().readData(series == null ? job.getData() : series.data(index), task.type());
    } catch (DataException e) {
      // The error may quote the data, so only the dead letter has it.
      LOG.error("The {} is dead: its data does not fit {}", this, task.type().toCanonical());
      return rejected(e);
    }
    Object result = null;
    Throwable error = null;
    try {
      result = handle();
    } catch (Throwable e) {
      error = e;
    }
    synchronized (threads) {
      hasEnded = true;
    }
    if (journal != null) journal.close();
    Throwable verdict = settle(error);
    if (job.hasTimeout()) endedAt = System.nanoTime();
    // A cancelled handler may have returned with its work undone.
    if (isCancelled()) return released(Duration.ZERO);
    if (verdict instanceof ParkedException) return journal.parkedOutcome();
    // Middleware may have wrapped that error.
    if (verdict != null && !StepErrors.search(error, each -> each == Thrown.unwrap(verdict))) error = verdict;
    if (error == null) return done(result);
    JobOutcome outcome = outcomeOf(Thrown.unwrap(error));
    return journal == null ? outcome : journal.withErrors(outcome);
  }

  private @Nullable Object handle() throws Exception {
    JobFunction<T> handler = task.handler();
    return valueOf(handler instanceof Handover ? handler.apply(this) : handleHere(() -> handler.apply(this)));
  }

  @Override
  public @Nullable Object handleHere(Callable<@Nullable Object> handler) throws Exception {
    // The worker resets only its own threads.
    LogContext before = task.handler() instanceof Handover ? LogContext.current() : null;
    try {
      if (task.middleware().isEmpty()) return runHere(handler);
      return CompletableFuture.completedFuture(runHere(() -> through(0, handler)));
    } finally {
      if (before != null) before.restore();
    }
  }

  /** Runs the middleware from this index on, around the handler. */
  private @Nullable Object through(int index, Callable<@Nullable Object> handler) throws Exception {
    if (index == task.middleware().size()) return innermost(handler);
    JobMiddleware middleware = task.middleware().get(index);
    var turn = new Turn(middleware);
    Object result;
    try {
      result = middleware.handle(this, () -> {
        turn.callNext();
        return through(index + 1, handler);
      });
    } finally {
      turn.end();
    }
    turn.requireCalled();
    return result;
  }

  /** Shows middleware what becomes of the job: the value or the error of a future, parking or the cancellation. */
  private @Nullable Object innermost(Callable<@Nullable Object> handler) throws Exception {
    Object result = null;
    Throwable error = null;
    try {
      result = valueOf(handler.call());
    } catch (Throwable thrown) {
      error = thrown;
      failedIn = LogContext.current();
    }
    Throwable verdict = settle(error);
    if (verdict != null) error = verdict;
    if (error == null && !isCancelled()) return result;
    if (error != null) {
      error = Thrown.unwrap(error);
      // Middleware need not know the wrappers and groups that a postponement may come in.
      Duration delay = error instanceof RetryLaterException ? null : Verdict.of(error).delay();
      if (delay != null) error = new RetryLaterException(delay);
    }
    if (isCancelled()) error = new CancellationException(whyCancelled()).initCause(error);
    if (error instanceof Error fatal) throw fatal;
    throw error instanceof Exception exception ? exception : new CompletionException(error);
  }

  private @Nullable Object valueOf(@Nullable Object result) throws ExecutionException {
    while (result instanceof CompletionStage || result instanceof Future) {
      result = await(result instanceof CompletionStage<?> stage ? stage.toCompletableFuture() : (Future<?>) result);
    }
    return result;
  }

  private @Nullable Object runHere(Callable<@Nullable Object> work) throws Exception {
    Thread thread = Thread.currentThread();
    synchronized (threads) {
      if (isCancelled()) throw new CancellationException(whyCancelled());
      threads.add(thread);
    }
    try {
      if (job.hasTimeout() && startedAt == null) {
        startedAt = System.nanoTime();
        host.started(this);
      }
      return work.call();
    } finally {
      synchronized (threads) {
        threads.remove(thread);
        // The thread's next task must not be interrupted.
        if (isCancelled()) Thread.interrupted();
      }
    }
  }

  /** Outlasts interrupts, because the job runs for as long as its future does. */
  private @Nullable Object await(Future<?> future) throws ExecutionException {
    boolean isTooLate;
    synchronized (threads) {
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
    if (!job.getKeepResult()) return DONE;
    try {
      return JobOutcome.newBuilder().setDone(task.json().write("the result", result, RESULT_BYTES_MAX)).build();
    } catch (RuntimeException | StackOverflowError e) {
      LOG.error("The result of the {} is dropped: {}", this, Thrown.reasonOf(e));
      return JobOutcome.newBuilder().setDoneWithoutResult(Thrown.reasonOf(e)).build();
    }
  }

  private JobOutcome outcomeOf(Throwable error) {
    Verdict verdict = Verdict.of(error);
    if (verdict.delay() != null) return released(verdict.delay());
    if (failedIn != null) failedIn.restore();
    try {
      if (task.onFailure() == null) LOG.error("The {} has failed", this, error);
      else task.onFailure().accept(error, this);
    } catch (Throwable e) {
      LOG.error("The {} has failed", this, error);
      if (e != error) LOG.error("onFailure has failed for the {}", this, e);
    }
    return verdict.isUnrecoverable() ? rejected(error) : failed(error);
  }

  private static JobOutcome rejected(Throwable error) {
    return JobOutcome.newBuilder().setRejected(Thrown.reasonOf(error)).setFailure(Thrown.describe(error)).build();
  }
}
