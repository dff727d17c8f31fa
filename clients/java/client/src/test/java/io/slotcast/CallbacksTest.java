// The threads that run the callbacks of futures.

package io.slotcast;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.slotcast.jobs.JobMiddleware;
import io.slotcast.jobs.JobQueue;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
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
      futures.get(futures.size() - 1).join();
      queue.add(1);
      client.append("log", ENTRY);
      client.flush();
      var nested = start("add").thenApply(id -> start("append").thenApply(String::valueOf).join());
      CompletableFuture.allOf(nested, start("publish")).join();
    });
  }

  @Test
  void theProducerWaitsWhileCallbacksLag() throws InterruptedException {
    var stuck = new CompletableFuture<Void>();
    node.shut();
    for (int n = 0; n < 5000; n++) start("append").thenRun(stuck::join);
    node.open();
    // Its answer comes after those of the others.
    client.append("log", ENTRY);
    var producer = new Thread(() -> start("append"));
    producer.start();
    producer.join(300);
    assertTrue(producer.isAlive());
    stuck.complete(null);
    producer.join();
  }
}
