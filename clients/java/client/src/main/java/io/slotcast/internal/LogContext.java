// The diagnostic context (MDC) of a thread.

package io.slotcast.internal;

import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.MDC;

/** A copy of a thread's MDC, so that what one job puts there does not reach the next job of that thread. */
public record LogContext(@Nullable Map<String, String> values) {
  /** Without a provider the MDC keeps nothing, and its first use would make SLF4J print a warning. */
  private static final boolean HAS_PROVIDER = System.getProperty("slf4j.provider") != null
      || MDC.class.getResource("/META-INF/services/org.slf4j.spi.SLF4JServiceProvider") != null
      || ClassLoader.getSystemResource("META-INF/services/org.slf4j.spi.SLF4JServiceProvider") != null
      || MDC.class.getResource("/org/slf4j/impl/StaticMDCBinder.class") != null;

  public static LogContext current() {
    return new LogContext(HAS_PROVIDER ? MDC.getCopyOfContextMap() : null);
  }

  /** Makes it the whole context of this thread. */
  public void restore() {
    if (values != null) MDC.setContextMap(values);
    else if (HAS_PROVIDER) MDC.clear();
  }
}
