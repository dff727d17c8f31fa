// A worker from its start to its end.

package io.slotcast.jobs;

import com.google.protobuf.ByteString;
import io.slotcast.SlotcastException;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Log;
import io.slotcast.internal.LogContext;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import slotcast.v1.Work.JobOutcome;
import slotcast.v1.Work.JobServiceWorkResponse;
import slotcast.v1.Work.LateBranch;
import slotcast.v1.Work.LeasedJob;
import slotcast.v1.Work.WorkOpen;

/**
 * A running worker, which {@link JobQueue#work} and {@link JobQueue#serve} return. It keeps working when a node fails,
 * and keeps the JVM alive until you close it. It ends by itself only after a permanent error, such as a missing
 * permission.
 */
public final class Worker implements AutoCloseable {
  private static final Log LOG = new Log(Worker.class);
  private static final ThreadLocal<Worker> HANDLING = new ThreadLocal<>();
  private static final String PROCESS = hostName() + "-" + ProcessHandle.current().pid();
  private static final long NEVER = Long.MAX_VALUE / 2;
  /** Progress waits this long for a newer value, since each one that is sent is a write. */
  private static final long PROGRESS_DELAY_MS = 50;
  private static final long ONE_THREAD_MS = 1;
  /** On a busy machine, that thread may wait this long for a core. More threads would only wait with it. */
  private static final long FIRST_JOB_MS = 10;
  private static final long LINGER_MS = 2;
  private static final long BUSY_EXECUTOR_MS = 100;
  private static final long WARN_EVERY_MS = 60_000;
  /** How long closing waits for a node if the worker holds no job. */
  private static final long GOODBYE_MS = 2000;

  private final Cluster cluster;
  private final Map<String, Attempt.Task<?>> tasks;
  private final CompletableFuture<Void> ready = new CompletableFuture<>();
  private final CompletableFuture<Void> closed = new CompletableFuture<>();
  private final CountDownLatch ended = new CountDownLatch(1);
  /** Tasks for the worker's thread. The concurrency bounds them, and those that meet here share a frame. */
  private final BlockingQueue<Runnable> inbox = new LinkedBlockingQueue<>();
  private final Attempt.Host host = new AttemptHost();
  private volatile boolean isClosing;
  private volatile boolean hasStopped;

  // These belong to the worker's thread.
  private final HeldJobs held = new HeldJobs();
  private final List<Attempt<?>> arrived = new ArrayList<>();
  private final WorkCall call;
  private long abandonAt = NEVER;
  private long drainedAt = NEVER;
  private long warnAt = Cluster.now();

  Worker(Cluster cluster, WorkOpen.Builder open, Map<String, Attempt.Task<?>> tasks) {
    this.cluster = cluster;
    this.tasks = tasks;
    open.setWorker(PROCESS + "-" + UUID.randomUUID().toString().substring(0, 8)).setReportsStarts(true);
    open.setTakesSeries(true).setTakesFullSeries(true).setTakesCells(true).setTakesStepErrors(true);
    call = new WorkCall(cluster, open, held, this::post, this::take);
  }

  /**
   * Returns a future that completes once the worker has stored its settings in its queues. The future fails if the
   * worker ends before that.
   */
  public CompletableFuture<Void> ready() {
    return cluster.handOver(ready.copy());
  }

  /**
   * Returns a future that completes once the worker has ended. If an error has ended the worker, the future fails with
   * that error, which is also logged.
   */
  public CompletableFuture<Void> closed() {
    return closed.copy();
  }

  /** Begins to close the worker as {@link #close()} does, and returns the future of {@link #closed} without waiting. */
  public CompletableFuture<Void> closeAsync() {
    isClosing = true;
    post(() -> {});
    return closed();
  }

