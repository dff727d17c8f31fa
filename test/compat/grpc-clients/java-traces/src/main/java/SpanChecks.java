// The spans of the library, with an SDK that has no propagator: `SpanChecks ADDRESS`.

import static checks.Expect.WAIT;
import static checks.Expect.fails;
import static checks.Expect.same;
import static checks.Expect.until;

import io.opentelemetry.api.baggage.Baggage;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.context.Scope;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import io.slotcast.ReplyException;
import io.slotcast.Slotcast;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.JobException;
import io.slotcast.jobs.RetryLaterException;
import io.slotcast.jobs.Tracing;
import io.slotcast.jobs.WorkOptions;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;

public final class SpanChecks {
  private static final InMemorySpanExporter SPANS = InMemorySpanExporter.create();
  private static final String TRACE = "0af7651916cd43dd8448eb211c80319c";
  private static final AddOptions GIVEN = AddOptions.builder()
      .traceContext(Map.of("traceparent", "00-" + TRACE + "-b7ad6b7169203331-01", "tracestate", "a=b")).build();

  private SpanChecks() {}

  public static void main(String[] args) {
    var provider = SdkTracerProvider.builder().addSpanProcessor(SimpleSpanProcessor.create(SPANS)).build();
    var sdk = OpenTelemetrySdk.builder().setTracerProvider(provider).build();
    try (var client = Slotcast.builder(args[0]).deadline(WAIT).middleware(Tracing.of(sdk)).connect()) {
      Span request = sdk.getTracer("test").spanBuilder("request").startSpan();
      try (Scope span = request.makeCurrent();
          Scope baggage = Baggage.builder().put("tenant", "acme").build().makeCurrent()) {
        attempts(client, request, args[0]);
      }
      givenContext(client);
      malformedContext(client);
      unfitData(client);
      children(client);
    }
  }

  private static void attempts(Slotcast client, Span request, String server) {
    var queue = client.queue("spans", Integer.class);
    var calls = new AtomicInteger();
    queue.serve(job -> switch (calls.incrementAndGet()) {
      case 1 -> throw new RetryLaterException(Duration.ZERO);
      case 2 -> throw new IOException("no line");
      default -> String.join(" ", Span.current().getSpanContext().getSpanId(),
          Baggage.current().getEntryValue("tenant"), job.fields().keySet().toString());
    }, WorkOptions.builder().backoff(Duration.ofMillis(1), Duration.ofMillis(1)).onFailure((error, job) -> {}).build());
    String seen = queue.run(1, String.class, WAIT, GIVEN);
    SpanData send = named("send spans").get(0);
    List<SpanData> attempts = named("process spans");
    same(attempts.get(2).getSpanId() + " acme [traceparent, baggage]", seen);
    same(List.of(SpanKind.PRODUCER, request.getSpanContext().getSpanId()),
        List.of(send.getKind(), send.getParentSpanId()));
    for (SpanData each : attempts) {
      same(List.of(SpanKind.CONSUMER, send.getSpanId()), List.of(each.getKind(), each.getParentSpanId()));
      same(List.of(send.getSpanId()), each.getLinks().stream().map(link -> link.getSpanContext().getSpanId()).toList());
    }
    same(List.of(StatusCode.UNSET, StatusCode.ERROR, StatusCode.UNSET),
        attempts.stream().map(each -> each.getStatus().getStatusCode()).toList());
    same("exception", attempts.get(1).getEvents().get(0).getName());
    var attributes = attributesOf(attempts.get(1));
    same(server, attributes.remove("server.address") + ":" + attributes.remove("server.port"));
    same(Map.of("messaging.system", "slotcast", "messaging.destination.name", "spans",
        "messaging.operation.name", "process", "messaging.operation.type", "process",
        "messaging.message.id", attributesOf(send).get("messaging.message.id"),
        "messaging.consumer.group.name", "workers", "slotcast.delivery", 1L, "error.type", "java.io.IOException"),
        attributes);
  }

  private static void children(Slotcast client) {
    var parents = client.queue("parents", Integer.class);
    var parts = client.queue("parts", Integer.class);
    parents.serve(job -> job.children("c", parts, List.of(job.data()), Integer.class).get(0));
    var result = parents.runAsync(3, Integer.class, WAIT);
    until("the parent has parked", () -> !named("process parents").isEmpty());
    parts.serve(job -> 2 * job.data());
    same(6, result.join());
    SpanData parked = named("process parents").get(0);
    SpanData send = named("send parts").get(0);
    same(parked.getSpanId(), send.getParentSpanId());
    same(send.getSpanId(), named("process parts").get(0).getParentSpanId());
    for (SpanData each : List.of(parked, send)) same(StatusCode.UNSET, each.getStatus().getStatusCode());
  }

  private static void givenContext(Slotcast client) {
    var queue = client.queue("given", Integer.class);
    String entry = queue.add(1, GIVEN);
    SpanData send = named("send given").get(0);
    same(entry, attributesOf(send).get("messaging.message.id"));
    var stored = client.range("given", "-", "+", 1).get(0);
    same(3, stored.fields().size());
    same(Map.of("data", "1", "traceparent", "00-" + TRACE + "-" + send.getSpanId() + "-01", "tracestate", "a=b"),
        stored.toMap());
    var early = AddOptions.builder().delay(Duration.ofMillis(-1)).build();
    fails(ReplyException.class, "delay", () -> queue.add(1, early));
    same(StatusCode.ERROR, named("send given").get(1).getStatus().getStatusCode());
  }

  private static void malformedContext(Slotcast client) {
    client.append("malformed", Map.of("data", "1", "traceparent", "00-nonsense"));
    client.queue("malformed", Integer.class).work(job -> {});
    until("the job has run", () -> !named("process malformed").isEmpty());
    same(false, named("process malformed").get(0).getParentSpanContext().isValid());
    same(List.of(), named("process malformed").get(0).getLinks());
  }

  private static void unfitData(Slotcast client) {
    var texts = client.queue("cards", String.class);
    var numbers = client.queue("cards", Integer.class);
    String entry = texts.add("SECRET");
    var reader = client.queue("card-readers", Integer.class);
    reader.work(job -> numbers.get(entry).orElseThrow().data(), WorkOptions.builder().maxDeliveries(1).build());
    fails(JobException.class, "SECRET", () -> reader.run(1, Void.class, WAIT));
    numbers.work(job -> {});
    fails(JobException.class, "SECRET", () -> texts.run("SECRET", Void.class, WAIT));
    same("io.slotcast.jobs.DataException", attributesOf(named("process card-readers").get(0)).get("error.type"));
    same(false, SPANS.getFinishedSpanItems().toString().contains("SECRET"));
  }

  private static List<SpanData> named(String name) {
    return SPANS.getFinishedSpanItems().stream().filter(span -> span.getName().equals(name)).toList();
  }

  private static Map<String, Object> attributesOf(SpanData span) {
    var all = new TreeMap<String, Object>();
    span.getAttributes().forEach((key, value) -> all.put(key.getKey(), value));
    return all;
  }
}
