// Close and flush, and the deadlines of writes that wait.

package io.slotcast;

import static io.slotcast.Expect.fails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.slotcast.jobs.AddManyException;
import io.slotcast.jobs.AddedJob;
import io.slotcast.jobs.JobMiddleware;
import io.slotcast.jobs.JobQueue;
import io.slotcast.jobs.NewJob;
import io.slotcast.jobs.OutgoingJob;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ClosingTest implements JobMiddleware {
  private static final Executor THREADS = task -> new Thread(task).start();
  private static final Map<String, Integer> ENTRY = Map.of("n", 1);

  private final Semaphore inMiddleware = new Semaphore(0);
  private final CompletableFuture<Void> middlewareGate = new CompletableFuture<>();
  private final GatedNode node = new GatedNode();
  private final Slotcast client = node.connect(builder -> builder.middleware(this));
  private final JobQueue<String> queue = client.queue("mail", String.class);
  private final Logger log = Logger.getLogger(Slotcast.class.getName());
  private final List<String> warnings = new CopyOnWriteArrayList<>();

  ClosingTest() throws IOException {
    log.setFilter(line -> warnings.add(line.getMessage()));
  }

  @AfterEach
  void close() {
    log.setFilter(null);
    node.open();
    client.close();
    node.close();
  }

  @Override
  public void add(OutgoingJob job, Supplier<CompletionStage<AddedJob>> next) {
    if (job.data().equals("slow")) {
      inMiddleware.release();
      middlewareGate.join();
    }
    next.get();
  }

  private static Throwable errorOf(CompletableFuture<?> call) {
    return assertThrows(CompletionException.class, call::join).getCause();
  }

  @Test
  void closeEndsReadsAndRefusesCallsButWaitsForWrites() {
    node.shut();
    var many = new ArrayList<>(Collections.nCopies(600, new NewJob<>("a")));
    many.set(1, new NewJob<>("slow"));
    var writes = List.of(client.appendAsync("log", ENTRY), queue.addAsync("a"),
        CompletableFuture.supplyAsync(() -> queue.add("slow"), THREADS),
        CompletableFuture.supplyAsync(() -> queue.addMany(many), THREADS));
    var read = client.callAsync("GET", "a");
    inMiddleware.acquireUninterruptibly(2);
    var closing = CompletableFuture.runAsync(client::close, THREADS);
    assertInstanceOf(ClosedException.class, errorOf(read));
    assertInstanceOf(ClosedException.class, errorOf(queue.addAsync("late")));
    assertThrows(ClosedException.class, () -> client.append("log", ENTRY));
    assertThrows(ClosedException.class, () -> client.call("GET", "a"));
    assertFalse(closing.isDone());
    middlewareGate.complete(null);
    node.open();
    closing.join();
    writes.forEach(CompletableFuture::join);
    assertEquals(List.of(), warnings);
  }

  @Test
  void closeGivesUpAfterTenSecondsWithOneWarning() {
    node.shut();
    var writes = new ArrayList<CompletableFuture<String>>();
    for (int n = 0; n < 20; n++) writes.addAll(List.of(client.appendAsync("log", ENTRY), queue.addAsync("a")));
    var jobs = List.of(new NewJob<>("a"), new NewJob<>("slow"), new NewJob<>("b"));
    var many = CompletableFuture.runAsync(() -> queue.addMany(jobs), THREADS);
    inMiddleware.acquireUninterruptibly();
    middlewareGate.complete(null);
    long since = System.nanoTime();
    client.close();
    client.close();
    assertTrue(System.nanoTime() - since > 9_900_000_000L);
    assertEquals(List.of("The client is closed, and has given up 43 unanswered adds and appends"), warnings);
    for (var write : writes) fails(CompletionException.class, "closed", write::join);
    assertInstanceOf(AddManyException.class, errorOf(many));
  }

  @Test
  void flushWaitsOnlyForEarlierWritesAndThrowsForNone() throws InterruptedException {
    node.shut();
    var writes = List.of(client.appendAsync("log", ENTRY), queue.addAsync("a"), queue.addAsync("b"));
    client.appendAsync("log", ENTRY).cancel(false);
    queue.addAsync("c").cancel(false);
    assertThrows(IllegalArgumentException.class, () -> queue.addAsync(null));
    assertThrows(IllegalArgumentException.class, () -> client.appendAsync("log", Map.of()));
    var flusher = new Thread(client::flush);
    flusher.start();
    while (flusher.getState() != Thread.State.TIMED_WAITING) assertTrue(flusher.isAlive());
    var later = CompletableFuture.supplyAsync(() -> queue.add("slow"), THREADS);
    inMiddleware.acquireUninterruptibly();
    node.open();
    flusher.join();
    assertTrue(writes.stream().allMatch(CompletableFuture::isDone));
    middlewareGate.complete(null);
    later.join();
  }

  /** The room holds less than a third of the writes, so each further round would take another deadline. */
  @ParameterizedTest
  @ValueSource(strings = {"add", "addAsync", "appendAsync"})
  void aWriteEndsAtItsDeadlineAlthoughItWaitsForRoom(String call) {
    String data = "x".repeat(1 << 20);
    try (var hasty = node.connect(builder -> builder.deadline(Duration.ofSeconds(2)))) {
      node.close();
      JobQueue<String> jobs = hasty.queue("mail", String.class);
      var times = new ArrayList<CompletableFuture<Long>>();
      for (int n = 0; n < 200; n++) {
        times.add(CompletableFuture.supplyAsync(() -> {
          long since = System.nanoTime();
          fails(RuntimeException.class, "deadline", () -> {
            if (call.equals("add")) jobs.add(data);
            else (call.equals("addAsync") ? jobs.addAsync(data) : hasty.appendAsync("log", Map.of("a", data))).join();
          });
          return (System.nanoTime() - since) / 1_000_000;
        }, THREADS));
      }
      long longest = times.stream().mapToLong(CompletableFuture::join).max().orElseThrow();
      assertTrue(longest < 6000, "a call has taken " + longest + " ms");
    }
  }
}
