// Workers with transactions, executors and time limits. It checks them itself: `Bank ADDRESS`.

package bank;

import static checks.Expect.WAIT;
import static checks.Expect.fails;
import static checks.Expect.same;
import static checks.Expect.until;

import io.slotcast.Slotcast;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.Job;
import io.slotcast.jobs.NewJob;
import io.slotcast.jobs.ParkedException;
import io.slotcast.spring.SlotcastAutoConfiguration;
import io.slotcast.spring.SlotcastWorker;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.stereotype.Component;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.RollbackOn;
import org.springframework.transaction.annotation.Transactional;

@Configuration
@EnableAsync
@EnableTransactionManagement
public class Bank {
  static final DataSource DATABASE = new DriverManagerDataSource("jdbc:h2:mem:bank;DB_CLOSE_DELAY=-1");
  private static final JdbcTemplate SQL = new JdbcTemplate(DATABASE);
  private static final List<String> WAITING = List.of("waits", "waitsAsync");
  private static final List<String> EVENTS = new CopyOnWriteArrayList<>();

  @Bean
  DataSourceTransactionManager transactions() {
    return new DataSourceTransactionManager(DATABASE);
  }

  @Bean(destroyMethod = "shutdown")
  ExecutorService taskExecutor() {
    return Executors.newCachedThreadPool();
  }

  @Bean(destroyMethod = "shutdown")
  ExecutorService oneThread() {
    return Executors.newSingleThreadExecutor();
  }

  /** The first attempt ends halfway, in the way that the data names. */
  static void transfer(Job<String> job) throws Exception {
    SQL.update("insert into ledger(job, step) values (?, 'debit')", job.id());
    if (job.delivery() == 1) {
      if (job.data().equals("throws")) throw new IOException("the line is down");
      try {
        new CountDownLatch(1).await();
      } catch (InterruptedException interrupt) {
        if (job.data().equals("returns")) return;
        throw interrupt;
      }
    }
    SQL.update("insert into ledger(job, step) values (?, 'credit')", job.id());
  }

  @Component
  static class OnMethods {
    @SlotcastWorker(value = "method", concurrency = "3")
    @Transactional
    void plain(Job<String> job) throws Exception {
      transfer(job);
    }

    @SlotcastWorker(value = "jakarta", concurrency = "3")
    @jakarta.transaction.Transactional
    void jakarta(Job<String> job) throws Exception {
      transfer(job);
    }

    @SlotcastWorker(value = "rollbackFor", concurrency = "3")
    @Transactional(rollbackFor = Exception.class)
    void ruled(Job<String> job) throws Exception {
      transfer(job);
    }

    @SlotcastWorker(value = "noRollbackFor", concurrency = "3")
    @Transactional(noRollbackFor = IOException.class)
    void lenient(Job<String> job) throws Exception {
      transfer(job);
    }

    @SlotcastWorker(value = "failedFuture", concurrency = "3")
    @Transactional
    Future<?> future(Job<String> job) {
      try {
        transfer(job);
        return CompletableFuture.completedFuture(null);
      } catch (Exception error) {
        return CompletableFuture.failedFuture(error);
      }
    }

    @SlotcastWorker(value = "async", concurrency = "3")
    @Async
    @Transactional
    CompletableFuture<?> async(Job<String> job) throws Exception {
      transfer(job);
      return CompletableFuture.completedFuture(null);
    }

    @SlotcastWorker("direct")
    @Transactional
    void direct(String id) throws IOException {
      SQL.update("insert into ledger(job, step) values (?, 'debit')", id);
      throw new IOException("the line is down");
    }
  }

  @Component
  @Transactional
  @Scope(value = "prototype", proxyMode = ScopedProxyMode.TARGET_CLASS)
  static class OnScopedClass {
    @SlotcastWorker(value = "scoped", concurrency = "3")
    public void handle(Job<String> job) throws Exception {
      transfer(job);
    }
  }

  interface Transfers {
    @Transactional
    void handle(Job<String> job) throws Exception;
  }

  @Component
  static class OnInterface implements Transfers {
    @Override
    @SlotcastWorker(value = "interface", concurrency = "3")
    public void handle(Job<String> job) throws Exception {
      transfer(job);
    }
  }

  /** The job fails once after its first step, and parks twice. It catches the second of these. */
  static void approve(Job<String> job) throws Exception {
    Consumer<String> note = step -> SQL.update("insert into ledger(job, step) values (?, ?)", job.id(), step);
    job.step("reserve", () -> note.accept("reserve"));
    note.accept("outside");
    job.step("book", () -> {
      note.accept("book");
      if (job.delivery() == 1) throw new IOException("the line is down");
    });
    job.sleep("nap", Duration.ofMillis(200));
    try {
      job.waitFor("approval");
    } catch (ParkedException parked) {
      return;
    }
    note.accept("approved");
  }

  @Component
  static class Waiting {
    @SlotcastWorker("waits")
    @Transactional(noRollbackFor = RuntimeException.class)
    void plain(Job<String> job) throws Exception {
      approve(job);
    }

    @SlotcastWorker("waitsAsync")
    @Async
    @Transactional
    CompletableFuture<?> async(Job<String> job) throws Exception {
      approve(job);
      return CompletableFuture.completedFuture(null);
    }
  }

