// A web application with an outbox and Micrometer Tracing: `OutboxShop ADDRESS URL`. See outbox-shop.ts.

package outbox;

import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SpanProcessor;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import io.slotcast.Slotcast;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.AddedJob;
import io.slotcast.jobs.Job;
import io.slotcast.jobs.JobMiddleware;
import io.slotcast.jobs.JobQueue;
import io.slotcast.jobs.OutgoingJob;
import io.slotcast.spring.SlotcastWorker;
import java.sql.Connection;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

@Configuration
@EnableAutoConfiguration
public class OutboxShop {
  private static final InMemorySpanExporter SPANS = InMemorySpanExporter.create();

  @Bean
  SpanProcessor spans() {
    return SimpleSpanProcessor.create(SPANS);
  }

  @Bean
  JobMiddleware tenants() {
    return new JobMiddleware() {
      @Override
      public void add(OutgoingJob job, Supplier<CompletionStage<AddedJob>> next) {
        job.setField("tenant", "acme");
        next.get();
      }
    };
  }

  @RestController
  static class Orders {
    private final JobQueue<String> parcels;
    private final JdbcTemplate jdbc;

    Orders(Slotcast client, JdbcTemplate jdbc) {
      parcels = client.queue("parcels", String.class);
      this.jdbc = jdbc;
    }

    @PostMapping("/orders")
    @Transactional
    public String place(@RequestParam("end") String end) {
      jdbc.update("INSERT INTO orders VALUES (?)", end);
      if (end.equals("rollback")) TransactionAspectSupport.currentTransactionStatus().setRollbackOnly();
      var options = AddOptions.builder().timeout(Duration.ofSeconds(90)).keepResult(true).build();
      return jdbc.execute((Connection db) -> parcels.addInTransaction(db, "book", options));
    }

    @SlotcastWorker("parcels")
    public String ship(Job<String> job) {
      return job.fields().get("tenant");
    }

    @GetMapping("/spans")
    public String spans() {
      return SPANS.getFinishedSpanItems().stream()
          .map(span -> String.join("|", span.getTraceId(), span.getSpanId(), span.getParentSpanId(),
              span.getKind().name(), "", span.getAttributes().get(AttributeKey.stringKey("messaging.message.id")),
              span.getAttributes().get(AttributeKey.stringKey("server.address")))
              + ":" + span.getAttributes().get(AttributeKey.stringKey("server.port")))
          .collect(Collectors.joining("\n"));
    }
  }

  public static void main(String[] args) {
    var context = new SpringApplicationBuilder(OutboxShop.class)
        .properties("slotcast.address=" + args[0], "spring.datasource.url=" + args[1], "server.address=127.0.0.1",
            "server.port=0", "management.tracing.sampling.probability=1")
        .run();
    System.out.println("listening " + context.getEnvironment().getProperty("local.server.port") + ".");
  }
}
