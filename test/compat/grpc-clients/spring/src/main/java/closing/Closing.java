// The contexts of jobs, and adds before a shutdown. It checks them itself: `Closing ADDRESS`.

package closing;

import static checks.Expect.WAIT;
import static checks.Expect.same;
import static checks.Expect.until;

import io.slotcast.Slotcast;
import io.slotcast.jobs.Job;
import io.slotcast.jobs.JobMiddleware;
import io.slotcast.jobs.NewJob;
import io.slotcast.jobs.WorkOptions;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.slf4j.MDC;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

@Configuration
@EnableAutoConfiguration
public class Closing {
  private static final ThreadLocal<String> TENANT = new ThreadLocal<>();

  @Bean
  JobMiddleware naming() {
    return new JobMiddleware() {
      @Override
      public Object handle(Job<?> job, Callable<Object> next) throws Exception {
        try (var name = MDC.putCloseable("queue", job.queue())) {
          return next.call();
        }
      }
    };
  }

  public static void main(String[] args) {
    try (var context = new SpringApplicationBuilder(Closing.class).properties("slotcast.address=" + args[0]).run()) {
      var client = context.getBean(Slotcast.class);
      leavesNothing(client, "mdc", () -> MDC.get("tenant"));
      failureHookSeesTheMdc(client);
      for (int n = 0; n < 500; n++) client.queue("before-close", Integer.class).addAsync(n);
    }
    try (var client = Slotcast.builder(args[0]).deadline(WAIT).executor(task -> new Thread(task).start()).connect()) {
      same(500L, client.call("XLEN", "before-close"));
      leavesNothing(client, "thread-locals", TENANT::get);
    }
  }

  private static void leavesNothing(Slotcast client, String name, Supplier<String> read) {
    var queue = client.queue(name, Integer.class);
    var seen = new CopyOnWriteArrayList<String>();
    queue.addMany(Collections.nCopies(30, new NewJob<>(1)));
    queue.work(job -> {
      seen.add(read.get() + " " + Thread.currentThread().isInterrupted());
      MDC.put("tenant", "acme");
      TENANT.set("acme");
      Thread.currentThread().interrupt();
    }, WorkOptions.builder().concurrency(10).build());
    until("all jobs have run", () -> seen.size() == 30);
    same(List.of("null false"), seen.stream().distinct().toList());
  }

  private static void failureHookSeesTheMdc(Slotcast client) {
    var queue = client.queue("hooked", Integer.class);
    var seen = new CompletableFuture<String>();
    queue.work(job -> {
      throw new IllegalStateException("it fails");
    }, WorkOptions.builder().maxDeliveries(1).onFailure((error, job) -> seen.complete(MDC.get("queue"))).build());
    queue.add(1);
    same("hooked", seen.join());
  }
}
