// The life of a reader. One thread runs all its events, so the state of subclasses needs no locks.

package io.slotcast;

import io.slotcast.internal.Cluster;
import io.slotcast.internal.Command;
import io.slotcast.internal.Commands;
import io.slotcast.internal.Errors;
import io.slotcast.internal.Log;
import io.slotcast.internal.LogContext;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import slotcast.v1.ReplyOuterClass.Reply;

/**
 * A running reader of a stream or of channels, which {@code consume}, {@code tail} and {@code subscribe} return. It
 * keeps the JVM alive until you close it, or until it meets a permanent error.
 */
public abstract sealed class Subscription implements AutoCloseable permits GroupConsumer, Subscriber, Tail {
  static final Log LOG = new Log(Subscription.class);
  private static final ThreadLocal<Subscription> HANDLING = new ThreadLocal<>();
  private static final long EXECUTOR_FULL_MS = 50;
  private static final Duration FOR_EVER = Duration.ofDays(36_500);

  final Cluster cluster;
  final String name;
  final CompletableFuture<Void> ready = new CompletableFuture<>();
  volatile boolean stopping;
  /** Handlers that have been given to the executor, and have not returned. */
  int running;

  private final CompletableFuture<Void> closed = new CompletableFuture<>();
  private final BlockingQueue<Runnable> events = new LinkedBlockingQueue<>();
  private volatile boolean abandoned;
  private @Nullable RuntimeException failure;
  private @Nullable Future<?> asking;

  Subscription(Cluster cluster, String name) {
    this.cluster = cluster;
    this.name = name;
  }

  /** Returns a future that completes when the reader has begun to read. It fails if the reader ends before that. */
  public CompletableFuture<Void> ready() {
    return cluster.handOver(ready.copy());
  }

  /**
   * Returns a future that completes when the reader has ended. It fails if a permanent error has ended the reader, such
   * as {@code NOGROUP} or {@code NOPERM}.
   */
  public CompletableFuture<Void> closed() {
    return cluster.handOver(closed.copy());
  }

  /** Stops reading, and waits for the running handlers. If one of those handlers is the caller, it does not wait. */
  @Override
  public void close() {
    stop();
    if (HANDLING.get() != this) closed.exceptionally(_ -> null).join();
  }

  /**
   * Stops reading, and waits for the running handlers for at most this long. The unfinished entries of a managed group
   * then go to other consumers.
   */
  public void close(Duration timeout) {
    Check.that(!timeout.isNegative(), "the timeout is negative");
    stop();
    Future<?> timer = after(TimeUnit.MILLISECONDS.convert(timeout), () -> abandoned = true);
    closed.whenComplete((_, _) -> timer.cancel(false));
    close();
  }

  abstract void begin();

  void stopReading() {}

  /** Runs last, and may block. */
  void end() {}

  void start(Runnable onEnd) {
    var thread = new Thread(() -> {
      guard(this::begin);
      while (!stopping) guard(this::runNext);
      if (asking != null) asking.cancel(false);
      guard(this::stopReading);
      while (running > 0 && !abandoned) guard(this::runNext);
      guard(this::end);
      onEnd.run();
      ready.completeExceptionally(failure == null ? new SlotcastException(name + " is closed") : failure);
      if (failure == null) closed.complete(null);
      else closed.completeExceptionally(failure);
    }, "slotcast-reader");
    thread.setDaemon(false);
    thread.start();
  }

  private void runNext() {
    try {
      events.take().run();
    } catch (InterruptedException interrupt) {
      stop();
    }
  }

  private void guard(Runnable step) {
    try {
      step.run();
    } catch (RuntimeException | Error error) {
      fail(Errors.of(error));
    }
  }

  void stop() {
    stopping = true;
    post(() -> {});
  }

  void fail(RuntimeException error) {
    if (failure == null) {
      failure = error;
      LOG.error("Stopping {}", name, error);
    }
    stop();
  }

  void post(Runnable event) {
    if (!closed.isDone()) events.add(event);
  }

  Future<?> after(long ms, Runnable event) {
    return cluster.after(ms, () -> post(event));
  }

  /** Repeats one command at a time, until it has an outcome or the subscription stops. */
  void ask(Commands commands, Command command, BiConsumer<Reply, @Nullable RuntimeException> then) {
    if (stopping) return;
    CompletableFuture<Reply> result = commands.run(command, FOR_EVER);
    asking = result;
    result.whenComplete((reply, error) -> post(() -> {
      if (!stopping) then.accept(reply, error == null ? null : Errors.of(error));
    }));
  }

  /** Runs the user's code on the executor, and then an event. */
  void dispatch(Runnable work, Runnable then) {
    running++;
    submit(() -> {
      HANDLING.set(this);
      LogContext before = LogContext.current();
      try {
        if (!abandoned) work.run();
      } finally {
        HANDLING.remove();
        before.restore();
        post(() -> {
          running--;
          then.run();
        });
      }
    });
  }

  private void submit(Runnable task) {
    try {
      cluster.runHandler(task);
    } catch (RejectedExecutionException refusal) {
      if (!stopping && cluster.executor() instanceof ExecutorService service && service.isShutdown()) {
        fail(new SlotcastException("the executor is shut down", refusal));
      }
      if (stopping) running--;
      else after(EXECUTOR_FULL_MS, () -> submit(task));
    }
  }
}
