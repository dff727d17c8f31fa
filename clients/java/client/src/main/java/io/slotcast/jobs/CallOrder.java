// Ends the calls of a handler in the order of their answers, so that a race keeps its winner.

package io.slotcast.jobs;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** Any thread may use it. */
final class CallOrder {
  /** The nth pause of a run takes this time divided by n, so that 1,000 parallel steps pause for less than 100 ms. */
  private static final long FIRST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /** That of the journal. */
  private final Object lock;
  private int answers;
  /** Among the calls outside of all steps. */
  private @Nullable CellCall lastAnswered;
  private CompletableFuture<?> lastTurn = CompletableFuture.completedFuture(null);
  private int ends;
  private @Nullable CellCall lastEnded;
  private long endedAt;
  private int pauses;

  CallOrder(Object lock) {
    this.lock = lock;
  }

  void begin(CellCall call) {
    synchronized (lock) {
      call.answersBefore = answers;
      call.endsBefore = ends;
    }
  }

  /** Names the last call beside this one that has got its final answer since this one began. */
  String previousOf(CellCall call) {
    synchronized (lock) {
      CellCall last = call.inside == null ? lastAnswered : call.inside.lastAnswered;
      return last != null && last != call && last.answerNumber > call.answersBefore ? last.name : call.previous;
    }
  }

  /** Gives a call the next turn. The answer {@code park} takes one too, although its wait has not ended. */
  void answered(CellCall call, boolean parks) {
    synchronized (lock) {
      call.after = lastTurn;
      lastTurn = new CompletableFuture<>();
      call.turn = lastTurn;
      if (parks) return;
      call.previous = previousOf(call);
      call.answerNumber = ++answers;
      if (call.inside == null) lastAnswered = call;
      else call.inside.lastAnswered = call;
    }
  }

  /** Its pause lets the thread before it complete its future. An interrupt does not shorten it. */
  void awaitTurn(CellCall call) {
    if (call.after == null) return;
    call.after.join();
    long until;
    synchronized (lock) {
      until = endedAt + FIRST_PAUSE_NANOS / (pauses + 1);
      if (ends == call.endsBefore || lastEnded.isWithin(call) || until - System.nanoTime() <= 0) return;
      pauses++;
    }
    boolean wasInterrupted = false;
    while (until - System.nanoTime() > 0) {
      wasInterrupted |= Thread.interrupted();
      LockSupport.parkNanos(until - System.nanoTime());
    }
    if (wasInterrupted) Thread.currentThread().interrupt();
  }

  /** Passes the turn on, just before the handler gets what the call returns. */
  void end(CellCall call) {
    synchronized (lock) {
      if (call.turn == null) return;
      ends++;
      lastEnded = call;
      endedAt = System.nanoTime();
      call.turn.complete(null);
    }
  }
}
