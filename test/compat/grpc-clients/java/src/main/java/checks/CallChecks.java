// A call stores what it was given, in the order of the calls, and a close drops none.

package checks;

import static checks.Expect.WAIT;
import static checks.Expect.fails;
import static checks.Expect.same;
import static checks.Expect.until;
import static checks.OrderedLoad.joined;
import static checks.OrderedLoad.numbers;

import io.slotcast.Slotcast;
import io.slotcast.jobs.AddManyException;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.AddedJob;
import io.slotcast.jobs.JobMiddleware;
import io.slotcast.jobs.JobQueue;
import io.slotcast.jobs.JobState;
import io.slotcast.jobs.NewJob;
import io.slotcast.jobs.OutgoingJob;
import io.slotcast.jobs.QueueOptions;
import io.slotcast.jobs.UnrecoverableException;
import io.slotcast.jobs.WorkOptions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.stream.Collectors;

public record CallChecks(Slotcast client, String address) {
  private static final QueueOptions PARTITIONS = QueueOptions.builder().partitions(4).build();

  private Slotcast.Builder another() {
    return Slotcast.builder(address).deadline(WAIT);
  }

  private static <T> List<T> waiting(JobQueue<T> queue) {
    return queue.list(JobState.WAITING).map(job -> job.data().orElseThrow()).toList();
  }

  public void closeAndFlush() {
    try (var other = another().connect()) {
      writeThousand(other);
      other.flush();
      same(List.of(1000L, 1000L), List.of(client.call("XLEN", "begun"), client.call("XLEN", "begun-jobs")));
      writeThousand(other);
    }
    same(List.of(2000L, 2000L), List.of(client.call("XLEN", "begun"), client.call("XLEN", "begun-jobs")));

    var other = another().connect();
    var hasBegun = new CompletableFuture<>();
    var queue = other.queue("last-job", Integer.class);
    queue.work(job -> {
      hasBegun.complete(null);
      Thread.sleep(200);
      writeThousand(other);
    });
    queue.add(1);
    hasBegun.join();
    other.close();
    same(List.of(3000L, 3000L), List.of(client.call("XLEN", "begun"), client.call("XLEN", "begun-jobs")));
  }

  private static void writeThousand(Slotcast writer) {
    for (int n = 0; n < 1000; n++) {
      writer.appendAsync("begun", Map.of("n", n));
      writer.queue("begun-jobs", Integer.class).addAsync(n);
    }
  }

  public void reusedValues() {
    var queue = client.queue("reused-jobs", int[].class);
    var calls = new ArrayList<CompletableFuture<?>>();
    var options = AddOptions.builder();
    byte[] buffer = new byte[1];
    int[] data = new int[1];
    for (int n = 1; n <= 3; n++) {
      buffer[0] = (byte) ('0' + n);
      data[0] = n;
      calls.add(client.callAsync("SADD", "reused-set", buffer));
      calls.add(client.appendAsync("reused", Map.of("n", buffer)));
      calls.add(queue.addAsync(data, options.id("id" + n).build()));
    }
    calls.forEach(CompletableFuture::join);
    // Unlike a call, a method reference needs access to the class that declares the method.
    same(Optional.of("id4"),
        Optional.of("id4").map(options::id).map(AddOptions.Builder::build).flatMap(AddOptions::id));
    same(Set.of("1", "2", "3"), Set.copyOf((List<?>) client.call("SMEMBERS", "reused-set")));
    same(List.of("1", "2", "3"), client.range("reused", "-", "+", 9).stream().map(each -> each.get("n")).toList());
    same(List.of(1, 2, 3), waiting(queue).stream().map(each -> each[0]).toList());
  }

