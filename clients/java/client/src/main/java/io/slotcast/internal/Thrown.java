// Describes what a handler has thrown.

package io.slotcast.internal;

import io.slotcast.jobs.UnrecoverableException;
import java.io.PrintWriter;
import java.io.Writer;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.UndeclaredThrowableException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobOuterClass;

/** An exception may override its methods, so each of them may throw, and its causes may have no end. */
public final class Thrown {
  /** A node keeps at most as many bytes. */
  private static final int REASON_CHARS_MAX = 256;
  /** These two bound only a frame. The broker decides what it keeps. */
  private static final int CAUSES_MAX = 8;
  private static final int TEXT_CHARS_MAX = 8000;
  private static final int WRAPPERS_MAX = 64;
  /** The search for the root ends after so many errors. */
  private static final int ERRORS_MAX = 100_000;
  private static final String CUT = "\n[... cut ...]\n";
  private static final StackTraceElement[] NO_FRAMES = {};

  private Thrown() {}

  /** Leaves out the wrappers of futures and proxies, unless they have suppressed an error. */
  public static Throwable unwrap(Throwable error) {
    for (int i = 0; i < WRAPPERS_MAX && isWrapper(error) && error.getSuppressed().length == 0; i++) {
      Throwable cause = causeOf(error);
      if (cause == null) break;
      error = cause;
    }
    return error;
  }

  public static boolean isWrapper(Throwable error) {
    return error instanceof CompletionException || error instanceof ExecutionException
        || error instanceof UndeclaredThrowableException || error instanceof InvocationTargetException;
  }

  public static @Nullable Throwable causeOf(Throwable error) {
    return read(error::getCause, null);
  }

  /** A message of one word, such as a path, says little without its class. */
  public static String reasonOf(Throwable error) {
    String message = read(error::getMessage, "");
    boolean saysEnough = message.contains(" ") || error instanceof UnrecoverableException && !message.isEmpty();
    String text = saysEnough ? message : headOf(error);
    int[] kept = text.codePoints().limit(REASON_CHARS_MAX).toArray();
    return wellFormed(new String(kept, 0, kept.length));
  }

  /** The class and the message. An overridden toString may have other properties, which may be secret. */
  private static String headOf(Throwable error) {
    String message = read(error::getLocalizedMessage, null);
    return error.getClass().getName() + (message == null ? "" : ": " + message);
  }

  public static JobOuterClass.JobFailure describe(Throwable error) {
    var failure = JobOuterClass.JobFailure.newBuilder();
    StackTraceElement[] frames = read(error::getStackTrace, NO_FRAMES);
    failure.setType(bounded(error.getClass().getName(), failure))
        .setMessage(bounded(read(error::getMessage, ""), failure))
        .setStack(bounded(stackOf(frames, NO_FRAMES), failure));
    List<Throwable> all = membersOf(error);
    failure.setTruncated(failure.getTruncated() || all.size() > 1 + CAUSES_MAX);
    for (Throwable cause : endsOf(all)) {
      StackTraceElement[] enclosing = frames;
      frames = read(cause::getStackTrace, NO_FRAMES);
      failure.addCauses(JobOuterClass.JobFailureCause.newBuilder()
          .setType(bounded(cause.getClass().getName(), failure))
          .setMessage(bounded(read(cause::getMessage, ""), failure))
          .setStack(bounded(stackOf(frames, enclosing), failure)));
    }
    return failure.build();
  }

  /** Lists an error and all within it, once each, as the JVM prints them: suppressed ones come before the cause. */
  private static List<Throwable> membersOf(Throwable error) {
    var all = new ArrayList<Throwable>();
    Set<Throwable> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    var next = new ArrayDeque<>(List.of(error));
    while (!next.isEmpty() && all.size() < ERRORS_MAX) {
      Throwable each = next.pop();
      if (!seen.add(each)) continue;
      all.add(each);
      Throwable cause = causeOf(each);
      if (cause != null) next.push(cause);
      Throwable[] suppressed = each.getSuppressed();
      for (int i = suppressed.length - 1; i >= 0; i--) next.push(suppressed[i]);
    }
    return all;
  }

  /** Returns the members after the first. Of too many it leaves out the middle, but never the root cause. */
  private static List<Throwable> endsOf(List<Throwable> all) {
    if (all.size() <= 1 + CAUSES_MAX) return all.subList(1, all.size());
    int root = 0;
    for (int i = 1; i < all.size(); i++) {
      if (all.get(i) == causeOf(all.get(root))) root = i;
    }
    int half = CAUSES_MAX / 2;
    var kept = new ArrayList<>(all.subList(1, 1 + half));
    kept.addAll(all.subList(all.size() - half, all.size()));
    if (root > half && root < all.size() - half) kept.set(half, all.get(root));
    return kept;
  }

  /** Whether a logger prints only types, messages and stacks, and does not drop the line because a method throws. */
  static boolean isPrintable(Throwable error) {
    return read(() -> {
      error.printStackTrace(new PrintWriter(Writer.nullWriter()));
      return membersOf(error).stream().allMatch(each -> each.toString().equals(headOf(each)));
    }, false);
  }

  /** The text of an error that is not printable. */
  static String textOf(Throwable error) {
    return Stream.concat(Stream.of(error), endsOf(membersOf(error)).stream())
        .map(each -> headOf(each) + "\n" + stackOf(read(each::getStackTrace, NO_FRAMES), NO_FRAMES))
        .collect(Collectors.joining("\nCaused by: "));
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
