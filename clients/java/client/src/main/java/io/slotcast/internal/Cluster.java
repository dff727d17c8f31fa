// The connections and threads of a client.

package io.slotcast.internal;

import io.grpc.ChannelCredentials;
import io.grpc.Metadata;
import io.slotcast.ClosedException;
import io.slotcast.InDoubtException;
import io.slotcast.Slotcast;
import io.slotcast.SlotcastException;
import io.slotcast.UnavailableException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** What commands, consumers, subscribers and queues share. */
public final class Cluster {
  /** The cluster version that has XADDMANY and AddBatch. */
  public static final int BATCH_VERSION = 15;
  private static final int UNKNOWN_VERSION = -1;
  private static final Log LOG = new Log(Slotcast.class);
  /** How long a close waits for the adds and appends that have begun. */
  private static final long CLOSE_MS = 10_000;
  /** How long it waits for their callbacks, which may be waiting for the thread that closes. */
  private static final long CALLBACKS_MS = 1000;
  private static final long FOR_EVER_MS = Long.MAX_VALUE / 4;

  public final Writes writes = new Writes();
  public final Callbacks callbacks = new Callbacks(this);
  /** The first address, which stands for the cluster in spans. */
  public final InetSocketAddress server;
  final Slots slots;
  final Unreached unreached = new Unreached();
  final AtomicLong redirects = new AtomicLong();
  final Set<Operation> operations = ConcurrentHashMap.newKeySet();

  private final List<String> seeds;
  private final ChannelCredentials credentials;
  private final Metadata headers;
  private final Duration deadline;
  private final Executor executor;
  private final ThreadPoolExecutor pool = new ThreadPoolExecutor(
      0, Integer.MAX_VALUE, 1, TimeUnit.MINUTES, new SynchronousQueue<>(), threads("slotcast-"));
  private final ScheduledThreadPoolExecutor scheduler =
      new ScheduledThreadPoolExecutor(1, threads("slotcast-timer-"), new ThreadPoolExecutor.DiscardPolicy());
  private final Map<String, Node> nodes = new HashMap<>();
  /** Includes replaced nodes that still have calls. */
  private final Set<Node> watched = ConcurrentHashMap.newKeySet();
  private volatile boolean closed;
  private volatile boolean isDiscovering;
  private volatile int version = UNKNOWN_VERSION;

  public Cluster(List<String> seeds, ChannelCredentials credentials, Metadata headers, @Nullable Executor executor,
      Duration deadline) {
    Channels.check();
    this.seeds = seeds.stream().distinct().toList();
    String[] first = seeds.get(0).split("]?:(?=\\d+$)");
    server = InetSocketAddress.createUnresolved(first[0].replace("[", ""), Integer.parseInt(first[1]));
    this.credentials = credentials;
    this.headers = headers;
    this.executor = executor == null ? pool : executor;
    this.deadline = deadline;
    slots = new Slots(this.seeds);
    seeds.forEach(unreached::addSeed);
    scheduler.setRemoveOnCancelPolicy(true);
    scheduler.scheduleWithFixedDelay(() -> {
      // The first contact has the whole deadline, since a JVM that has just started is slow.
      if (isDiscovering) return;
      watched.removeIf(Node::isTerminated);
      watched.forEach(Node::watch);
    }, 1, 1, TimeUnit.SECONDS);
  }

  private static ThreadFactory threads(String prefix) {
    var count = new AtomicInteger();
    return task -> {
      // The thread that happens to start another one may be running a job, whose context must not be inherited.
      var thread = new Thread(null, task, prefix + count.incrementAndGet(), 0, false);
      // Such a thread would have the class loader of the system, which may lack the application.
      thread.setContextClassLoader(Thread.currentThread().getContextClassLoader());
      thread.setDaemon(true);
      return thread;
    };
  }

  public void discover() {
    isDiscovering = true;
    await(new Discovery(this).start(seeds));
    isDiscovering = false;
  }

  public synchronized Node node(String address) {
    if (closed) throw new ClosedException();
    Node node = nodes.get(address);
    if (node == null || !node.isUsable()) {
      nodes.values().removeIf(each -> !each.isUsable());
      node = new Node(this, address, credentials, headers);
      nodes.put(address, node);
      watched.add(node);
    }
    return node;
  }

  /** Makes attempts at the leader of a slot. Cancelling the future cancels that of the running attempt. */
  public <T> CompletableFuture<T> repeat(
      int slot, Safety safety, Duration limit, Function<Node, CompletableFuture<T>> attempt) {
    return new Attempts<>(this, slot, safety, limit, false, attempt).start();
  }

  /** Makes the attempts of an add, which go on while the client closes. */
  public <T> CompletableFuture<T> repeatAdd(int slot, Duration limit, Function<Node, CompletableFuture<T>> attempt) {
    return new Attempts<>(this, slot, Safety.MARKED, limit, true, attempt).start();
  }

  public CompletableFuture<Void> ping() {
    return repeat(Slots.NONE, Safety.REPEATABLE, deadline, Node::learnTopology);
  }