  public void slowMiddleware() {
    var slow = new JobMiddleware() {
      @Override
      public void add(OutgoingJob job, Supplier<CompletionStage<AddedJob>> next) {
        LockSupport.parkNanos((int) job.data() % 3 == 0 ? 10_000_000 : 0);
        next.get();
      }
    };
    var ordered = AddOptions.builder().order("ann").build();
    try (var other = another().middleware(slow).connect()) {
      var queue = other.queue("slowly", Integer.class, PARTITIONS);
      for (int n = 0; n < 30; n++) {
        if (n % 5 == 4) queue.addMany(List.of(new NewJob<>(n, ordered)));
        else queue.addAsync(n, ordered);
      }
      same(numbers(30), waiting(queue));
    }
  }

  /** The library finds the first of these faults, and a node the others. */
  public void invalidJobs() {
    var fields = numbers(65).stream().collect(Collectors.toMap(n -> "field" + n, n -> "value"));
    var invalid = new ArrayList<>(List.of(new NewJob<>(Double.NaN)));
    for (var options : List.of(AddOptions.builder().delay(Duration.ofMillis(-1)), AddOptions.builder().keepResult(true),
        AddOptions.builder().timeout(Duration.ZERO), AddOptions.builder().every("nightly", "no rule"),
        AddOptions.builder().at(Instant.parse("+20000-01-01T00:00:00Z")), AddOptions.builder().traceContext(fields),
        AddOptions.builder().traceContext(Map.of("id", "mine")))) {
      invalid.add(new NewJob<>(1.0, options.build()));
    }
    var queue = client.queue("invalid-jobs", Double.class);
    for (var bad : invalid) {
      var jobs = new ArrayList<>(Collections.nCopies(1000, new NewJob<>(1.0)));
      jobs.set(700, bad);
      var error = fails(AddManyException.class, "job 700", () -> queue.addMany(jobs));
      same(List.of(Set.copyOf(numbers(700)), Set.of(700)), List.of(error.added().keySet(), error.failed().keySet()));
      same(700L, queue.describe().counts().waiting());
      queue.delete();
    }
  }

  public void redriveOnPartitions() {
    redrive(client.queue("dying", Integer.class, PARTITIONS), 2400);
  }

  public void longRedrive() {
    redrive(client.queue("dying", Integer.class, PARTITIONS), 6000);
  }

  public void redriveWithoutPages() {
    redrive(client.queue("dying", Integer.class), 1200);
    redrive(client.queue("dying-parts", Integer.class, PARTITIONS), 2400);
  }

  /** All jobs die, and those with an even number die again. */
  private static void redrive(JobQueue<Integer> queue, int count) {
    var runs = new AtomicIntegerArray(count);
    var options = WorkOptions.builder().concurrency(200).onFailure((error, job) -> {}).build();
    var never = new UnrecoverableException("never");
    never.setStackTrace(new StackTraceElement[0]);
    var worker = queue.work(job -> {
      if (runs.incrementAndGet(job.data()) == 1 || job.data() % 2 == 0) throw never;
    }, options);
    try (worker) {
      queue.addMany(numbers(count).stream().map(NewJob::new).toList());
      until("all jobs are dead", () -> queue.describe().counts().dead() == count);
      same(count, queue.redrive());
      until("all jobs have ended", () -> {
        var counts = queue.describe().counts();
        return counts.waiting() + counts.running() == 0;
      });
    }
    same(0L, numbers(count).stream().filter(n -> runs.get(n) != 2).count());
  }

  /**
   * The three jobs of each order are neighbours, and the client knows the queue only by its name. OldClusterTest of the
   * library counts the commits.
   */
  public void manyOrders() {
    client.queue("orders", Integer.class, PARTITIONS).describe();
    try (var other = another().connect()) {
      var queue = other.queue("orders", Integer.class);
      joined(numbers(600).stream()
          .map(n -> queue.addAsync(n, AddOptions.builder().order("k" + n / 3).build())).toList());
      var stored = waiting(queue).stream().collect(Collectors.groupingBy(n -> n / 3));
      for (int k = 0; k < 200; k++) same(List.of(3 * k, 3 * k + 1, 3 * k + 2), stored.get(k));
    }
  }
}
