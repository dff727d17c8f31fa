// The spans of OpenTelemetry's conventions for messaging.

package io.slotcast.jobs;

import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.baggage.propagation.W3CBaggagePropagator;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.Scope;
import io.opentelemetry.context.propagation.TextMapGetter;
import io.opentelemetry.context.propagation.TextMapPropagator;
import io.slotcast.internal.Thrown;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** OpenTelemetry is optional, so only {@link Tracing} may load this class. */
final class Spans implements JobMiddleware {
  private static final String MESSAGE_ID = "messaging.message.id";
  private static final TextMapPropagator W3C =
      TextMapPropagator.composite(W3CTraceContextPropagator.getInstance(), W3CBaggagePropagator.getInstance());
  private static final TextMapGetter<Map<String, String>> FIELDS = new TextMapGetter<>() {
    @Override
    public Iterable<String> keys(Map<String, String> fields) {
      return fields.keySet();
    }

    @Override
    public @Nullable String get(@Nullable Map<String, String> fields, String name) {
      return fields == null ? null : fields.get(name);
    }
  };

  private final Supplier<OpenTelemetry> telemetry;

  Spans(Supplier<OpenTelemetry> telemetry) {
    this.telemetry = telemetry;
  }

  @Override
  public void add(OutgoingJob job, Supplier<CompletionStage<AddedJob>> next) {
    Context parent = Context.current();
    // Without an active span, the trace goes on from the option traceContext.
    if (!Span.fromContext(parent).getSpanContext().isValid()) {
      parent = propagator().extract(parent, job.fields(), FIELDS);
    }
    Optional<String> id = job.options().id();
    SpanBuilder builder = spanOf("send", job.queue(), Optional.of(job.server()), SpanKind.PRODUCER, parent);
    id.ifPresent(text -> builder.setAttribute(MESSAGE_ID, text));
    Span span = builder.startSpan();
    Context context = parent.with(span);
    propagator().inject(context, job, OutgoingJob::setField);
    Scope scope = context.makeCurrent();
    try (scope) {
      next.get().whenComplete((added, error) -> {
        if (error != null) fail(span, error);
        else if (id.isEmpty() && !added.entryId().isEmpty()) span.setAttribute(MESSAGE_ID, added.entryId());
        span.end();
      });
    }
  }

  @Override
  public @Nullable Object handle(Job<?> job, Callable<@Nullable Object> next) throws Exception {
    Context parent = propagator().extract(Context.root(), job.fields(), FIELDS);
    Span span = spanOf("process", job.queue(), job.server(), SpanKind.CONSUMER, parent)
        .addLink(Span.fromContext(parent).getSpanContext()) // OpenTelemetry ignores an invalid one.
        .setAttribute(MESSAGE_ID, job.id())
        .setAttribute("messaging.consumer.group.name", job.group())
        .setAttribute("slotcast.delivery", job.delivery())
        .startSpan();
    Scope scope = parent.with(span).makeCurrent();
    try (scope) {
      return next.call();
    } catch (Throwable error) {
      if (!(error instanceof RetryLaterException)) fail(span, error);
      throw error;
    } finally {
      span.end();
    }
  }

  private TextMapPropagator propagator() {
    TextMapPropagator given = telemetry.get().getPropagators().getTextMapPropagator();
    return given.fields().isEmpty() ? W3C : given;
  }

  private SpanBuilder spanOf(
      String operation, String queue, Optional<InetSocketAddress> server, SpanKind kind, Context parent) {
    SpanBuilder span = telemetry.get().getTracer("io.slotcast").spanBuilder(operation + " " + queue)
        .setParent(parent)
        .setSpanKind(kind)
        .setAttribute("messaging.system", "slotcast")
        .setAttribute("messaging.destination.name", queue)
        .setAttribute("messaging.operation.name", operation)
        .setAttribute("messaging.operation.type", operation);
    server.ifPresent(first ->
        span.setAttribute("server.address", first.getHostString()).setAttribute("server.port", first.getPort()));
    return span;
  }

  /** Span.recordException would not bound the texts, and would fail on an error that cannot be printed. */
  private static void fail(Span span, Throwable error) {
    if (!span.isRecording()) return;
    // The errors of JSON may quote the data of a job.
    var failure = error instanceof DataException
        ? new JobFailure(DataException.class.getName(), "", "", List.of(), false)
        : JobFailure.of(Thrown.describe(error));
    span.setStatus(StatusCode.ERROR, failure.message()).setAttribute("error.type", failure.type());
    span.addEvent("exception", Attributes.builder()
        .put("exception.type", failure.type())
        .put("exception.message", failure.message())
        .put("exception.stacktrace", failure.toString())
        .build());
  }
}
