// The program of java-queues.test.ts.

import static checks.Expect.WAIT;
import static checks.Expect.fails;
import static checks.Expect.same;
import static checks.Expect.until;

import checks.JsonChecks;
import io.slotcast.ReplyException;
import io.slotcast.Slotcast;
import io.slotcast.jobs.AddManyException;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.JobException;
import io.slotcast.jobs.JobFunction;
import io.slotcast.jobs.JobState;
import io.slotcast.jobs.JobStatus;
import io.slotcast.jobs.NewJob;
import io.slotcast.jobs.QueueDescription;
import io.slotcast.jobs.QueueOptions;
import io.slotcast.jobs.WorkOptions;
import io.slotcast.jobs.Worker;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** What the contract cannot ask of queues in Java: types, futures and executors. {@code QueueChecks ADDRESSES}. */
public final class QueueChecks {
  private QueueChecks() {}

  public static void main(String[] args) {
    try (var client = Slotcast.builder(args[0]).deadline(WAIT).connect()) {
      JsonChecks.run(client);
      orderOfFutures(client);
      failedBatch(client);
      leastRights(client, args[0]);
      cancelling(client);
      endsOfWorkers(client);
      reasons(client);
      removedFutures(client);
      hangingFutures(client);
      lastProgress(client);
    }
    fewThreads(args[0]);
    var refusals = new AtomicInteger(2);
    Executor awkward = task -> {
      if (refusals.getAndDecrement() > 0) throw new RejectedExecutionException("full");
      task.run();
    };
    try (var client = Slotcast.builder(args[0]).deadline(WAIT).executor(awkward).connect()) {
      var queue = client.queue("java-executor", Integer.class);
      queue.serve(job -> job.delivery() + " " + Thread.currentThread().getName().contains("worker"));
      same("1 false", queue.run(1, String.class, WAIT));
      same(-1, refusals.get());
    }
  }

  private static void orderOfFutures(Slotcast client) {
    var plain = client.queue("java-futures", Integer.class);
    var split = client.queue("java-split", Integer.class, QueueOptions.builder().partitions(2).build());
    for (var queue : List.of(plain, split)) {
      var numbers = IntStream.range(0, queue == plain ? 2500 : 30).boxed().toList();
      var options = queue == plain ? AddOptions.builder().build() : AddOptions.builder().order("ann").build();
      numbers.stream().map(n -> queue.addAsync(n, options)).toList().forEach(CompletableFuture::join);
      same(numbers, queue.list(JobState.WAITING).map(job -> job.data().orElseThrow()).toList());
    }
  }

  private static void failedBatch(Slotcast client) {
    var queue = client.queue("java-batch", Double.class);
    var early = AddOptions.builder().delay(Duration.ofMillis(-1)).build();
    for (var bad : List.of(new NewJob<>(Double.NaN), new NewJob<>(1.0, early))) {
      var jobs = IntStream.range(0, 2000).mapToObj(n -> n == 600 ? bad : new NewJob<>(1.0)).toList();
      var error = fails(AddManyException.class, "job 600", () -> queue.addMany(jobs));
      same(Set.of(600), error.failed().keySet());
      same((long) error.added().size(), queue.describe().counts().waiting());
      same(false, error.added().containsKey(1999));
      queue.delete();
    }
  }

  private static void leastRights(Slotcast admin, String address) {
    admin.call("ACL", "SETUSER", "producer", "on", ">pw", "+cluster|shards", "+xadd", "~java-rights");
    try (var client = Slotcast.builder(address).login("producer", "pw").deadline(WAIT).connect()) {
      String entry = client.queue("java-rights", Integer.class).add(7);
      same(7, admin.queue("java-rights", Integer.class).get(entry).orElseThrow().data().orElseThrow());
    }
  }

  private static void cancelling(Slotcast client) {
    var queue = client.queue("java-cancel-\u00e9", Integer.class);
    var later = AddOptions.builder().id("a").delay(Duration.ofHours(1)).build();
    String entry = queue.add(1, later);
    same(true, queue.cancel(entry));
    same(entry, queue.add(2, later));
    same(false, queue.cancel(queue.add(3)));
    same(new QueueDescription.Counts(0, 1, 0, 0, 0, 0), queue.describe().counts());
  }

  private static void endsOfWorkers(Slotcast client) {
    var queue = client.queue("java-ends", Integer.class);
    Worker refused = queue.work(job -> {}, WorkOptions.builder().lease(Duration.ZERO).build());
    fails(CompletionException.class, "lease", refused.ready()::join);
    fails(CompletionException.class, "lease", refused.closed()::join);
    var self = new CompletableFuture<Worker>();
    self.complete(queue.work(job -> {
      if (job.data() == 1) throw new StackOverflowError();
      self.join().close();
    }, WorkOptions.builder().maxDeliveries(1).build()));
    fails(JobException.class, "StackOverflowError", () -> queue.run(1, Void.class, WAIT));
    same(null, queue.run(2, Void.class, WAIT));
    self.join().closed().join();
  }

