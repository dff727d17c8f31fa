// What outlasts the calls of a worker.

package io.slotcast.jobs;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import slotcast.v1.Work.JobOutcome;
import slotcast.v1.Work.JobServiceWorkRequest;
import slotcast.v1.Work.TokenSeries;
import slotcast.v1.Work.WorkOpen;

/**
 * A worker's jobs until their outcomes are confirmed, and what its call has still to tell of them. The jobs of a series
 * are kept together, which saves making their tokens until the node names a single job.
 */
final class HeldJobs {
  /** A frame is full when it reaches this, so it may have one result more. */
  private static final int FRAME_BYTES = 1 << 20;

  private static final class Series {
    final int first;
    /** A confirmed one is null. */
    final @Nullable Attempt<?>[] attempts;
    int left;

    Series(int first, Attempt<?>[] attempts) {
      this.first = first;
      this.attempts = attempts;
      left = attempts.length;
    }
  }

  final CellQuestions questions = new CellQuestions();
  private final Map<String, Attempt<?>> byToken = new LinkedHashMap<>();
  private final Map<String, Series> byPattern = new HashMap<>();
  private final Deque<Attempt<?>> unsent = new ArrayDeque<>();
  private final Deque<Attempt<?>> unsentStarts = new ArrayDeque<>();
  private final Set<Attempt<?>> unsentProgress = new LinkedHashSet<>();
  private int running;
  private int unconfirmed;

  int size() {
    return running + unconfirmed;
  }

  boolean isIdle() {
    return running == 0;
  }

  void begin(Attempt<?> attempt) {
    byToken.put(attempt.token(), attempt);
    running++;
  }

  void begin(LeasedSeries series, Attempt<?>[] attempts) {
    byPattern.put(series.common.getToken(), new Series(series.common.getFirst(), attempts));
    running += attempts.length;
  }

  void started(Attempt<?> attempt) {
    if (attempt.outcome == null) unsentStarts.add(attempt);
  }

  void report(Attempt<?> attempt, ByteString value) {
    if (attempt.outcome != null) return;
    attempt.reported = value;
    unsentProgress.add(attempt);
  }

  /** Only an attempt's first outcome counts. */
  void finish(Attempt<?> attempt, JobOutcome outcome) {
    if (attempt.outcome != null) return;
    attempt.outcome = outcome;
    questions.end(attempt);
    running--;
    unconfirmed++;
    unsent.add(attempt);
  }

  void confirm(String token) {
    if (!hasEnded(find(token))) return;
    byToken.remove(token);
    unconfirmed--;
  }

  void confirm(TokenSeries tokens) {
    Series series = byPattern.get(tokens.getPattern());
    for (int i = 0; i < tokens.getCount(); i++) {
      int number = tokens.getFirst() + i;
      if (series == null) {
        confirm(LeasedSeries.fill(tokens.getPattern(), number));
      } else if (hasEnded(series.attempts[number - series.first])) {
        series.attempts[number - series.first] = null;
        series.left--;
        unconfirmed--;
      }
    }
    if (series != null && series.left == 0) byPattern.remove(tokens.getPattern());
  }

  void cancel(String token, String reason) {
    Attempt<?> attempt = find(token);
    if (attempt == null || attempt.outcome != null) return;
    attempt.cancel(reason);
    questions.end(attempt);
  }

  void ask(Attempt<?> attempt, CellQuestions.Question question) {
    if (attempt.isCancelled()) question.answer.complete(null);
    else questions.add(question);
  }

  private static boolean hasEnded(@Nullable Attempt<?> attempt) {
    return attempt != null && attempt.outcome != null;
  }

  private @Nullable Attempt<?> find(String token) {
    if (!byToken.containsKey(token)) {
      for (Attempt<?> attempt : inSeries()) byToken.put(attempt.token(), attempt);
      byPattern.clear();
    }
    return byToken.get(token);
  }

  private List<Attempt<?>> inSeries() {
    var all = new ArrayList<Attempt<?>>();
    for (Series series : byPattern.values()) {
      for (Attempt<?> attempt : series.attempts) {
        if (attempt != null) all.add(attempt);
      }
    }
    return all;
  }

