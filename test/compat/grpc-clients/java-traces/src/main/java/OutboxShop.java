// A web application with an outbox: `OutboxShop ADDRESS URL`. See outbox-go-java.test.ts.

import static checks.Expect.fails;
import static checks.Expect.same;

import com.fasterxml.jackson.databind.util.RawValue;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.Scope;
import io.opentelemetry.context.propagation.TextMapGetter;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import io.slotcast.Slotcast;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.AddedJob;
import io.slotcast.jobs.JobMiddleware;
import io.slotcast.jobs.JobQueue;
import io.slotcast.jobs.OutgoingJob;
import io.slotcast.jobs.QueueOptions;
import io.slotcast.jobs.Tracing;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

public final class OutboxShop {
  private static final String ODD = "it's \\ \"$1\" ? é😀";
  private static final String DATA = ODD + "\0";
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final Duration TOO_LONG = Duration.ofDays(36_501);
  private static final InMemorySpanExporter SPANS = InMemorySpanExporter.create();
  private static final OpenTelemetrySdk SDK = OpenTelemetrySdk.builder()
      .setTracerProvider(SdkTracerProvider.builder().addSpanProcessor(SimpleSpanProcessor.create(SPANS)).build())
      .build();

  private OutboxShop() {}

  private static final class Tenants implements JobMiddleware {
    Throwable failure;

    @Override
    public void add(OutgoingJob job, Supplier<CompletionStage<AddedJob>> next) {
      if (job.queue().equals("parcels") || job.options().schedule().isPresent()) job.setField("tenant", "acme");
      next.get().whenComplete((added, error) -> failure = error);
    }
  }

  private static final class Headers implements TextMapGetter<HttpExchange> {
    @Override
    public Iterable<String> keys(HttpExchange request) {
      return request.getRequestHeaders().keySet();
    }

    @Override
    public String get(HttpExchange request, String name) {
      return request.getRequestHeaders().getFirst(name);
    }
  }

  public static void main(String[] args) throws IOException, SQLException {
    var tenants = new Tenants();
    try (var placeholder = new Socket()) {
      placeholder.bind(new InetSocketAddress("127.0.0.1", 0));
      var absent = Slotcast.builder("127.0.0.1:" + placeholder.getLocalPort()).middleware(tenants).connectLazily();
      for (String mode : List.of("", "&preferQueryMode=simple", "&stringtype=unspecified&prepareThreshold=0")) {
        try (var db = DriverManager.getConnection(args[1] + mode)) {
          refuses(absent.queue("rows", Object.class), db, DATA, options(), "auto-commit");
          db.setAutoCommit(false);
          refusals(absent, db);
          writeRows(absent, db);
          db.commit();
          passesOnErrors(absent, db, tenants);
        }
      }
    }
    var client = Slotcast.builder(args[0]).middleware(Tracing.of(SDK), tenants).connectLazily();
    var parcels = client.queue("parcels", String.class);
    parcels.serve(job -> job.fields().get("tenant"));
    var server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext("/orders", request -> answer(request, order(request, parcels, args[1])));
    server.createContext("/spans", request ->
        answer(request, SPANS.getFinishedSpanItems().stream().map(OutboxShop::lineOf).collect(Collectors.joining())));
    server.start();
    System.out.println("listening " + server.getAddress().getPort() + ".");
  }

  private static AddOptions.Builder options() {
    return AddOptions.builder();
  }

  private static void refuses(JobQueue<Object> queue, Connection db, Object data, AddOptions.Builder options, String why) {
    Class<? extends RuntimeException> type =
        why.equals("auto-commit") ? IllegalStateException.class : IllegalArgumentException.class;
    fails(type, why, () -> {
      try {
        queue.addInTransaction(db, data, options.build());
      } catch (SQLException error) {
        throw new AssertionError(why, error);
      }
    });
  }

