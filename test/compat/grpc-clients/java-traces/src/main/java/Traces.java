// A traced service: `Traces ADDRESS QUEUE [NEXT]`. It works QUEUE, and adds each job and each line of JSON to NEXT.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Scope;
import io.opentelemetry.sdk.autoconfigure.AutoConfiguredOpenTelemetrySdk;
import io.slotcast.Slotcast;
import io.slotcast.jobs.JobQueue;
import io.slotcast.jobs.Tracing;
import io.slotcast.jobs.WorkOptions;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;

public final class Traces {
  private static final Duration BACKOFF = Duration.ofMillis(10);

  private Traces() {}

  public static void main(String[] args) throws IOException {
    var settings = Map.of("otel.service.name", "java", "otel.exporter.otlp.protocol", "http/protobuf",
        "otel.metrics.exporter", "none", "otel.logs.exporter", "none");
    var setup = AutoConfiguredOpenTelemetrySdk.builder().addPropertiesSupplier(() -> settings).setResultAsGlobal();
    try (var sdk = setup.build().getOpenTelemetrySdk();
        var client = Slotcast.builder(args[0]).middleware(Tracing.global()).connect()) {
      Tracer tracer = sdk.getTracer("service");
      JobQueue<JsonNode> next = args.length > 2 ? client.queue(args[2], JsonNode.class) : null;
      client.queue(args[1], JsonNode.class).work(job -> {
        tracer.spanBuilder("inside").startSpan().end();
        for (JsonNode language : job.data().path("failIn")) {
          if (language.asText().equals("java") && job.delivery() == 1) {
            throw new IllegalStateException("cannot charge", new IOException("connection reset"));
          }
        }
        if (next != null) next.add(job.data());
        System.out.println("handled");
      }, WorkOptions.builder().backoff(BACKOFF, BACKOFF).build()).ready().join();
      System.out.println("ready");

      var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        Span request = tracer.spanBuilder("request").startSpan();
        try (Scope scope = request.makeCurrent()) {
          next.add(new ObjectMapper().readTree(line));
        } finally {
          request.end();
        }
        System.out.println("added");
      }
    }
  }
}