  @Component
  static class Others {
    @SlotcastWorker(value = "ordered", concurrency = "2", lease = "5s")
    @Async
    Future<?> ordered(String name) throws InterruptedException {
      EVENTS.add(name + " begins");
      try {
        if (name.equals("a")) new CountDownLatch(1).await();
      } catch (InterruptedException interrupt) {
        Thread.sleep(300);
      }
      EVENTS.add(name + " ends");
      return CompletableFuture.completedFuture(null);
    }

    @SlotcastWorker(value = "queued", concurrency = "20", timeout = "2500ms")
    @Async("oneThread")
    CompletableFuture<Integer> queued(Job<Integer> job) throws InterruptedException {
      Thread.sleep(200);
      return CompletableFuture.completedFuture(job.delivery());
    }

    @SlotcastWorker(value = "t", timeout = "5m")
    int patient(Job<Integer> job) throws InterruptedException {
      Thread.sleep(1500);
      return job.delivery();
    }

    @SlotcastWorker(value = "t", group = "search", timeout = "1s")
    void hasty(Job<Integer> job) {
      job.onCancel(() -> EVENTS.add("search " + job.cancellation().orElseThrow()));
      if (job.delivery() == 1) until("the limit of search ends the job", job::isCancelled);
    }
  }

  public static void main(String[] args) {
    SQL.execute("create table ledger(n int auto_increment, job varchar, step varchar)");
    try (var context = start(Bank.class, args[0])) {
      var client = context.getBean(Slotcast.class);
      var queued = client.queue("queued", Integer.class);
      var kept = AddOptions.builder().keepResult(true);
      var added =
          queued.addMany(IntStream.range(0, 20).mapToObj(n -> new NewJob<>(n, kept.id("j" + n).build())).toList());
      for (String name : WAITING) client.queue(name, String.class).add("", AddOptions.builder().id(name).build());
      transfers(client);
      approvals(client);
      for (var job : added) same(1, queued.await(job, Integer.class, WAIT));
      ordered(client);
      same(1, client.queue("t", Integer.class).run(1, Integer.class, WAIT));
      until("search has timed out", () -> EVENTS.contains("search timeout"));
      // The application's own calls keep Spring's rule.
      fails(RuntimeException.class, "the line is down", () -> {
        try {
          context.getBean(OnMethods.class).direct("own");
        } catch (IOException error) {
          throw new RuntimeException(error);
        }
      });
      same(List.of("debit"), stepsOf("own"));
    }
    try (var context = start(StrictBank.class, args[0])) {
      var queue = context.getBean(Slotcast.class).queue("strict", String.class);
      queue.run("throws", Void.class, WAIT, AddOptions.builder().id("strict").build());
      same(List.of("debit", "credit"), stepsOf("strict"));
    }
  }

  private static ConfigurableApplicationContext start(Class<?> application, String address) {
    return new SpringApplicationBuilder(application, SlotcastAutoConfiguration.class)
        .properties("slotcast.address=" + address, "slotcast.deadline=30s", "slotcast.shutdown-timeout=0s")
        .run();
  }

  private static List<String> stepsOf(String id) {
    return SQL.queryForList("select step from ledger where job = ? order by n", String.class, id);
  }

  private static void transfers(Slotcast client) {
    var queues =
        List.of("method", "jakarta", "rollbackFor", "noRollbackFor", "failedFuture", "async", "scoped", "interface");
    var ways = List.of("throws", "waits", "returns");
    var limited = AddOptions.builder().timeout(Duration.ofSeconds(3));
    for (String queue : queues) {
      client.queue(queue, String.class).addMany(
          ways.stream().map(way -> new NewJob<>(way, limited.id(queue + " " + way).build())).toList());
    }
    for (String queue : queues) {
      for (String way : ways) {
        String id = queue + " " + way;
        client.queue(queue, String.class).await(id, Void.class, WAIT);
        same(id + (id.equals("noRollbackFor throws") ? "[debit, debit, credit]" : "[debit, credit]"), id + stepsOf(id));
      }
    }
  }

  private static void approvals(Slotcast client) {
    for (String name : WAITING) {
      var queue = client.queue(name, String.class);
      until(name + " waits", () -> queue.get(name).orElseThrow().waitsFor().orElse("").equals("approval"));
      same(List.of("reserve", "book"), stepsOf(name));
      queue.signal(name, "approval");
      queue.await(name, Void.class, WAIT);
      same(List.of("reserve", "book", "outside", "approved"), stepsOf(name));
    }
  }

  private static void ordered(Slotcast client) {
    var queue = client.queue("ordered", String.class);
    queue.add("a", AddOptions.builder().id("a").order("k").build());
    queue.add("b", AddOptions.builder().id("b").order("k").build());
    until("a begins", () -> !EVENTS.isEmpty());
    same(true, queue.remove("a"));
    queue.await("b", Void.class, WAIT);
    same(List.of("a begins", "a ends", "b begins", "b ends"), EVENTS);
  }
}

@EnableTransactionManagement(rollbackOn = RollbackOn.ALL_EXCEPTIONS)
class StrictBank {
  @Bean
  DataSourceTransactionManager transactions() {
    return new DataSourceTransactionManager(Bank.DATABASE);
  }

  @SlotcastWorker("strict")
  @Transactional
  void handle(Job<String> job) throws Exception {
    Bank.transfer(job);
  }
}
