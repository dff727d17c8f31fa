// The second program of java-queues.test.ts.

import static checks.Expect.WAIT;
import static checks.Expect.fails;
import static checks.Expect.same;
import static checks.Expect.until;

import io.slotcast.ReplyException;
import io.slotcast.Slotcast;
import io.slotcast.jobs.AddManyException;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.AddedJob;
import io.slotcast.jobs.JobState;
import io.slotcast.jobs.NewJob;
import io.slotcast.jobs.QueueOptions;
import io.slotcast.jobs.WorkOptions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.IntStream;

/** The ids of jobs. {@code IdChecks ADDRESS new|old}, where an old cluster is that of release 0.5. */
public final class IdChecks {
  private static final Duration HOUR = Duration.ofHours(1);

  private IdChecks() {}

  public static void main(String[] args) {
    boolean isOld = args[1].equals("old");
    try (var client = Slotcast.builder(args[0]).deadline(WAIT).connectLazily()) {
      firstAdd(client, isOld);
      backlog(client);
      if (isOld) {
        refusals(client);
      } else {
        unique(client);
        debounce(client);
      }
    }
  }

  private static AddOptions.Builder id(String id) {
    return AddOptions.builder().id(id);
  }

  private static String outcomeOf(AddedJob job) {
    return (job.duplicate() ? "duplicate" : "") + (job.replaced() ? "replaced" : "");
  }

  /** The client does not know the cluster's version yet. */
  private static void firstAdd(Slotcast client, boolean isOld) {
    var queue = client.queue("first", Integer.class);
    AddedJob first = queue.addOne(1, id("a").build());
    same("", outcomeOf(first));
    same(new AddedJob(first.entryId(), true), queue.addOne(2, id("a").build()));
    same(1, queue.get(first).orElseThrow().data().orElseThrow());
    same(isOld ? List.of("{first}:id:a") : List.of(), client.call("KEYS", "{first}:id:*"));
    same(isOld ? Optional.empty() : Optional.of(List.of(1L, 0L, true)),
        queue.describe().ids().map(ids -> List.of(ids.count(), ids.strings(), ids.memoryBytes() > 0)));
  }

  /** One job of the batch fails, and another outlasts its time limit. */
  private static void backlog(Slotcast client) {
    var queue = client.queue("backlog", Integer.class);
    var added = queue.addMany(IntStream.range(0, 300).mapToObj(n -> new NewJob<>(n,
        id("j" + n).timeout(Duration.ofSeconds(2)).traceContext(Map.of("n", "f" + n)).build())).toList());
    Map<Integer, Object> seen = new ConcurrentHashMap<>();
    queue.work(job -> {
      seen.put(job.data(), List.of(job.id(), job.entryId(), job.fields()));
      if (job.data() == 7) throw new IllegalStateException("the disk is full");
      if (job.data() == 9) Thread.sleep(HOUR.toMillis());
    }, WorkOptions.builder().concurrency(50).maxDeliveries(2).backoff(HOUR, HOUR).onFailure((e, job) -> {}).build());
    until("the others are done", () -> queue.describe().counts().done() == 298);
    until("the time limit ends", () -> queue.get("j9").orElseThrow().error().equals("timeout"));
    same("the disk is full", queue.get("j7").orElseThrow().error());
    same(JobState.DONE, queue.get("j8").orElseThrow().state());
    for (int n = 0; n < 300; n++) same(List.of("j" + n, added.get(n).entryId(), Map.of("n", "f" + n)), seen.get(n));
  }

  private static void refusals(Slotcast client) {
    var queue = client.queue("refused", Integer.class);
    for (var options : List.of(id("a").unique("unfinished").build(), id("a").replace(true).build())) {
      same("NOT_UPGRADED", fails(ReplyException.class, "version 16", () -> queue.add(1, options)).reason());
    }
    same(0L, client.call("EXISTS", "refused"));
  }

  private static void unique(Slotcast client) {
    var queue = client.queue("unique", Integer.class);
    var options = id("a").unique("unfinished").build();
    same("", outcomeOf(queue.addOne(1, options)));
    same("duplicate", outcomeOf(queue.addOne(2, options)));
    try (var worker = queue.serve(job -> job.data() + " " + job.fields())) {
      queue.await("a", Void.class, WAIT);
      same("3 {}", queue.run(3, String.class, WAIT, options));
    }
    var jobs = List.of(new NewJob<>(1), new NewJob<>(2, id("b").unique("always").build()), new NewJob<>(3));
    same(Set.of(0), fails(AddManyException.class, "unfinished", () -> queue.addMany(jobs)).added().keySet());
    var noId = AddOptions.builder().unique("unfinished").build();
    fails(IllegalArgumentException.class, "needs the option id", () -> queue.run(1, Void.class, WAIT, noId));
  }

  /** In a queue with partitions, the adds of jobs without an order race each other. */
  private static void debounce(Slotcast client) {
    var queue = client.queue("debounce", Integer.class, QueueOptions.builder().partitions(2).build());
    var options = id("a").delay(HOUR).replace(true).build();
    same("", outcomeOf(queue.addOne(0, options)));
    same("replaced", outcomeOf(queue.addOne(1, options)));
    IntStream.rangeClosed(2, 200).mapToObj(n -> queue.addAsync(n, options)).toList().forEach(CompletableFuture::join);
    same(List.of(200), queue.list(JobState.DELAYED).map(job -> job.data().orElseThrow()).toList());
  }
}
