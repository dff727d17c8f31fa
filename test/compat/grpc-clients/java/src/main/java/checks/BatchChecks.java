// How appends and jobs share batches.

package checks;

import static checks.Expect.WAIT;
import static checks.Expect.fails;
import static checks.Expect.same;
import static checks.Expect.until;
import static checks.OrderedLoad.joined;
import static checks.OrderedLoad.numbers;

import io.slotcast.ClosedException;
import io.slotcast.InDoubtException;
import io.slotcast.Slotcast;
import io.slotcast.UnavailableException;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.AddedJob;
import io.slotcast.jobs.JobState;
import io.slotcast.jobs.NewJob;
import io.slotcast.jobs.QueueOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** The node at the address leads the slot of {@code {log}}. */
public record BatchChecks(Slotcast client, String address) {
  private static final AddOptions ORDERED = AddOptions.builder().order("k").build();

  public void mixedAppends() {
    var ids = new ArrayList<CompletableFuture<String>>();
    for (int n = 0; n < 3000; n++) {
      // The large entries fill a batch, and the whole window.
      int size = n == 1500 ? 300 << 10 : n == 1600 ? 5 << 20 : 0;
      ids.add(client.appendAsync("mixed", n % 100 == 0 ? Map.of("n", n, "pad", new byte[size]) : Map.of("n", n)));
      if (n == 700) fails(IllegalArgumentException.class, "field", () -> client.appendAsync("mixed", Map.of()));
      if (n == 800) fails(IllegalArgumentException.class, "Duration", () -> client.append("mixed", Map.of("n", WAIT)));
      if (n == 999) client.callAsync("XTRIM", "mixed", "MAXLEN", 0);
    }
    same(joined(ids).subList(1000, 3000), client.range("mixed", "-", "+", 3000).stream().map(e -> e.id()).toList());
    same(numbers(3000).subList(1000, 3000), stored("mixed"));
    client.call("SET", "text", "1");
    for (var each : append(client, "text", 0, 600)) fails(CompletionException.class, "WRONGTYPE", each::join);
  }

  /** A batch repeats the names only where they change, even if their number stays. */
  public void mixedNames() {
    var shapes = List.of(List.of("a"), List.of("a"), List.of("b"), List.of("b", "c"), List.of("c", "b"), List.of(""));
    var expected = new ArrayList<String>();
    var ids = new ArrayList<CompletableFuture<String>>();
    // While the node refuses the first entries, the others gather in one batch.
    whileFull(() -> {
      for (int n = 0; n < 60; n++) {
        var fields = new LinkedHashMap<String, String>();
        for (String name : shapes.get(n % shapes.size())) fields.put(name, name.repeat(n * 3));
        expected.add(fields.toString());
        ids.add(client.appendAsync("{log}names", fields));
      }
    });
    joined(ids);
    same(expected, client.range("{log}names", "-", "+", 100).stream().map(e -> e.toMap().toString()).toList());
  }

  public void mixedJobs() {
    var queue = client.queue("mixed-jobs", Integer.class);
    var remembering = QueueOptions.builder().rememberIds(Duration.ofHours(1)).build();
    var handles = List.of(queue, client.queue(queue.name(), Integer.class, remembering));
    var adds = new ArrayList<CompletableFuture<String>>();
    for (int n = 0; n < 1200; n++) {
      var options = AddOptions.builder().order("k");
      if (n == 300 || n == 310 || n == 1100) options.id("twice");
      if (n == 400 || n == 500) options.delay(Duration.ofHours(n == 400 ? 1 : -1));
      adds.add(handles.get(n / 250 % 2).addAsync(n, options.build()));
    }
    queue.addMany(List.of(new NewJob<>(1200, ORDERED)));
    fails(CompletionException.class, "delay", adds.get(500)::join);
    same(true, adds.get(400).join().startsWith("later:"));
    same(List.of(adds.get(300).join(), adds.get(300).join()), joined(List.of(adds.get(310), adds.get(1100))));
    var expected = new ArrayList<>(numbers(1201));
    expected.removeAll(List.of(310, 400, 500, 1100));
    same(expected, queue.list(JobState.WAITING).map(job -> job.data().orElseThrow()).toList());
  }

  /** Each callback waits until all have begun, and then makes a blocking call. */
  public void blockingCallbacks() {
    var queue = client.queue("{log}callback-jobs", Integer.class);
    var begun = new CountDownLatch(60);
    var ends = new ArrayList<CompletableFuture<String>>();
    whileFull(() -> {
      var futures = new ArrayList<>(append(client, "{log}callbacks", 0, 30));
      for (int n = 0; n < 30; n++) futures.add(queue.addAsync(n, ORDERED));
      futures.forEach(future -> ends.add(future.thenApply(id -> {
        begun.countDown();
        until("all callbacks run", () -> begun.getCount() == 0);
        return client.append("{log}callbacks", Map.of("n", -1));
      })));
    });
    joined(ends);
    same(90L, client.call("XLEN", "{log}callbacks"));
  }

  public void underQuota() {
    try (var slow = withQuota("slow", 1000, WAIT)) {
      var load = new OrderedLoad(slow, "{log}quota");
      load.append(2500);
      load.add(250);
      load.check(client);
    }
  }

  /** The quota takes longer to recover from a batch than the deadline is. */
  public void longAddMany() {
    try (var slow = withQuota("slower", 64, Duration.ofSeconds(5))) {
      slow.append("{log}version", Map.of("n", 0));
      var jobs = IntStream.range(0, 513).mapToObj(n -> new NewJob<>(n, ORDERED)).toList();
      List<AddedJob> added = slow.queue("{log}long", Integer.class).addMany(jobs);
      same(513L, added.stream().map(AddedJob::entryId).distinct().count());
    }
  }

