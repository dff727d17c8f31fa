// Middleware around adds and attempts: `MiddlewareChecks ADDRESS`.

import static checks.Expect.WAIT;
import static checks.Expect.fails;
import static checks.Expect.same;
import static checks.Expect.until;

import io.slotcast.Slotcast;
import io.slotcast.jobs.AddManyException;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.AddedJob;
import io.slotcast.jobs.Job;
import io.slotcast.jobs.JobException;
import io.slotcast.jobs.JobMiddleware;
import io.slotcast.jobs.JobState;
import io.slotcast.jobs.NewJob;
import io.slotcast.jobs.OutgoingJob;
import io.slotcast.jobs.Tracing;
import io.slotcast.jobs.UnrecoverableException;
import io.slotcast.jobs.WorkOptions;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.IntStream;

public final class MiddlewareChecks {
  private static final WorkOptions ONCE = WorkOptions.builder().maxDeliveries(1).onFailure((error, job) -> {}).build();
  private static final List<String> EVENTS = new CopyOnWriteArrayList<>();
  private static final ThreadLocal<String> CURRENT = new ThreadLocal<>();
  private static String address;

  private MiddlewareChecks() {}

  public static void main(String[] args) {
    address = args[0];
    fails(IllegalStateException.class, "opentelemetry-api", Tracing::global);
    try (var client = connect(new Recorder("outer"), new Recorder("inner"))) {
      nesting(client);
      errors(client);
      batches(client);
      fields(client);
    }
    misusedAdds();
    misusedAttempts();
  }

  private static Slotcast connect(JobMiddleware... middleware) {
    return Slotcast.builder(address).deadline(WAIT).middleware(middleware).connect();
  }

  private static List<String> takeEvents(String prefix) {
    var taken = EVENTS.stream().filter(event -> event.startsWith(prefix)).toList();
    EVENTS.removeAll(Set.copyOf(taken));
    return taken.stream().map(event -> event.substring(prefix.length())).toList();
  }

  private record Recorder(String name) implements JobMiddleware {
    @Override
    public void add(OutgoingJob job, Supplier<CompletionStage<AddedJob>> next) {
      EVENTS.add("add " + name + " " + job.queue() + " " + job.data() + " " + job.options().order().orElse("-"));
      job.setField(name, String.valueOf(CURRENT.get()));
      next.get().whenComplete((added, error) ->
          EVENTS.add("end " + name + " " + (error == null ? added.duplicate() : error.getMessage())));
    }

    @Override
    public Object handle(Job<?> job, Callable<Object> next) throws Exception {
      CURRENT.set(name + " " + job.group() + " " + job.fields().get(name));
      try {
        Object result = next.call();
        EVENTS.add("run " + name + " " + result);
        return result + "!";
      } catch (Exception error) {
        EVENTS.add("run " + name + " " + error);
        throw error;
      }
    }
  }

  private static void nesting(Slotcast client) {
    var queue = client.queue("nesting", Integer.class);
    queue.serve(job -> CompletableFuture.completedFuture(CURRENT.get()));
    CURRENT.set("caller");
    var options = AddOptions.builder().id("a").order("k").build();
    same("inner workers caller!!", queue.run(1, String.class, WAIT, options));
    same(List.of("inner inner workers caller", "outer inner workers caller!"), takeEvents("run "));
    queue.add(2, options);
    same(List.of("outer nesting 1 k", "inner nesting 1 k", "outer nesting 2 k", "inner nesting 2 k"),
        takeEvents("add "));
    same(List.of("inner false", "outer false", "inner true", "outer true"), takeEvents("end "));
  }

  private static void errors(Slotcast client) {
    var queue = client.queue("errors", Integer.class);
    queue.serve(job -> {
      if (job.data() == 2) new CountDownLatch(1).await();
      return CompletableFuture.failedFuture(new IOException("no line"));
    }, ONCE);
    fails(JobException.class, "no line", () -> queue.run(1, String.class, WAIT));
    same(List.of("inner java.io.IOException: no line", "outer java.io.IOException: no line"), takeEvents("run "));
    queue.add(2, AddOptions.builder().timeout(Duration.ofMillis(50)).build());
    until("the middleware learns of the time limit", () ->
        EVENTS.stream().anyMatch(event -> event.matches("run outer .*CancellationException.*its time limit")));
    EVENTS.clear();
  }

