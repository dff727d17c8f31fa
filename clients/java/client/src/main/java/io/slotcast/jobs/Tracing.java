// The one line that sets up traces.

package io.slotcast.jobs;

import io.opentelemetry.api.GlobalOpenTelemetry;
import io.opentelemetry.api.OpenTelemetry;
import java.util.Objects;

/**
 * Makes middleware that gives each add a producer span, and runs each attempt in a consumer span of the same trace.
 * It needs {@code io.opentelemetry:opentelemetry-api}, which is an optional dependency.
 */
public final class Tracing {
  private Tracing() {}

  /**
   * Uses {@code GlobalOpenTelemetry}, which must be set up before the first job.
   *
   * @throws IllegalStateException if OpenTelemetry is not on the class path
   */
  public static JobMiddleware global() {
    try {
      Class.forName("io.opentelemetry.api.OpenTelemetry", false, Tracing.class.getClassLoader());
    } catch (ClassNotFoundException absent) {
      throw new IllegalStateException(
          "tracing needs OpenTelemetry: add the dependency io.opentelemetry:opentelemetry-api, and an SDK", absent);
    }
    return new Spans(GlobalOpenTelemetry::get);
  }

  /** Uses the tracer provider and the propagators of this instance. */
  public static JobMiddleware of(OpenTelemetry telemetry) {
    Objects.requireNonNull(telemetry, "telemetry");
    return new Spans(() -> telemetry);
  }
}