  private static void refusals(Slotcast client, Connection db) {
    var rows = client.queue("rows", Object.class);
    var many = IntStream.range(0, 65).boxed().collect(Collectors.toMap(String::valueOf, String::valueOf));
    Map.of("NUL", options().id("\0"), "the delay", options().delay(Duration.ofNanos(-1)),
        "the timeout", options().timeout(TOO_LONG), "time of arrival", options().at(Instant.MAX),
        "needs the option every", options().skipIfWaiting(true), "the interval", options().every("a", Duration.ZERO),
        "needs the option id", options().every("a", MINUTE).keepResult(true),
        "cannot have an id", options().every("a", MINUTE).id("a"),
        "at most 64", options().traceContext(many), "its own", options().traceContext(Map.of("id", "a")))
        .forEach((why, options) -> refuses(rows, db, DATA, options, why));
    refuses(rows, db, DATA, options().at(Instant.parse("+10000-01-01T00:00:00Z")), "year 10000");
    refuses(rows, db, DATA, options().replace(true), "replace needs the option id");
    refuses(rows, db, DATA, options().id("a").unique("always"), "only the value unfinished");
    refuses(rows, db, DATA, options().traceContext(Map.of("", "a")), "no name");
    refuses(client.queue("a{}b", Object.class), db, DATA, options(), "hash tag");
    refuses(rows, db, Double.NaN, options(), "JSON");
    refuses(rows, db, List.of(new RawValue("{")), options(), "JSON");
    refuses(rows, db, "a".repeat(16 << 20), options(), "16 MiB");
    var tooMany = QueueOptions.builder().partitions(65).build();
    refuses(client.queue("rows", Object.class, tooMany), db, DATA, options(), "partitions");
    fails(IllegalArgumentException.class, "SCHEMA.NAME", () -> QueueOptions.builder().outboxTable("a\"b"));
  }

  private static void writeRows(Slotcast client, Connection db) throws SQLException {
    var rows = client.queue("rows", String.class);
    rows.addInTransaction(db, DATA);
    for (var options : List.of(
        options().id(ODD).order(ODD).at(Instant.ofEpochMilli(1_900_000_000_123L)).timeout(Duration.ofNanos(1_500_000))
            .keepResult(true),
        options().at(Instant.parse("9999-12-31T23:59:59Z")),
        options().every(ODD, "0 9 * * *").skipIfWaiting(true),
        options().every("often", MINUTE))) {
      rows.addInTransaction(db, DATA, options.build());
    }
    client.queue("parts", String.class, QueueOptions.builder().partitions(2).rememberIds(Duration.ofHours(1)).build())
        .addInTransaction(db, DATA, options().delay(Duration.ofMillis(1500)).build());
    client.queue("rows", String.class, QueueOptions.builder().outboxTable("Old.my-outbox").build())
        .addInTransaction(db, DATA);
  }

  private static void passesOnErrors(Slotcast client, Connection db, Tenants tenants) {
    try {
      client.queue("rows", String.class, QueueOptions.builder().outboxTable("none").build()).addInTransaction(db, DATA);
      throw new AssertionError("a missing table has taken a row");
    } catch (SQLException error) {
      same(List.of("42P01", error), List.of(error.getSQLState(), tenants.failure));
    }
  }

  private static String order(HttpExchange request, JobQueue<String> parcels, String url) {
    Context caller = W3CTraceContextPropagator.getInstance().extract(Context.root(), request, new Headers());
    Span span = SDK.getTracer("shop").spanBuilder("POST").setParent(caller).setSpanKind(SpanKind.SERVER).startSpan();
    String end = request.getRequestURI().getQuery().replace("end=", "");
    try (Scope scope = span.makeCurrent();
        var db = DriverManager.getConnection(url);
        var insert = db.prepareStatement("INSERT INTO orders VALUES (?)")) {
      db.setAutoCommit(false);
      insert.setString(1, end);
      insert.executeUpdate();
      String id = parcels.addInTransaction(db, "book", options().timeout(Duration.ofSeconds(90)).keepResult(true).build());
      if (end.equals("commit")) db.commit();
      else db.rollback();
      return id;
    } catch (SQLException error) {
      return error.toString();
    } finally {
      span.end();
    }
  }

  private static String lineOf(SpanData span) {
    return String.join("|", span.getTraceId(), span.getSpanId(), span.getParentSpanId(), span.getKind().name(),
        span.getLinks().stream().map(link -> link.getSpanContext().getSpanId()).collect(Collectors.joining()),
        span.getAttributes().get(AttributeKey.stringKey("messaging.message.id")),
        span.getAttributes().get(AttributeKey.stringKey("server.address")))
        + ":" + span.getAttributes().get(AttributeKey.longKey("server.port")) + "\n";
  }

  private static void answer(HttpExchange request, String text) throws IOException {
    try (request) {
      request.sendResponseHeaders(200, 0);
      request.getResponseBody().write(text.getBytes(StandardCharsets.UTF_8));
    }
  }
}
