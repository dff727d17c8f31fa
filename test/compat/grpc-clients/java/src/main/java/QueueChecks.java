// The program of java-queues.test.ts.

import io.slotcast.Slotcast;
import io.slotcast.jobs.AddManyException;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.DataException;
import io.slotcast.jobs.JobException;
import io.slotcast.jobs.JobQueue;
import io.slotcast.jobs.JobState;
import io.slotcast.jobs.JobStatus;
import io.slotcast.jobs.NewJob;
import io.slotcast.jobs.QueueDescription;
import io.slotcast.jobs.QueueOptions;
import io.slotcast.jobs.WorkOptions;
import io.slotcast.jobs.Worker;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** What the contract cannot ask of queues in Java: types, futures and executors. {@code QueueChecks ADDRESSES}. */
public final class QueueChecks {
  private static final Duration WAIT = Duration.ofSeconds(30);

  enum Size { SMALL, LARGE }

  record Mail(String to, int copies, Size size, Double weight, Byte flags, Long big, Boolean urgent, Character mark) {}

  record Mails(List<Mail> all) {}

  private QueueChecks() {}

  public static void main(String[] args) {
    try (var client = Slotcast.builder(args[0]).deadline(WAIT).connect()) {
      unfitData(client);
      exactData(client);
      orderOfFutures(client);
      failedBatch(client);
      underQuota(client, args[0]);
      cancelling(client);
      endsOfWorkers(client);
    }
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

  private static void same(Object expected, Object actual) {
    if (!Objects.equals(expected, actual)) throw new AssertionError("expected " + expected + ", and got " + actual);
  }

  private static <E> E fails(Class<E> kind, String text, Runnable action) {
    try {
      action.run();
    } catch (RuntimeException error) {
      if (kind.isInstance(error) && error.getMessage().contains(text)) return kind.cast(error);
      throw new AssertionError("expected " + text, error);
    }
    throw new AssertionError("expected an error with " + text);
  }

  private static void unfitData(Slotcast client) {
    var loose = client.queue("java-unfit", Object.class);
    client.queue(loose.name(), Mail.class).serve(job -> job.data().big());
    Object[][] misfits = {
      {"to", 5}, {"to", true}, {"to", List.of("ann")}, {"copies", 1.5}, {"copies", "2"}, {"copies", null},
      {"copies", 1L << 40}, {"size", 1}, {"size", "HUGE"}, {"weight", new BigDecimal("1e999")}, {"weight", "NaN"},
      {"weight", new BigDecimal("1e-999")}, {"weight", (1L << 53) + 1}, {"flags", 200}, {"big", ""}, {"big", "1.5"},
      {"urgent", 2},
    };
    for (Object[] misfit : misfits) {
      var data = new HashMap<Object, Object>(Map.of("copies", 1));
      data.put(misfit[0], misfit[1]);
      fails(JobException.class, "does not fit Mail: at ." + misfit[0], () -> loose.run(data, Long.class, WAIT));
    }
    for (Object data : Arrays.asList(null, "", "ann", 7, List.of(), Map.of("to", "ann"))) {
      fails(JobException.class, "is dead: the data does not fit Mail", () -> loose.run(data, Long.class, WAIT));
    }
    same(List.of(1), loose.deadLetters().stream().map(JobStatus::deliveries).distinct().toList());
    var large = Map.of("copies", 1, "big", "9007199254740993");
    same(9007199254740993L, loose.run(large, Long.class, WAIT));
    fails(DataException.class, "the result does not fit", () -> loose.run(large, Double.class, WAIT));
  }

  private static void exactData(Slotcast client) {
    var mails = List.of(new Mail("Zo\u00eb \ud83c", -1, Size.LARGE, 0.1, (byte) -128, Long.MAX_VALUE, true, 'x'));
    JobQueue<List<Mail>> queue = client.queue("java-exact", Mails.class.getRecordComponents()[0].getGenericType());
    queue.serve(job -> CompletableFuture.supplyAsync(() -> new Mails(job.data())));
    same(mails, queue.run(mails, Mails.class, WAIT).all());
    var loose = client.queue("java-refused", Object.class);
    for (Object data : List.of(Map.of("a", Float.NaN), new double[] {1 / 0.0}, new CompletableFuture<>())) {
      fails(IllegalArgumentException.class, "JSON cannot hold", () -> loose.add(data));
    }
    fails(IllegalArgumentException.class, "Unicode", () -> AddOptions.builder().id("\ud83c"));
    same(0L, loose.describe().counts().waiting());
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

  /** A node refuses some jobs of a batch, and takes later ones. */
  private static void underQuota(Slotcast admin, String address) {
    admin.call("ACL", "SETUSER", "slow", "on", ">pw", "+cluster|shards", "+xadd", "~java-quota");
    admin.call("ACL", "QUOTA", "slow", "commands", "100");
    var numbers = IntStream.range(0, 250).boxed().toList();
    try (var client = Slotcast.builder(address).login("slow", "pw").deadline(WAIT).connect()) {
      client.queue("java-quota", Integer.class).addMany(
          numbers.stream().map(n -> new NewJob<>(n, AddOptions.builder().order("k" + n % 150).build())).toList());
    }
    var stored = admin.queue("java-quota", Integer.class).list(JobState.WAITING).map(job -> job.data().get()).toList();
    same(numbers, stored.stream().sorted().toList());
    same(true, numbers.stream().allMatch(n -> stored.indexOf(n - 150) < stored.indexOf(n)));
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
}