  private static void batches(Slotcast client) {
    var queue = client.queue("batches", Integer.class);
    var ordered = AddOptions.builder().order("k").build();
    var futures = IntStream.range(0, 100).mapToObj(n -> queue.addAsync(n, ordered)).toList();
    queue.addMany(IntStream.range(100, 700).mapToObj(n -> new NewJob<>(n, ordered)).toList());
    futures.forEach(CompletableFuture::join);
    same(IntStream.range(0, 700).boxed().toList(),
        queue.list(JobState.WAITING).map(job -> job.data().orElseThrow()).toList());
    same(List.of(700, 700), List.of(takeEvents("add outer").size(), takeEvents("end outer false").size()));

    // Middleware sees no job after an invalid one.
    var early = AddOptions.builder().delay(Duration.ofMillis(-1)).build();
    var jobs = IntStream.range(0, 600).mapToObj(n -> n == 3 ? new NewJob<>(n, early) : new NewJob<>(n)).toList();
    fails(AddManyException.class, "job 3", () -> queue.addMany(jobs));
    same(List.of(4, 4), List.of(takeEvents("add outer").size(), takeEvents("end outer").size()));

    // Each job that middleware has seen gets an outcome, also the one that was waiting for the next batch.
    client.call("SET", "no-queue", "text");
    var valid = IntStream.range(0, 600).mapToObj(NewJob::new).toList();
    fails(AddManyException.class, "WRONGTYPE", () -> client.queue("no-queue", Integer.class).addMany(valid));
    same(1, takeEvents("end outer the job was not sent").size());
    same(List.of(513, 512), List.of(takeEvents("add outer").size(), takeEvents("end outer").size()));
    EVENTS.clear();
  }

  private static void fields(Slotcast client) {
    var queue = client.queue("fields", Integer.class);
    queue.add(1, AddOptions.builder().traceContext(Map.of("traceparent", "given")).build());
    same(List.of("data", "outer", "inner", "traceparent"),
        List.copyOf(client.range("fields", "-", "+", 1).get(0).toMap().keySet()));
    var hourly = AddOptions.builder().every("report", Duration.ofHours(1)).build();
    String entry = queue.add(1, hourly);
    CURRENT.set("another caller");
    same(entry, queue.add(1, hourly));
    EVENTS.clear();
  }

  private static void misusedAdds() {
    var kept = new ArrayList<Supplier<?>>();
    JobMiddleware odd = new JobMiddleware() {
      @Override
      public void add(OutgoingJob job, Supplier<CompletionStage<AddedJob>> next) {
        switch ((String) job.data()) {
          case "without calling next" -> kept.add(next);
          case "next twice" -> List.of(next.get(), next.get());
          case "cannot wait" -> next.get().thenApply(AddedJob::entryId).toCompletableFuture().join();
          case "too late" -> job.setField("late", String.valueOf(next.get()));
          case "none called data" -> {
            job.setField("id", "mine");
            next.get();
          }
          default -> throw new IllegalStateException("refused");
        }
      }
    };
    try (var client = connect(new Recorder("outer"), odd)) {
      var queue = client.queue("misused-adds", String.class);
      var texts = List.of(
          "without calling next", "next twice", "cannot wait", "too late", "none called data", "refused");
      for (String text : texts) {
        fails(RuntimeException.class, text, () -> queue.add(text));
        fails(AddManyException.class, text, () -> queue.addMany(List.of(new NewJob<>(text))));
        same(2L, takeEvents("end outer").stream().filter(event -> event.contains(text)).count());
      }
      fails(IllegalStateException.class, "after its return", kept.get(0)::get);
      same(0L, queue.describe().counts().waiting());
    }
  }

  private static void misusedAttempts() {
    JobMiddleware odd = new JobMiddleware() {
      @Override
      public Object handle(Job<?> job, Callable<Object> next) throws Exception {
        return switch ((String) job.data()) {
          case "without calling next" -> null;
          case "next twice" -> List.of(next.call(), next.call());
          default -> throw new UnrecoverableException("refused");
        };
      }
    };
    try (var client = connect(odd)) {
      var queue = client.queue("misused-attempts", String.class);
      var runs = new AtomicInteger();
      queue.serve(job -> runs.incrementAndGet(), ONCE);
      for (String text : List.of("without calling next", "next twice", "refused")) {
        same(JobException.Why.DEAD, fails(JobException.class, text, () -> queue.run(text, Integer.class, WAIT)).why());
      }
      same(1, runs.get());
    }
  }
}
