// What a handler's error asks for.

package io.slotcast.jobs;

import io.slotcast.internal.Thrown;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds {@link RetryLaterException} and {@link UnrecoverableException} within wrappers and groups. It goes by the names
 * of classes, since a handler may have another class loader with its own copy of the library.
 *
 * @param delay how long the job is postponed, or null if the attempt has failed
 */
record Verdict(@Nullable Duration delay, boolean isUnrecoverable) {
  private static final Verdict FAILURE = new Verdict(null, false);
  private static final int ERRORS_MAX = 10_000;
  /** Like the wrappers of futures, these only carry their cause and the errors that they have suppressed. */
  private static final Set<String> CARRIERS = Set.of("java.lang.RuntimeException",
      "java.util.concurrent.StructuredTaskScope$FailedException",
      "com.google.common.util.concurrent.UncheckedExecutionException");
  /** Reactor's group has no cause, and has suppressed its members. */
  private static final String GROUP = "reactor.core.Exceptions$CompositeException";

  /** Any other error among the members makes an ordinary failure. Of several delays, the longest counts. */
  static Verdict of(Throwable thrown) {
    Duration longest = Duration.ZERO;
    boolean isUnrecoverable = false;
    var next = new ArrayDeque<>(List.of(thrown));
    for (int count = 0; !next.isEmpty(); count++) {
      Throwable error = next.pop();
      String type = error.getClass().getName();
      Throwable cause = Thrown.isWrapper(error) || CARRIERS.contains(type) ? Thrown.causeOf(error) : null;
      if (count > ERRORS_MAX) {
        return FAILURE;
      } else if (type.equals(RetryLaterException.class.getName())) {
        longest = Collections.max(List.of(longest, delayOf(error)));
      } else if (isUnrecoverable(error.getClass())) {
        isUnrecoverable = true;
      } else if (cause != null || type.equals(GROUP)) {
        if (cause != null) next.push(cause);
        Collections.addAll(next, error.getSuppressed());
      } else {
        return FAILURE;
      }
    }
    return new Verdict(isUnrecoverable ? null : longest, isUnrecoverable);
  }

  private static boolean isUnrecoverable(@Nullable Class<?> type) {
    return type != null
        && (type.getName().equals(UnrecoverableException.class.getName()) || isUnrecoverable(type.getSuperclass()));
  }

  private static Duration delayOf(Throwable later) {
    try {
      return (Duration) later.getClass().getMethod("delay").invoke(later);
    } catch (ReflectiveOperationException cannotBe) {
      throw new IllegalStateException(cannotBe);
    }
  }
}
