// What outlasts the calls of a worker.

package io.slotcast.jobs;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import slotcast.v1.Work.JobOutcome;
import slotcast.v1.Work.JobServiceWorkRequest;
import slotcast.v1.Work.WorkOpen;

/** A worker's jobs until their outcomes are confirmed, and what its call has still to tell of them. */
final class HeldJobs {
  /** A frame is full when it reaches this, so it may have one result more. */
  private static final int FRAME_BYTES = 1 << 20;

  private final Map<String, Attempt<?>> running = new HashMap<>();
  private final Map<String, JobOutcome> unconfirmed = new LinkedHashMap<>();
  private final Deque<JobOutcome> unsent = new ArrayDeque<>();
  private final Deque<Attempt<?>> unsentStarts = new ArrayDeque<>();
  private final Map<String, ByteString> progress = new HashMap<>();
  private final Map<String, ByteString> unsentProgress = new LinkedHashMap<>();

  int size() {
    return running.size() + unconfirmed.size();
  }

  boolean isIdle() {
    return running.isEmpty();
  }

  void begin(String token, Attempt<?> attempt) {
    running.put(token, attempt);
  }

  void started(String token) {
    if (running.containsKey(token)) unsentStarts.add(running.get(token));
  }

  void report(String token, ByteString value) {
    if (!running.containsKey(token)) return;
    progress.put(token, value);
    unsentProgress.put(token, value);
  }

  /** Only an attempt's first outcome counts. */
  void finish(Attempt<?> attempt, JobOutcome outcome) {
    if (!running.remove(outcome.getToken(), attempt)) return;
    unconfirmed.put(outcome.getToken(), outcome);
    unsent.add(outcome);
  }

  void confirm(String token) {
    unconfirmed.remove(token);
    progress.remove(token);
  }

  void cancel(String token, String reason) {
    if (running.containsKey(token)) running.get(token).cancel(reason);
  }

  /** Gives up the running jobs, without waiting for their handlers. */
  void abandon(String reason) {
    for (Attempt<?> attempt : List.copyOf(running.values())) {
      attempt.abandon(reason);
      finish(attempt, attempt.released(Duration.ZERO));
    }
  }

  /** For a new call: names all jobs, and makes all that is unconfirmed due again. */
  void resume(WorkOpen.Builder open) {
    open.addAllHeld(running.keySet()).addAllHeld(unconfirmed.keySet());
    unsent.clear();
    unsent.addAll(unconfirmed.values());
    unsentStarts.clear();
    running.values().stream().filter(attempt -> attempt.start().isPresent()).forEach(unsentStarts::add);
    unsentProgress.putAll(progress);
  }

  boolean hasNews() {
    return !unsent.isEmpty() || !unsentStarts.isEmpty() || !unsentProgress.isEmpty();
  }

  void fill(JobServiceWorkRequest.Builder frame, boolean withHeartbeat) {
    // The concurrency bounds the starts.
    while (!unsentStarts.isEmpty()) unsentStarts.remove().start().ifPresent(frame::addStarted);
    int bytes = 0;
    for (var all = unsentProgress.entrySet().iterator(); all.hasNext() && bytes < FRAME_BYTES; all.remove()) {
      var each = all.next();
      frame.addProgressBuilder().setToken(each.getKey()).setValue(each.getValue());
      bytes += each.getKey().length() + each.getValue().size();
    }
    // Outcomes have room of their own, or constant progress could hold them back.
    for (bytes = 0; !unsent.isEmpty() && bytes < FRAME_BYTES; frame.addOutcomes(unsent.remove())) {
      String token = unsent.peek().getToken();
      bytes += unsent.peek().getSerializedSize();
      // A node ignores progress that comes after the outcome.
      ByteString last = unsentProgress.remove(token);
      if (last != null) bytes += frame.addProgressBuilder().setToken(token).setValue(last).getValue().size();
    }
    if (!withHeartbeat) return;
    frame.addAllRunning(running.keySet());
    // Their leases must last until their turn.
    unsent.forEach(outcome -> frame.addRunning(outcome.getToken()));
  }
}
