// What is kept of failed jobs: `FailureChecks ADDRESS [old]`, where `old` is for a node of 0.4.

import static checks.Expect.WAIT;
import static checks.Expect.fails;
import static checks.Expect.same;
import static checks.Expect.until;

import io.slotcast.ReplyException;
import io.slotcast.Slotcast;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.Job;
import io.slotcast.jobs.JobAttempt;
import io.slotcast.jobs.JobException;
import io.slotcast.jobs.JobFailure;
import io.slotcast.jobs.JobState;
import io.slotcast.jobs.JobStatus;
import io.slotcast.jobs.QueueSettings;
import io.slotcast.jobs.UnrecoverableException;
import io.slotcast.jobs.WorkOptions;
import io.slotcast.jobs.Worker;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;

public final class FailureChecks {
  private static final Duration BACKOFF = Duration.ofMillis(1);

  private FailureChecks() {}

  public static void main(String[] args) {
    try (var client = Slotcast.builder(args[0]).deadline(WAIT).connect()) {
      if (args.length > 1) {
        oldNode(client);
      } else {
        story(client);
        oddErrors(client);
        furtherGroup(client);
      }
    }
  }

  private static WorkOptions.Builder quiet(int deliveries) {
    return WorkOptions.builder().maxDeliveries(deliveries).backoff(BACKOFF, BACKOFF).onFailure((error, job) -> {});
  }

  private static void charge(Job<?> job) {
    throw new IllegalStateException("cannot charge " + job.delivery(), new IOException("connection reset"));
  }

  private static void story(Slotcast client) {
    var queue = client.queue("story", Integer.class);
    queue.work(FailureChecks::charge, quiet(2).build());
    var error = fails(JobException.class, "is dead: cannot charge 2", () -> queue.run(1, Void.class, WAIT));
    JobStatus<Integer> job = queue.get(error.id()).orElseThrow();
    JobFailure failure = job.failure().orElseThrow();
    same(List.of(failure, failure),
        List.of(error.failure().orElseThrow(), queue.deadLetters().get(0).failure().orElseThrow()));
    same("cannot charge 2", job.error());
    same(true, failure.toString().matches(
        "(?s)java.lang.IllegalStateException: cannot charge 2\n\tat FailureChecks.charge\\(.*"
            + "\nCaused by: java.io.IOException: connection reset\n\t... \\d+ more"));
    same(List.of("cannot charge 1", "cannot charge 2"), job.attempts().stream().map(JobAttempt::reason).toList());
    JobAttempt last = job.attempts().get(1);
    same(job.worker().orElseThrow(), last.worker());
    same(false, last.ended().isBefore(last.started()));
  }

  /** Nothing of it can be read. */
  static final class Unreadable extends RuntimeException {
    @Override
    public String getMessage() {
      throw new IllegalStateException();
    }

    @Override
    public synchronized Throwable getCause() {
      throw new StackOverflowError();
    }

    @Override
    public StackTraceElement[] getStackTrace() {
      return null;
    }
  }

  private static void oddErrors(Slotcast client) {
    var cycle = new RuntimeException("first");
    cycle.initCause(new RuntimeException("second", cycle));
    var chain = new RuntimeException("root");
    for (int i = 0; i < 10_000; i++) chain = new RuntimeException("link", chain);
    var errors = List.of(new Unreadable(), cycle, chain, new RuntimeException("lone \ud800 half"),
        new UnrecoverableException("head " + "\ud83d\ude00".repeat(12 << 20) + " tail"));
    var queue = client.queue("odd-errors", Integer.class);
    queue.work(job -> {
      throw errors.get(job.data());
    }, quiet(1).build());
    var kept = IntStream.range(0, errors.size())
        .mapToObj(n -> fails(JobException.class, "dead", () -> queue.run(n, Void.class, WAIT)).failure().orElseThrow())
        .toList();
    same("FailureChecks$Unreadable", kept.get(0).toString());
    same(List.of("second"), kept.get(1).causes().stream().map(JobFailure.Cause::message).toList());
    same(8, kept.get(2).causes().size());
    same("root", kept.get(2).causes().get(7).message());
    same("lone ? half", kept.get(3).message());
    same(true, kept.get(4).message().startsWith("head \ud83d\ude00") && !kept.get(4).message().contains("?"));
    same(List.of(false, false, true, false, true), kept.stream().map(JobFailure::truncated).toList());
  }

  private static void furtherGroup(Slotcast client) {
    var queue = client.queue("grouped", Integer.class);
    var audit = queue.group("audit");
    queue.configure(QueueSettings.builder().groups("audit").build());
    Worker worker = queue.work(FailureChecks::charge, quiet(1).group("audit").build());
    for (int n = 0; n < 5; n++) queue.add(n, AddOptions.builder().id("j" + n).order("k").build());
    until("all are dead", () -> queue.deadOfGroups().equals(Map.of("audit", 5L)));
    worker.close();
    same(List.of(), queue.deadLetters());
    same(List.of(0, 1, 2, 3, 4), dataOf(audit.deadLetters()));
    same(List.of(4, 3, 2, 1, 0), dataOf(audit.listNewestFirst(JobState.DEAD).toList()));
    JobStatus<Integer> first = audit.get("j0").orElseThrow();
    same(List.of("audit", JobState.DEAD, "cannot charge 1"),
        List.of(first.group(), first.state(), first.failure().orElseThrow().message()));
    fails(IllegalArgumentException.class, "audit", () -> queue.group("other").remove(first));
    same(List.of(true, true, true), List.of(queue.remove(first), audit.remove("j1"), audit.retry("j2")));
    same(List.of(3, 4), dataOf(audit.deadLetters()));
    same(JobState.WAITING, queue.get("j0").orElseThrow().state());
    same(2, audit.redrive());
  }

  private static void oldNode(Slotcast client) {
    var queue = client.queue("old", Integer.class);
    queue.work(FailureChecks::charge, quiet(1).build());
    var error = fails(JobException.class, "cannot charge", () -> queue.run(1, Void.class, WAIT));
    same(Optional.empty(), error.failure());
    var audit = queue.group("audit");
    List<Runnable> calls = List.of(() -> audit.remove(error.id()), () -> audit.retry(error.id()),
        () -> audit.get(error.id()), audit::deadLetters, audit::redrive, () -> queue.listNewestFirst(JobState.DEAD));
    for (Runnable call : calls) same("NOT_UPGRADED", fails(ReplyException.class, "version 15", call).reason());
    same(true, queue.remove(queue.deadLetters().get(0)));
  }

  private static List<Integer> dataOf(List<JobStatus<Integer>> jobs) {
    return jobs.stream().map(job -> job.data().orElseThrow()).toList();
  }
}
