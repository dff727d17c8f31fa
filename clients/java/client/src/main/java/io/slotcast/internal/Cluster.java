// The connections and threads of a client.

package io.slotcast.internal;

import io.grpc.ChannelCredentials;
import io.grpc.Metadata;
import io.slotcast.ClosedException;
import io.slotcast.InDoubtException;
import io.slotcast.SlotcastException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;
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

  final Slots slots;
  final Unreached unreached = new Unreached();
  final AtomicLong redirects = new AtomicLong();
  final Set<Operation> operations = ConcurrentHashMap.newKeySet();

  private final List<String> seeds;
  private final ChannelCredentials credentials;
  private final Metadata headers;
  private final Duration deadline;
  private final Executor executor;
  private final ExecutorService pool = Executors.newCachedThreadPool(threads("slotcast-"));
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
      var thread = new Thread(task, prefix + count.incrementAndGet());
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
    return new Attempts<>(this, slot, safety, limit, attempt).start();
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
    return version >= BATCH_VERSION;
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

  /** For tasks that never block. It drops them once the client is closed. */
  public ScheduledExecutorService scheduler() {
    return scheduler;
  }

  public Future<?> after(long ms, Runnable task) {
    return scheduler.schedule(task, ms, TimeUnit.MILLISECONDS);
  }

  /** Runs a task that may block. The user's executor is not used, since it may be full of handlers that wait for it. */
  public void spawn(Runnable task) {
    try {
      pool.execute(task);
    } catch (RejectedExecutionException afterClose) {
      task.run();
    }
  }

  /** A future for the user, whose callbacks cannot hold up gRPC or the timers. */
  public <T> CompletableFuture<T> handOver(CompletableFuture<T> inner) {
    return handOver(inner, value -> value);
  }

  public <T, R extends @Nullable Object> CompletableFuture<R> handOver(
      CompletableFuture<T> inner, Function<T, R> convert) {
    var outer = new CompletableFuture<R>();
    inner.thenApply(convert).whenCompleteAsync((value, error) -> {
      if (error == null) outer.complete(value);
      else outer.completeExceptionally(Errors.of(error));
    }, this::spawn);
    outer.whenComplete((value, error) -> inner.cancel(false));
    return outer;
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

  public void close() {
    synchronized (this) {
      closed = true;
    }
    operations.forEach(operation -> operation.giveUp(new ClosedException()));
    watched.forEach(node -> node.giveUp("the client is closed"));
    scheduler.shutdownNow();
    pool.shutdown();
  }
}