  private static void reasons(Slotcast client) {
    var inReply = fails(ReplyException.class, "ERR", () -> client.call("XGROUP", "CREATE", "java-none", "g", "0"));
    same("NO_SUCH_STREAM", inReply.reason());
    client.call("SET", "java-text", "1");
    var inStatus = fails(ReplyException.class, "WRONGTYPE", client.queue("java-text", Integer.class)::describe);
    same("WRONGTYPE", inStatus.reason());
  }

  /** Ignores interrupts. */
  private static void hang(long ms) {
    new CompletableFuture<>().completeOnTimeout(0, ms, TimeUnit.MILLISECONDS).join();
  }

  /** Each kind of future would end at once if it were cancelled, while its work goes on. */
  private static void removedFutures(Slotcast client) {
    var pool = Executors.newCachedThreadPool();
    for (String kind : List.of("completable", "stage", "task")) {
      var queue = client.queue("java-removed-" + kind, String.class);
      var events = new CopyOnWriteArrayList<String>();
      var cancelled = new CompletableFuture<>();
      JobFunction<String> handler = job -> {
        job.onCancel(() -> cancelled.complete(job.cancellation().orElseThrow()));
        Runnable work = () -> {
          events.add(job.data() + " begins");
          if (job.data().equals("a")) {
            cancelled.join();
            hang(300);
          }
          events.add(job.data() + " ends");
        };
        if (kind.equals("task")) return pool.submit(work);
        var future = CompletableFuture.runAsync(work, pool);
        return kind.equals("stage") ? future.minimalCompletionStage() : future;
      };
      var options = WorkOptions.builder().concurrency(kind.equals("completable") ? 1 : 2).lease(Duration.ofSeconds(5));
      queue.serve(handler, options.build());
      queue.add("a", AddOptions.builder().id("a").order("k").build());
      queue.add("b", AddOptions.builder().id("b").order("k").build());
      until("a begins", () -> !events.isEmpty());
      same(true, queue.remove("a"));
      queue.await("b", Void.class, WAIT);
      same(List.of("a begins", "a ends", "b begins", "b ends"), events);
      same("removed", cancelled.join());
    }
    pool.shutdown();
  }

  private static void hangingFutures(Slotcast client) {
    var queue = client.queue("java-hanging", Integer.class);
    var running = new AtomicInteger();
    var most = new AtomicInteger();
    var options = WorkOptions.builder().timeout(Duration.ofMillis(100)).maxDeliveries(1).build();
    var never = new CompletableFuture<>();
    var hasLast = new CompletableFuture<>();
    queue.addMany(IntStream.range(0, 7).mapToObj(NewJob::new).toList());
    Worker worker = queue.serve(job -> {
      most.accumulateAndGet(running.incrementAndGet(), Math::max);
      if (job.data() == 6 && hasLast.complete(null)) return never;
      var future = new CompletableFuture<>();
      job.onCancel(() -> {
        hang(100);
        running.decrementAndGet();
        future.cancel(true);
      });
      return future;
    }, options);
    until("the last job begins", hasLast::isDone);
    same(1, most.get());
    worker.close(Duration.ZERO);
    until("a shutdown cancels the future", never::isCancelled);
  }

  private static void lastProgress(Slotcast client) {
    var queue = client.queue("java-progress", Integer.class);
    var added = queue.addMany(
        IntStream.range(0, 60).mapToObj(n -> new NewJob<>(n, AddOptions.builder().id("j" + n).build())).toList());
    queue.work(job -> {
      for (int percent = 10; percent <= 100; percent += 10) {
        Thread.sleep(10 + job.data() % 7);
        job.progress(percent);
      }
    }, WorkOptions.builder().concurrency(20).build());
    for (var job : added) {
      queue.await(job, Void.class, WAIT);
      same(100, queue.get(job).orElseThrow().progress(Integer.class).orElseThrow());
    }
  }

  /** The last jobs wait for a thread for longer than their time limit. */
  private static void fewThreads(String address) {
    var pool = Executors.newFixedThreadPool(2);
    try (var client = Slotcast.builder(address).deadline(WAIT).executor(pool).connect()) {
      var queue = client.queue("java-threads", Integer.class);
      var added = queue.addMany(
          IntStream.range(0, 40).mapToObj(n -> new NewJob<>(n, AddOptions.builder().id("j" + n).build())).toList());
      queue.work(job -> Thread.sleep(200),
          WorkOptions.builder().concurrency(40).timeout(Duration.ofMillis(2500)).build());
      for (var job : added) {
        queue.await(job, Void.class, WAIT);
        same(1, queue.get(job).orElseThrow().deliveries());
      }
    } finally {
      pool.shutdown();
    }
  }
}
