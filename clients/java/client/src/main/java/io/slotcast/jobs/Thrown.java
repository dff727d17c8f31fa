// Describes what a handler has thrown.

package io.slotcast.jobs;

import java.io.PrintWriter;
import java.io.Writer;
import java.lang.reflect.UndeclaredThrowableException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobOuterClass;

/** An exception may override its methods, so each of them may throw, and its causes may have no end. */
final class Thrown {
  /** A node keeps at most as many bytes. */
  private static final int REASON_CHARS_MAX = 256;
  /** These two bound only a frame. The broker decides what it keeps. */
  private static final int CAUSES_MAX = 8;
  private static final int TEXT_CHARS_MAX = 8000;
  private static final int WRAPPERS_MAX = 64;
  private static final String CUT = "\n[... cut ...]\n";
  private static final StackTraceElement[] NO_FRAMES = {};

  private Thrown() {}

  /** Leaves out the wrappers of futures and proxies. */
  static Throwable unwrap(Throwable error) {
    for (int i = 0; i < WRAPPERS_MAX; i++) {
      boolean wraps = error instanceof CompletionException || error instanceof ExecutionException
          || error instanceof UndeclaredThrowableException;
      Throwable cause = wraps ? read(error::getCause, null) : null;
      if (cause == null) break;
      error = cause;
    }
    return error;
  }

  /** A message of one word, such as a path, says little without its class. */
  static String reasonOf(Throwable error) {
    String message = read(error::getMessage, "");
    boolean saysEnough = message.contains(" ") || error instanceof UnrecoverableException && !message.isEmpty();
    String text = saysEnough ? message : read(error::toString, error.getClass().getName());
    int[] kept = text.codePoints().limit(REASON_CHARS_MAX).toArray();
    return wellFormed(new String(kept, 0, kept.length));
  }

  static JobOuterClass.JobFailure describe(Throwable error) {
    var failure = JobOuterClass.JobFailure.newBuilder();
    StackTraceElement[] frames = read(error::getStackTrace, NO_FRAMES);
    failure.setType(bounded(error.getClass().getName(), failure))
        .setMessage(bounded(read(error::getMessage, ""), failure))
        .setStack(bounded(stackOf(frames, NO_FRAMES), failure));
    List<Throwable> seen = new ArrayList<>(List.of(error));
    while (true) {
      Throwable cause = read(seen.get(seen.size() - 1)::getCause, null);
      if (cause == null || seen.stream().anyMatch(each -> each == cause)) return failure.build();
      if (failure.getCausesCount() == CAUSES_MAX) return failure.setTruncated(true).build();
      seen.add(cause);
      StackTraceElement[] enclosing = frames;
      frames = read(cause::getStackTrace, NO_FRAMES);
      failure.addCauses(JobOuterClass.JobFailureCause.newBuilder()
          .setType(bounded(cause.getClass().getName(), failure))
          .setMessage(bounded(read(cause::getMessage, ""), failure))
          .setStack(bounded(stackOf(frames, enclosing), failure)));
    }
  }

  /** Whether a logger can print the error. Some loggers would otherwise drop the line without a word. */
  static boolean isPrintable(Throwable error) {
    return read(() -> {
      error.printStackTrace(new PrintWriter(Writer.nullWriter()));
      return true;
    }, false);
  }

  /** Like the JVM, it only counts the frames that a cause shares with the error around it. */
  private static String stackOf(StackTraceElement[] frames, StackTraceElement[] enclosing) {
    int shared = 0;
    while (shared < Math.min(frames.length, enclosing.length)
        && Objects.equals(frames[frames.length - 1 - shared], enclosing[enclosing.length - 1 - shared])) {
      shared++;
    }
    var lines = new ArrayList<String>();
    for (int i = 0; i < frames.length - shared; i++) lines.add("\tat " + frames[i]);
    if (shared > 0) lines.add("\t... " + shared + " more");
    return String.join("\n", lines);
  }

  private static String bounded(String text, JobOuterClass.JobFailure.Builder failure) {
    if (text.length() <= TEXT_CHARS_MAX) return wellFormed(text);
    failure.setTruncated(true);
    int half = (TEXT_CHARS_MAX - CUT.length()) / 2;
    int headEnd = Character.isLowSurrogate(text.charAt(half)) ? half - 1 : half;
    int tailStart = text.length() - half;
    if (Character.isLowSurrogate(text.charAt(tailStart))) tailStart++;
    return wellFormed(text.substring(0, headEnd) + CUT + text.substring(tailStart));
  }

  /** A lone surrogate, which a message cannot hold, becomes a question mark. */
  private static String wellFormed(String text) {
    return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.UTF_8);
  }

  private static <V extends @Nullable Object> V read(Supplier<@Nullable V> getter, V otherwise) {
    try {
      V value = getter.get();
      return value == null ? otherwise : value;
    } catch (Throwable unreadable) {
      return otherwise;
    }
  }
}