  private List<Attempt<?>> all() {
    List<Attempt<?>> all = inSeries();
    all.addAll(byToken.values());
    return all;
  }

  /** Gives up the running jobs, without waiting for their handlers. */
  void abandon(String reason) {
    for (Attempt<?> attempt : all()) {
      if (attempt.outcome != null) continue;
      attempt.abandon(reason);
      finish(attempt, Attempt.released(Duration.ZERO));
    }
  }

  /** For a new call: names all jobs, and makes all that is unconfirmed due again. */
  void resume(WorkOpen.Builder open) {
    unsent.clear();
    unsentStarts.clear();
    questions.resume();
    for (Attempt<?> attempt : all()) {
      open.addHeld(attempt.token());
      if (attempt.outcome != null) unsent.add(attempt);
      else if (attempt.start().isPresent()) unsentStarts.add(attempt);
      if (attempt.reported != null) unsentProgress.add(attempt);
    }
  }

  boolean hasNews() {
    return !unsent.isEmpty() || !unsentStarts.isEmpty() || !unsentProgress.isEmpty() || !questions.late.isEmpty();
  }

  void fill(JobServiceWorkRequest.Builder frame, boolean withHeartbeat) {
    // The concurrency bounds the starts.
    for (Attempt<?> attempt = unsentStarts.poll(); attempt != null; attempt = unsentStarts.poll()) {
      if (hasShortForm(attempt)) continue;
      attempt.start().ifPresent(frame::addStarted);
      attempt.hasToldStart = true;
    }
    int bytes = 0;
    for (var all = unsentProgress.iterator(); all.hasNext() && bytes < FRAME_BYTES; all.remove()) {
      bytes += addProgress(frame, all.next());
    }
    // Outcomes have room of their own, or constant progress could hold them back.
    fillOutcomes(frame);
    frame.addAllLate(questions.late);
    questions.late.clear();
    if (!withHeartbeat) return;
    all().stream().filter(attempt -> attempt.outcome == null).forEach(attempt -> frame.addRunning(attempt.token()));
    // Their leases must last until their turn.
    unsent.forEach(attempt -> frame.addRunning(attempt.token()));
  }

  private void fillOutcomes(JobServiceWorkRequest.Builder frame) {
    for (int bytes = 0; !unsent.isEmpty() && bytes < FRAME_BYTES; ) {
      Attempt<?> attempt = unsent.remove();
      if (hasShortForm(attempt)) {
        bytes += addDone(frame, attempt);
        continue;
      }
      // A node ignores progress that comes after the outcome.
      if (attempt.reported != null && unsentProgress.remove(attempt)) bytes += addProgress(frame, attempt);
      JobOutcome outcome = attempt.outcome.toBuilder().setToken(attempt.token()).build();
      frame.addOutcomes(outcome);
      bytes += outcome.getSerializedSize();
    }
  }

  /** Whether it is a job of a series, of which there is nothing to tell but that it is done. */
  private static boolean hasShortForm(Attempt<?> attempt) {
    return attempt.series != null && attempt.outcome == Attempt.DONE && attempt.reported == null
        && !attempt.hasToldStart && !attempt.isOverdue();
  }

  /** Also takes the unsent jobs that follow it in its series. Returns the bytes that it has added. */
  private int addDone(JobServiceWorkRequest.Builder frame, Attempt<?> first) {
    int count = 1;
    for (Attempt<?> next = unsent.peek(); next != null; next = unsent.peek()) {
      if (next.series != first.series || next.index != first.index + count || !hasShortForm(next)) break;
      unsent.remove();
      count++;
    }
    var common = first.series.common;
    var tokens = TokenSeries.newBuilder()
        .setPattern(common.getToken()).setFirst(common.getFirst() + first.index).setCount(count).build();
    frame.addDone(tokens);
    return tokens.getSerializedSize();
  }

  private static int addProgress(JobServiceWorkRequest.Builder frame, Attempt<?> attempt) {
    String token = attempt.token();
    frame.addProgressBuilder().setToken(token).setValue(attempt.reported);
    return token.length() + attempt.reported.size();
  }
}
