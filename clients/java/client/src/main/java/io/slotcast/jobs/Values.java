// Arguments as fields of messages.

package io.slotcast.jobs;

import com.google.protobuf.Timestamp;
import io.slotcast.internal.Errors;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import slotcast.v1.JobOuterClass;
import slotcast.v1.Stream.Field;

/** Converts times and texts to and from messages. The broker checks their ranges. */
final class Values {
  /** With more, gRPC would break the call before a node could name its limit. */
  static final int MESSAGE_BYTES_MAX = 30 << 20;
  /** This is 99 years. A node takes all shorter durations, and all earlier times. */
  static final long USUAL_SECONDS_MAX = 99L * 365 * 24 * 3600;

  private Values() {}

  static boolean isUsual(com.google.protobuf.Duration time, int leastMs) {
    return time.getSeconds() >= 0 && time.getSeconds() <= USUAL_SECONDS_MAX && Errors.millis(time) >= leastMs;
  }

  /** Rounds and checks a time as a node does, for a job that no node will answer. */
  static long millis(String what, com.google.protobuf.Duration time, int leastMs) {
    double ms = time.getSeconds() * 1000.0 + Math.ceil(time.getNanos() / 1e6);
    if (time.getSeconds() < 0 || ms < leastMs || ms > EntryOptions.DURATION_MS_MAX) {
      throw new IllegalArgumentException(what + " must be from " + leastMs + " ms to 100 years, not " + duration(time));
    }
    return (long) ms;
  }

  static JobOuterClass.NewJob bounded(JobOuterClass.NewJob job) {
    if (job.getSerializedSize() > MESSAGE_BYTES_MAX) {
      throw new IllegalArgumentException("a job of " + job.getSerializedSize() + " bytes is too large");
    }
    return job;
  }

  /** Returns the first value of each name. */
  static Map<String, String> fields(List<Field> all) {
    var fields = new LinkedHashMap<String, String>();
    all.forEach(each -> fields.putIfAbsent(each.getName().toStringUtf8(), each.getValue().toStringUtf8()));
    return fields;
  }

  static com.google.protobuf.Duration wire(Duration time) {
    return com.google.protobuf.Duration.newBuilder().setSeconds(time.getSeconds()).setNanos(time.getNano()).build();
  }

  static Timestamp wire(Instant time) {
    return time.isBefore(Instant.EPOCH)
        ? Timestamp.getDefaultInstance()
        : Timestamp.newBuilder().setSeconds(time.getEpochSecond()).setNanos(time.getNano()).build();
  }

  static Duration duration(com.google.protobuf.Duration time) {
    return Duration.ofSeconds(time.getSeconds(), time.getNanos());
  }

  static Optional<Instant> instant(Timestamp time) {
    return Optional.of(Instant.ofEpochSecond(time.getSeconds(), time.getNanos())).filter(Instant.EPOCH::isBefore);
  }

  static Optional<String> text(String text) {
    return text.isEmpty() ? Optional.empty() : Optional.of(text);
  }

  /** In a message, an empty name would count as none, and a lone surrogate would become a question mark. */
  static String name(String what, String name) {
    if (Objects.requireNonNull(name, what).isEmpty() || !StandardCharsets.UTF_8.newEncoder().canEncode(name)) {
      throw new IllegalArgumentException(what + " is empty, or is not valid Unicode");
    }
    return name;
  }

  static String nameOrEmpty(String what, String name) {
    return Objects.requireNonNull(name, what).isEmpty() ? name : name(what, name);
  }

  static int atLeast(int least, String what, int value) {
    if (value < least) {
      throw new IllegalArgumentException(what + " is " + value + ", and must be at least " + least);
    }
    return value;
  }

  /** The result can be added to {@link System#nanoTime}. */
  static long nanos(String what, Duration time) {
    if (time.isNegative()) {
      throw new IllegalArgumentException(what + " is negative");
    }
    return Math.min(TimeUnit.NANOSECONDS.convert(time), Long.MAX_VALUE / 4);
  }
}
