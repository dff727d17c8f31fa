// Workers with middleware and Micrometer Tracing. It checks them itself: `Observed ADDRESS`.

package observed;

import static checks.Expect.WAIT;
import static checks.Expect.fails;
import static checks.Expect.same;

import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SpanProcessor;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import io.slotcast.Slotcast;
import io.slotcast.jobs.Children;
import io.slotcast.jobs.Job;
import io.slotcast.jobs.JobException;
import io.slotcast.jobs.JobFailure;
import io.slotcast.jobs.JobMiddleware;
import io.slotcast.jobs.JobQueue;
import io.slotcast.spring.SlotcastWorker;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.annotation.Order;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.stereotype.Component;

@Configuration
@EnableAsync
@EnableAutoConfiguration
public class Observed {
  private static final InMemorySpanExporter SPANS = InMemorySpanExporter.create();
  private static final ThreadLocal<String> ENTERED = ThreadLocal.withInitial(() -> "");

  @Bean
  SpanProcessor spans() {
    return SimpleSpanProcessor.create(SPANS);
  }

  @Bean
  @Order(2)
  JobMiddleware inner() {
    return new Entering("inner");
  }

  @Bean
  @Order(1)
  JobMiddleware outer() {
    return new Entering("outer");
  }

  record Entering(String name) implements JobMiddleware {
    @Override
    public Object handle(Job<?> job, Callable<Object> next) throws Exception {
      ENTERED.set(ENTERED.get() + name + " ");
      try {
        return next.call();
      } finally {
        ENTERED.remove();
      }
    }
  }

  @Component
  static class Charger {
    @SlotcastWorker(value = "observed", maxDeliveries = "1")
    public String charge(boolean fails) {
      if (fails) throw new IllegalStateException("cannot charge", new IOException("connection reset"));
      return ENTERED.get() + Span.current().getSpanContext().getSpanId();
    }

    @SlotcastWorker("observed-parent")
    public int split(Job<Boolean> job) {
      var results = job.children("c", Children.<Boolean>in("observed").add(job.data()), String.class);
      // The job parks here even if its child was done at once.
      job.sleep("nap", Duration.ofMillis(100));
      return results.size();
    }

    @Async
    @SlotcastWorker(value = "observed-async", maxDeliveries = "1")
    public Future<String> chargeLater(boolean fails) {
      return CompletableFuture.completedFuture(charge(fails));
    }
  }

  public static void main(String[] args) {
    var application = new SpringApplicationBuilder(Observed.class)
        .properties("slotcast.address=" + args[0], "management.tracing.sampling.probability=1");
    try (var context = application.run()) {
      for (String name : List.of("observed", "observed-async")) {
        check(context.getBean(Slotcast.class).queue(name, Boolean.class), context.getBean(ObservationRegistry.class));
      }
      checkChildren(context.getBean(Slotcast.class).queue("observed-parent", Boolean.class));
    }
  }

  private static void check(JobQueue<Boolean> queue, ObservationRegistry registry) {
    SPANS.reset();
    String seen = Observation.createNotStarted("request", registry).observe(() -> queue.run(false, String.class, WAIT));
    SpanData send = named("send " + queue.name(), 0);
    SpanData process = named("process " + queue.name(), 0);
    same("outer inner " + process.getSpanId(), seen);
    same(List.of(SpanKind.PRODUCER, SpanKind.CONSUMER), List.of(send.getKind(), process.getKind()));
    same(named("request", 0).getSpanId(), send.getParentSpanId());
    same(List.of(send.getTraceId(), send.getSpanId()), List.of(process.getTraceId(), process.getParentSpanId()));
    same("workers", process.getAttributes().get(AttributeKey.stringKey("messaging.consumer.group.name")));

    var failure = fails(JobException.class, "cannot charge", () -> queue.run(true, String.class, WAIT)).failure().get();
    same("java.lang.IllegalStateException", failure.type());
    same(true, failure.stack().startsWith("\tat observed.Observed$Charger.charge("));
    same(List.of("java.io.IOException"), failure.causes().stream().map(JobFailure.Cause::type).toList());
    SpanData failed = named("process " + queue.name(), 1);
    same(StatusCode.ERROR, failed.getStatus().getStatusCode());
    same(failure.type(), failed.getAttributes().get(AttributeKey.stringKey("error.type")));
  }

  private static void checkChildren(JobQueue<Boolean> queue) {
    SPANS.reset();
    same(1, queue.run(false, Integer.class, WAIT));
    SpanData parked = named("process observed-parent", 0);
    SpanData send = named("send observed", 0);
    same(parked.getSpanId(), send.getParentSpanId());
    same(send.getSpanId(), named("process observed", 0).getParentSpanId());
    same(parked.getTraceId(), named("process observed-parent", 1).getTraceId());
    // Without an error, Micrometer leaves the status unset. Only that of Spring Boot 3 ends the root span as OK.
    StatusCode ofRoot = SpringBootVersion.getVersion().startsWith("3.") ? StatusCode.OK : StatusCode.UNSET;
    for (SpanData each : SPANS.getFinishedSpanItems()) {
      same(each.getParentSpanContext().isValid() ? StatusCode.UNSET : ofRoot, each.getStatus().getStatusCode());
    }
  }

  private static SpanData named(String name, int index) {
    return SPANS.getFinishedSpanItems().stream().filter(span -> span.getName().equals(name)).toList().get(index);
  }
}