  /** Takes the cluster version that a node has told. Its map may lag, but 0 means a node that knows no batches. */
  public void learnVersion(int told) {
    if (told > version || told == 0) version = told;
  }

  boolean knowsVersion() {
    return version != UNKNOWN_VERSION;
  }

  public boolean hasBatches() {
    return hasVersion(BATCH_VERSION);
  }

  public boolean hasVersion(int least) {
    return version >= least;
  }

  boolean isClosing() {
    return writes.isRefusing;
  }

  boolean isClosed() {
    return closed;
  }

  public Slots slots() {
    return slots;
  }

  public Duration deadline() {
    return deadline;
  }

  public long redirects() {
    return redirects.get();
  }

  /** For handlers. */
  public Executor executor() {
    return executor;
  }

  /** Runs a handler. An executor that runs tasks in their caller would stop the renewal of leases. */
  public void runHandler(Runnable task) {
    Thread caller = Thread.currentThread();
    executor.execute(() -> {
      if (Thread.currentThread() == caller) spawn(task);
      else task.run();
    });
  }

  /** Whether handlers run on the threads of the client. */
  public boolean ownsExecutor() {
    return executor == pool;
  }

  /** For tasks that never block. It drops them once the client is closed. */
  public ScheduledExecutorService scheduler() {
    return scheduler;
  }

  public Future<?> after(long ms, Runnable task) {
    return scheduler.schedule(task, ms, TimeUnit.MILLISECONDS);
  }

  /** Runs a task that may block. The user's executor is not used, since it may be full of handlers that wait for it. */
  public void spawn(Runnable task) {
    pool.execute(task);
  }

  /** Takes room for a call that began at {@code since}. It waits at most until the call's deadline. */
  public void takeRoom(Semaphore room, int amount, long since) {
    if (!room.hasQueuedThreads() && room.tryAcquire(amount)) return;
    try {
      if (room.tryAcquire(amount, since + deadline.toMillis() - now(), TimeUnit.MILLISECONDS)) return;
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
      throw new SlotcastException("the thread was interrupted before the write was sent", interrupt);
    }
    var cause = new UnavailableException("a wait for room, which unanswered writes have taken", null);
    throw Errors.expired(deadline.toMillis(), cause);
  }

  /** A future for the user, whose callbacks cannot hold up gRPC or the timers. */
  public <T> CompletableFuture<T> handOver(CompletableFuture<T> inner) {
    return handOver(inner, value -> value);
  }

  public <T, R extends @Nullable Object> CompletableFuture<R> handOver(
      CompletableFuture<T> inner, Function<T, R> convert) {
    var outer = new Outcome<R>(callbacks, null, now());
    inner.thenApply(convert).whenComplete((value, error) -> {
      outer.settle(value, error == null ? null : Errors.of(error));
      callbacks.deliver(List.of(outer));
    });
    outer.whenComplete((_, _) -> inner.cancel(false));
    return callbacks.pace(outer);
  }

  /** Blocks. An interrupt cancels the operation, and stays set. */
  public static <T extends @Nullable Object> T await(CompletableFuture<T> future) {
    try {
      return future.get();
    } catch (ExecutionException failure) {
      RuntimeException error = Errors.of(failure);
      // The caller's stack says more than that of a gRPC thread.
      if (error instanceof SlotcastException) error.fillInStackTrace();
      throw error;
    } catch (InterruptedException interrupt) {
      future.cancel(false);
      Thread.currentThread().interrupt();
      throw new InDoubtException(new SlotcastException("the thread was interrupted", interrupt));
    }
  }

  /** Monotonic milliseconds. */
  public static long now() {
    return System.nanoTime() / 1_000_000;
  }

  public void flush() {
    try {
      writes.await(FOR_EVER_MS, deadline.toMillis());
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
      throw new SlotcastException("the thread was interrupted before all writes had ended", interrupt);
    }
  }

  /** Ends all calls but adds and appends, waits a while for those, and disconnects. */
  public void close() {
    writes.isRefusing = true;
    callbacks.noteClosing();
    operations.stream().filter(each -> !each.isFlushed()).forEach(each -> each.giveUp(new ClosedException()));
    if (closed) return;
    awaitWrites(CLOSE_MS);
    long left = writes.unsettled();
    synchronized (this) {
      if (closed) return;
      closed = true;
    }
    if (left > 0) LOG.warn("The client is closed, and has given up {} unanswered adds and appends", left);
    operations.forEach(operation -> operation.giveUp(new ClosedException()));
    watched.forEach(node -> node.giveUp("the client is closed"));
    scheduler.shutdownNow();
    callbacks.noteClosing();
    // The pool still takes the futures that fail from now on, but keeps no idle thread.
    pool.setKeepAliveTime(1, TimeUnit.MILLISECONDS);
    if (left > 0) awaitWrites(CALLBACKS_MS);
  }

  private void awaitWrites(long ms) {
    try {
      writes.await(ms, CALLBACKS_MS);
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
    }
  }
}
