// The errors that a handler has got from its steps and children.

package io.slotcast.jobs;

import io.slotcast.internal.Thrown;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import slotcast.v1.Work.CaughtError;

/** Keeps them in the order in which the handler has got them. Only {@link #foundIn} needs no lock of the journal. */
final class StepErrors {
  private static final int SEARCHED_MAX = 100_000;

  static final class Entry {
    final CellCall call;
    final RecordedError recorded;
    /** It is null once a request has carried it, or if the error needs no record. */
    private @Nullable CaughtError pending;
    /** The handler has gone on past it. */
    private boolean isSeen;

    /** A step has dealt with the errors inside it. */
    boolean isOutermost() {
      return call.inside == null || !call.inside.hasEnded;
    }

    /** A future hands on only the cause of a wrapper. */
    private boolean is(Throwable error) {
      return error == recorded.error() || error == Thrown.unwrap(recorded.error());
    }

    private Entry(CellCall call, RecordedError recorded) {
      this.call = call;
      this.recorded = recorded;
    }
  }

  private final List<Entry> all = new CopyOnWriteArrayList<>();

  /** @param pending null for an error that is stored already */
  void add(CellCall call, RecordedError recorded, @Nullable CaughtError pending) {
    var entry = new Entry(call, recorded);
    entry.pending = pending;
    entry.isSeen = pending == null;
    all.add(entry);
  }

  /** Notes that the handler has begun a call. */
  void goOn() {
    for (Entry each : all) each.isSeen = true;
  }

  List<CaughtError> pending() {
    return all.stream().map(each -> each.pending).filter(Objects::nonNull).toList();
  }

  /** Needs no record of the errors inside a step that has ended, and of all errors for null. */
  void leave(@Nullable CellCall step) {
    for (Entry each : all) {
      if (step == null || each.call.isWithin(step)) each.pending = null;
    }
  }

  /** Returns the first error that the handler has not gone past, among those of some calls. */
  Optional<Entry> unseen(Predicate<CellCall> matters) {
    return all.stream()
        .filter(each -> each.isOutermost() && !each.isSeen && !each.recorded.isCancelled() && matters.test(each.call))
        .findFirst();
  }

  /** Returns those that an error is or carries. If several steps have thrown one object, it stands for the latest. */
  List<Entry> foundIn(@Nullable Throwable thrown, Predicate<Entry> counts) {
    var found = new ArrayList<Entry>();
    List<Entry> latestFirst = all.stream().filter(counts).toList().reversed();
    search(latestFirst.isEmpty() ? null : thrown, error -> {
      Optional<Entry> match = latestFirst.stream().filter(each -> each.is(error) && !found.contains(each)).findFirst();
      match.ifPresent(found::add);
      return match.isPresent();
    });
    return found;
  }

  /** Goes through the causes and the suppressed errors, but not below a match. Returns whether there was one. */
  static boolean search(@Nullable Throwable thrown, Predicate<Throwable> matches) {
    boolean isFound = false;
    var next = new ArrayDeque<>(Stream.ofNullable(thrown).toList());
    for (int count = 0; !next.isEmpty() && count < SEARCHED_MAX; count++) {
      Throwable error = next.remove();
      if (matches.test(error)) {
        isFound = true;
      } else if (next.size() < SEARCHED_MAX) {
        Optional.ofNullable(Thrown.causeOf(error)).ifPresent(next::add);
        Collections.addAll(next, error.getSuppressed());
      }
    }
    return isFound;
  }

  /**
   * Returns the cells whose errors the node must forget, so that the thrown ones get a real retry. What has made the
   * handler cancel a step need not happen in the next attempt either.
   */
  List<String> rethrown(List<Entry> thrown) {
    return all.stream().filter(each -> thrown.contains(each) || each.recorded.isCancelled())
        .flatMap(each -> Stream.concat(
            each.recorded.from().stream(), each.pending == null ? Stream.of(each.call.name) : Stream.empty()))
        .distinct().toList();
  }
}