  /**
   * Stops taking jobs, and waits until the running ones are finished and acknowledged. If the cluster is down, the
   * worker gives up its last acknowledgements after the client's deadline. If one of the worker's own handlers calls
   * this method, it does not wait.
   */
  @Override
  public void close() {
    closeAsync();
    try {
      if (HANDLING.get() != this && !closed.isDone()) ended.await();
    } catch (InterruptedException interrupt) {
      post(() -> abandonAt = Cluster.now());
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Stops taking jobs, and waits for the running ones for at most this long. Jobs that are still running then are
   * cancelled, and go to other workers. Those attempts do not count.
   */
  public void close(Duration timeout) {
    long at = Cluster.now() + TimeUnit.NANOSECONDS.toMillis(Values.nanos("the timeout", timeout));
    isClosing = true;
    post(() -> abandonAt = Math.min(abandonAt, at));
    close();
  }

  void start(Runnable onEnd) {
    var thread = new Thread(() -> {
      Throwable failure = null;
      try {
        loop();
        if (held.size() > 0) LOG.warn("{} jobs of {} are unconfirmed, and may run again", held.size(), tasks.keySet());
      } catch (Throwable error) {
        failure = error;
        LOG.error("A worker on {} has ended", tasks.keySet(), error);
      } finally {
        onEnd.run();
        end(failure);
      }
    }, "slotcast-worker-" + String.join(",", tasks.keySet()));
    thread.setDaemon(false);
    thread.start();
  }

  private void loop() throws InterruptedException {
    long deadlineMs = Math.min(TimeUnit.MILLISECONDS.convert(cluster.deadline()), Integer.MAX_VALUE);
    while (!isClosing || call.isOpen() || held.size() > 0) {
      long now = Cluster.now();
      if (now >= abandonAt) {
        held.abandon("shutdown");
        abandonAt = NEVER;
      }
      if (isClosing && !call.isOpen()) {
        // A handler waits for its answers without a limit, so closing would never end while the cluster is away.
        held.questions.waitingSince(now - deadlineMs).forEach(token -> held.cancel(token, "shutdown"));
      }
      if (isClosing && held.isIdle()) drainedAt = Math.min(drainedAt, now);
      long giveUpAt = drainedAt + (held.size() > 0 ? deadlineMs : GOODBYE_MS);
      if (now >= giveUpAt) return;
      call.advance(isClosing);
      Runnable first = inbox.poll(Math.min(call.dueAt(), Math.min(abandonAt, giveUpAt)) - now, TimeUnit.MILLISECONDS);
      if (first != null) first.run();
      runInbox();
      while (!arrived.isEmpty()) {
        dispatch();
        runInbox();
      }
    }
  }

  private void runInbox() {
    for (int count = inbox.size(); count > 0; count--) inbox.remove().run();
  }

  private void end(@Nullable Throwable failure) {
    held.abandon("lost");
    call.hangUp();
    hasStopped = true;
    post(() -> {});
    ready.completeExceptionally(failure == null ? new SlotcastException("the worker was closed") : failure);
    if (failure == null) closed.complete(null);
    else closed.completeExceptionally(failure);
    ended.countDown();
  }

  private void post(Runnable task) {
    inbox.add(task);
    if (!hasStopped) return;
    // gRPC must still get to free its last call.
    synchronized (inbox) {
      for (Runnable left = inbox.poll(); left != null; left = inbox.poll()) left.run();
    }
  }

  private void take(JobServiceWorkResponse frame) {
    frame.getConfirmedList().forEach(held::confirm);
    frame.getConfirmedSeriesList().forEach(held::confirm);
    frame.getCancelledList().forEach(each -> held.cancel(each.getToken(), each.getReason()));
    frame.getCellsList().forEach(held.questions::take);
    if (frame.getReady()) ready.complete(null);
    for (LeasedJob job : frame.getJobsList()) {
      Attempt.Task<?> task = tasks.get(job.getQueue());
      if (job.hasSeries()) {
        var series = new LeasedSeries(job);
        var attempts = new Attempt<?>[series.count];
        Arrays.setAll(attempts, index -> new Attempt<>(series, index, task, host));
        held.begin(series, attempts);
        for (Attempt<?> attempt : attempts) admit(attempt);
      } else {
        var attempt = new Attempt<>(job, task, host);
        held.begin(attempt);
        admit(attempt);
      }
    }
  }

  private void admit(Attempt<?> attempt) {
    if (isClosing) held.finish(attempt, Attempt.released(Duration.ZERO));
    else arrived.add(attempt);
  }

  /**
   * Waking a thread costs more than a short job, so one thread begins, and each job that is left after a moment gets
   * its own. They then have another moment to end together, since each frame of outcomes costs a node two writes.
   * The user's executor gets a task for each job, because it may give each task a thread or a context of its own.
   */
  private void dispatch() throws InterruptedException {
    Queue<Attempt<?>> unbegun = new ConcurrentLinkedQueue<>(arrived);
    var left = new CountDownLatch(arrived.size());
    boolean isAlone = arrived.size() == 1;
    boolean sharesThread = cluster.ownsExecutor();
    int count = arrived.size();
    arrived.clear();
    Runnable runner = () -> {
      for (var attempt = unbegun.poll(); attempt != null; attempt = sharesThread ? unbegun.poll() : null) {
        run(attempt);
        left.countDown();
      }
    };
    if (sharesThread) {
      Attempt<?> first = unbegun.peek();
      submit(runner, unbegun);
      long waited = 0;
      do {
        if (isAlone || left.await(ONE_THREAD_MS, TimeUnit.MILLISECONDS)) return;
        waited += ONE_THREAD_MS;
      } while (unbegun.peek() == first && waited < FIRST_JOB_MS);
      count = unbegun.size();
    }
    for (; count > 0 && !unbegun.isEmpty(); count--) submit(runner, unbegun);
    if (!isAlone) left.await(LINGER_MS, TimeUnit.MILLISECONDS);
  }

  private void submit(Runnable runner, Queue<Attempt<?>> unbegun) {
    try {
      cluster.runHandler(runner);
    } catch (RuntimeException | OutOfMemoryError refusal) {
      // Until then, a task that was accepted may still get to the job.
      cluster.after(BUSY_EXECUTOR_MS, () -> {
        Attempt<?> attempt = unbegun.poll();
        if (attempt != null) finish(attempt, Attempt.released(Duration.ZERO));
      });
      if (Cluster.now() < warnAt) return;
      warnAt = Cluster.now() + WARN_EVERY_MS;
      LOG.warn("The executor refuses jobs of {}, so they go back: {}", tasks.keySet(), refusal.toString());
    }
  }

  private void run(Attempt<?> attempt) {
    HANDLING.set(this);
    LogContext before = LogContext.current();
    try {
      finish(attempt, isClosing ? Attempt.released(Duration.ZERO) : attempt.run());
    } catch (Throwable error) {
      finish(attempt, Attempt.failed(error));
      LOG.error("The {} has failed outside its handler", attempt, error);
    } finally {
      HANDLING.set(null);
      // The next job of this thread must get neither the MDC nor an interrupt of this one.
      before.restore();
      Thread.interrupted();
    }
  }

  private void finish(Attempt<?> attempt, JobOutcome outcome) {
    post(() -> {
      takeProgress(attempt);
      held.finish(attempt, outcome);
    });
  }

  private void takeProgress(Attempt<?> attempt) {
    ByteString value = attempt.takeProgress();
    if (value != null) held.report(attempt, value);
  }

  private static String hostName() {
    try {
      return String.format("%.200s", InetAddress.getLocalHost().getHostName());
    } catch (UnknownHostException unresolved) {
      return "java";
    }
  }

  private final class AttemptHost implements Attempt.Host {
    @Override
    public void started(Attempt<?> attempt) {
      post(() -> held.started(attempt));
    }

    @Override
    public void progressed(Attempt<?> attempt) {
      cluster.after(PROGRESS_DELAY_MS, () -> post(() -> takeProgress(attempt)));
    }

    @Override
    public void ask(Attempt<?> attempt, CellQuestions.Question question) {
      post(() -> held.ask(attempt, question));
    }

    @Override
    public void late(LateBranch branch) {
      post(() -> held.questions.late.add(branch));
    }

    @Override
    public void spawn(Runnable task) {
      cluster.spawn(() -> {
        try {
          task.run();
        } catch (RuntimeException error) {
          LOG.error("Cancelling a job of {} has failed", tasks.keySet(), error);
        }
      });
    }
  }
}