  /** The batch that misses the partition uses up the quota which the node needs to make it again. */
  public void missingPartition() {
    var queue = client.queue("lost", Integer.class, QueueOptions.builder().partitions(1).build());
    queue.describe();
    for (Object key : (List<?>) client.call("KEYS", "lost*{of*}")) same(1L, client.call("DEL", key));
    try (var slow = withQuota("slowish", 400, WAIT)) {
      slow.append("{log}version", Map.of("n", 0));
      slow.queue("lost", Integer.class).addMany(numbers(512).stream().map(n -> new NewJob<>(n, ORDERED)).toList());
    }
    same(numbers(512), queue.list(JobState.WAITING).map(job -> job.data().orElseThrow()).toList());
  }

  public void onFullNode() {
    var load = new OrderedLoad(client, "{log}full");
    load.append(1);
    load.add(1);
    load.check(client);
    whileFull(() -> {
      load.append(6000);
      load.add(600);
      // A trim does not wait for the appends that the node refuses.
      same(0L, client.call("XTRIM", "{log}full", "MAXLEN", 10));
    });
    load.append(1000);
    load.check(client);
  }

  /** Callers leave batches that were refused, and one that was not yet sent. */
  public void leavingCallers() {
    String stream = "{log}leaving";
    var calls = new ArrayList<CompletableFuture<String>>();
    whileFull(() -> {
      calls.addAll(append(client, stream, 0, 600));
      client.call("XTRIM", stream, "MAXLEN", 10);
      for (int n = 0; n < 600; n += 2) calls.get(n).cancel(false);
      // A recovery sends nothing new, so this call is cancelled in the client's queue.
      client.appendAsync(stream, Map.of("n", 600)).cancel(false);
      calls.addAll(append(client, stream, 601, 602));
    });
    var kept = IntStream.rangeClosed(0, 601).filter(n -> n % 2 == 1).boxed().toList();
    same(kept.size(), joined(calls.stream().filter(call -> !call.isCancelled()).toList()).size());
    same(kept, stored(stream).stream().filter(n -> n % 2 == 1 || n == 600).toList());
  }

  /** A caller that hears "unavailable" is never stored, although later calls of its batch are. */
  public void lateCallers() {
    String stream = "{log}late";
    try (var hasty = Slotcast.builder(address).deadline(Duration.ofSeconds(3)).connect()) {
      hasty.append(stream, Map.of("n", 0));
      var calls = new ArrayList<CompletableFuture<String>>();
      // The calls that waited behind the first one are sent as one batch, and then reach their deadlines one by one.
      whileFull(() -> until("a part of the second batch is late", () -> {
        calls.addAll(append(hasty, stream, calls.size() + 1, calls.size() + 2));
        return calls.size() > 90 && calls.get(90).isDone();
      }));
      var errors = joined(calls.stream().map(call -> call.handle((id, error) -> error)).toList());
      List<Integer> stored = stored(stream);
      same(stored.stream().distinct().sorted().toList(), stored);
      same(true, errors.get(1).getMessage().contains("OOM"));
      same(null, errors.getLast());
      for (int i = 0; i < errors.size(); i++) {
        if (errors.get(i) instanceof InDoubtException) continue;
        same(true, errors.get(i) == null || errors.get(i) instanceof UnavailableException);
        same(errors.get(i) == null, stored.contains(i + 1));
      }
    }
  }

  /** The appends that wait are bounded, and a close ends them and the call that waits for room. */
  public void boundAndClose() {
    var other = Slotcast.builder(address).deadline(WAIT).connect();
    var calls = new ArrayList<CompletableFuture<String>>();
    var begun = new AtomicInteger();
    var producer = new Thread(() -> {
      for (; begun.get() < 80; begun.incrementAndGet()) {
        calls.add(other.appendAsync("{log}bound", Map.of("pad", new byte[1 << 20])));
      }
    });
    whileFull(() -> {
      producer.start();
      until("the producer waits", () -> begun.get() >= 63 && producer.getState() != Thread.State.RUNNABLE);
      same(63, begun.get());
      other.close();
      until("the producer ends", () -> !producer.isAlive());
    });
    for (var call : calls) fails(CompletionException.class, "closed", call::join);
    same(true, calls.get(62).handle((id, error) -> error instanceof ClosedException).join());
  }

  /** Runs an action while the node refuses to add data. */
  private void whileFull(Runnable action) {
    Object limit = ((Map<?, ?>) client.call("CONFIG", "GET", "maxmemory")).get("maxmemory");
    client.call("CONFIG", "SET", "maxmemory", 1 << 20);
    try (var prober = Slotcast.builder(address).deadline(Duration.ofMillis(300)).connect()) {
      until("the node is full", () -> prober.callAsync("SET", "{log}room", 1)
          .handle((reply, error) -> error != null && error.getMessage().contains("OOM")).join());
      action.run();
    } finally {
      client.call("CONFIG", "SET", "maxmemory", limit);
    }
  }

  private Slotcast withQuota(String user, int commands, Duration deadline) {
    client.call("ACL", "SETUSER", user, "on", ">pw", "+@all", "~*");
    client.call("ACL", "QUOTA", user, "commands", commands);
    return Slotcast.builder(address).login(user, "pw").deadline(deadline).connect();
  }

  private static List<CompletableFuture<String>> append(Slotcast client, String stream, int from, int to) {
    return IntStream.range(from, to).mapToObj(n -> client.appendAsync(stream, Map.of("n", n))).toList();
  }

  private List<Integer> stored(String stream) {
    return client.range(stream, "-", "+", 10_000).stream().map(entry -> Integer.valueOf(entry.get("n"))).toList();
  }
}
