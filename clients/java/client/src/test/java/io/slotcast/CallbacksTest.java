// The threads that run the callbacks of futures.

package io.slotcast;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.slotcast.jobs.JobMiddleware;
import io.slotcast.jobs.JobQueue;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CallbacksTest {
  private static final Map<String, Integer> ENTRY = Map.of("n", 1);

  private final GatedNode node = new GatedNode();
  private final Slotcast client = node.connect(builder -> builder.middleware(new JobMiddleware() {}));
  private final JobQueue<Integer> queue = client.queue("mail", Integer.class);

  CallbacksTest() throws IOException {}

  @AfterEach
  void close() {
    client.close();
    node.close();
  }

  private CompletableFuture<?> start(String call) {
    return switch (call) {
      case "append" -> client.appendAsync("log", ENTRY);
      case "add" -> queue.addAsync(1);
      default -> client.publishAsync("news", 1);
    };
  }

  /** Starts calls, and lets the node answer once each has the callback. */
  private void runCallbacks(String call, int count, Consumer<List<? extends CompletableFuture<?>>> callback) {
    node.shut();
    var futures = IntStream.range(0, count).mapToObj(n -> start(call)).toList();
    var ends = futures.stream().map(each -> each.thenRun(() -> callback.accept(futures))).toList();
    node.open();
    ends.forEach(CompletableFuture::join);
  }

  @ParameterizedTest
  @ValueSource(strings = {"append", "add", "publish"})
  void slowCallbacksShareAtMost64Threads(String call) {
    var connections = new Semaphore(10);
    var running = new AtomicInteger();
    var most = new AtomicInteger();
    runCallbacks(call, call.equals("append") ? 3000 : 1000, futures -> {
      most.accumulateAndGet(running.incrementAndGet(), Math::max);
      connections.acquireUninterruptibly();
      LockSupport.parkNanos(5_000_000);
      connections.release();
      running.decrementAndGet();
    });
    assertTrue(most.get() <= 64, most + " callbacks have run at once");
  }

  @Test
  void moreCallbacksThanThreadsMayWaitForTheLibrary() {
    runCallbacks("append", 200, futures -> {
      futures.getLast().join();
      queue.add(1);
      client.append("log", ENTRY);
      client.flush();
      var nested = start("add").thenApply(id -> start("append").thenApply(String::valueOf).join());
      CompletableFuture.allOf(nested, start("publish")).join();
    });
  }

  @Test
  void allCallbacksMayWaitForACallWhoseMakerHasEnded() {
    var shared = new CompletableFuture<CompletableFuture<?>>();
    var waiters = new CopyOnWriteArrayList<Thread>();
    var isFirst = new AtomicBoolean(true);
    runCallbacks("append", 100, futures -> {
      if (!isFirst.getAndSet(false)) {
        var call = shared.join();
        waiters.add(Thread.currentThread());
        // Only a wait for the future itself tells the library about it.
        (waiters.indexOf(Thread.currentThread()) < 63 ? call : call.copy()).join();
        return;
      }
      // Its answer comes after those of the others.
      client.append("log", ENTRY);
      node.shut();
      shared.complete(start("add"));
      while (waiters.size() < 63) LockSupport.parkNanos(1_000_000);
      new Thread(() -> {
        while (waiters.size() < 64) LockSupport.parkNanos(1_000_000);
        node.open();
      }).start();
    });
  }

  /** Each callback starts the next call, and is still running when that has its answer. */
  private void chain(int left, Runnable work, CountDownLatch ended) {
    Thread caller = Thread.currentThread();
    start("append").thenRun(() -> {
      if (left > 1) chain(left - 1, work, ended);
      if (Thread.currentThread() != caller) work.run();
      ended.countDown();
    });
  }

  @Test
  void chainsOfSlowCallbacksShareAtMost128Threads() throws InterruptedException {
    var running = new AtomicInteger();
    var stuck = new CompletableFuture<Void>();
    var ended = new CountDownLatch(64 * 30);
    for (int n = 0; n < 64; n++) {
      chain(30, () -> {
        running.incrementAndGet();
        stuck.join();
      }, ended);
    }
    // The chains go on for as long as they get threads.
    for (int before = -1; before < running.get(); Thread.sleep(500)) before = running.get();
    int most = running.get();
    stuck.complete(null);
    ended.await();
    assertTrue(most <= 128, most + " callbacks have run at once");
  }

  @Test
  void theCallbacksOfLongChainsMayWaitForFutures() throws InterruptedException {
    var ended = new CountDownLatch(300 * 20);
    for (int n = 0; n < 300; n++) chain(20, () -> start("add").join(), ended);
    assertTrue(ended.await(1, TimeUnit.MINUTES), ended.getCount() + " callbacks are left");
  }

  /** Lets callbacks lag until the result is completed. */
  private CompletableFuture<Void> lag() {
    var stuck = new CompletableFuture<Void>();
    node.shut();
    for (int n = 0; n < 5000; n++) start("append").thenRun(stuck::join);
    node.open();
    // Its answer comes after those of the others.
    client.append("log", ENTRY);
    return stuck;
  }

  @Test
  void theProducerWaitsWhileCallbacksLag() throws InterruptedException {
    var stuck = lag();
    var producer = new Thread(() -> start("append"));
    producer.start();
    producer.join(300);
    assertTrue(producer.isAlive());
    stuck.complete(null);
    producer.join();
  }

  @Test
  void aCloseReleasesAProducerWhileItWaitsForWrites() throws InterruptedException {
    var stuck = lag();
    node.shut();
    var producer = new Thread(() -> start("append"));
    producer.start();
    while (producer.getState() != Thread.State.TIMED_WAITING) assertTrue(producer.isAlive());
    new Thread(client::close).start();
    producer.join(8000);
    boolean isReleased = !producer.isAlive();
    stuck.complete(null);
    node.open();
    assertTrue(isReleased);
  }

  @Test
  void aCloseDoesNotSpendItsTenSecondsOnACallback() {
    var stuck = new CompletableFuture<Void>();
    node.shut();
    start("add").thenRun(stuck::join);
    node.open();
    long since = System.nanoTime();
    client.close();
    stuck.complete(null);
    assertTrue(System.nanoTime() - since < 9_000_000_000L);
  }
}
