// Does what the library must log: `Logging ADDRESS QUEUE`.

import static checks.Expect.WAIT;
import static checks.Expect.fails;
import static checks.Expect.same;
import static checks.Expect.until;

import io.slotcast.Slotcast;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.JobException;
import io.slotcast.jobs.UnrecoverableException;
import io.slotcast.jobs.WorkOptions;
import io.slotcast.jobs.Worker;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.logging.Logger;

public final class Logging {
  private Logging() {}

  /** Prints a property, as the data classes of Kotlin do. */
  static final class Revealing extends RuntimeException {
    Revealing() {
      super("status 503");
    }

    @Override
    public String toString() {
      return "Revealing(token=SECRET)";
    }
  }

  public static void main(String[] args) {
    try (var client = Slotcast.builder(args[0]).deadline(WAIT).connect()) {
      var queue = client.queue(args[1], String.class);
      var begun = new CopyOnWriteArrayList<String>();
      Worker worker = queue.work(job -> {
        begun.add(job.id());
        switch (job.data()) {
          case "fails" -> throw new IllegalStateException("cannot charge", new IOException("connection reset"));
          case "unreadable" -> throw new FailureChecks.Unreadable();
          case "has a token" -> throw new IllegalStateException("wrapped", new Revealing());
          case "hangs" -> new CountDownLatch(1).await();
          default -> job.data().length();
        }
      }, WorkOptions.builder().maxDeliveries(1).build());
      fails(JobException.class, "dead", () -> queue.run("fails", Void.class, WAIT));
      fails(JobException.class, "dead", () -> queue.run("unreadable", Void.class, WAIT));
      fails(JobException.class, "dead", () -> queue.run("has a token", Void.class, WAIT));
      var cards = client.queue(args[1] + "-cards", Integer.class);
      cards.work(job -> {});
      var texts = client.queue(cards.name(), String.class);
      fails(JobException.class, "SECRET", () -> texts.run("SECRET", Void.class, WAIT));
      for (int i = 0; i < 2; i++) same(null, queue.run("returns", Integer.class, WAIT));
      queue.add("hangs", AddOptions.builder().id("slow").timeout(Duration.ofMillis(50)).build());
      String entry = queue.add("hangs", AddOptions.builder().id("unwanted").build());
      until("a job runs", () -> begun.contains("unwanted"));
      same(List.of(false, true), List.of(queue.cancel(entry), queue.remove(entry)));
      queue.add("hangs", AddOptions.builder().id("last").build());
      until("the last job runs", () -> begun.contains("last"));
      worker.close(Duration.ZERO);
    }
    Runtime.getRuntime().addShutdownHook(new Thread(() -> failDuringShutdown(args[0], args[1] + "-late")));
  }

  private static void failDuringShutdown(String address, String name) {
    until("the JDK's logging has ended", () -> Logger.getLogger("").getHandlers().length == 0);
    try (var client = Slotcast.builder(address).deadline(WAIT).connect()) {
      var queue = client.queue(name, Integer.class);
      queue.work(job -> {
        throw new UnrecoverableException("fails late");
      });
      fails(JobException.class, "dead", () -> queue.run(1, Void.class, WAIT));
    }
  }
}
