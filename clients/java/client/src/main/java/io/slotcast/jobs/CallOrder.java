// Ends the calls of a handler in the order of their answers, so that a race keeps its winner.

package io.slotcast.jobs;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Any thread may use it. */
final class CallOrder {
  /** The nth pause since a call began takes this time divided by n, so that 1,000 parallel steps pause for 75 ms. */
  private static final long FIRST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
  /** So many earlier pauses of the run count as one more, which bounds the pauses of a long run to about a second. */
  private static final int EARLIER_PAUSES_PER_STEP = 20;
  /** A thread that is still busy stretches a pause to at most this many times its length. */
  private static final int STRETCH_MAX = 25;

  /** That of the journal. */
  private final Object lock;
  private final Supplier<List<Thread>> handlerThreads;
  private int answers;
  /** Among the calls outside of all steps. */
  private @Nullable CellCall lastAnswered;
  private CompletableFuture<?> lastTurn = CompletableFuture.completedFuture(null);
  private int ends;
  private @Nullable CellCall lastEnded;
  private long endedAt;
  private int pauses;

  CallOrder(Object lock, Supplier<List<Thread>> handlerThreads) {
    this.handlerThreads = handlerThreads;
    this.lock = lock;
  }

  void begin(CellCall call) {
    synchronized (lock) {
      call.answersBefore = answers;
      call.endsBefore = ends;
      call.pausesBefore = pauses;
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

  /**
   * Its pause lets the thread before it complete its future, and the handler reach {@code anyOf}, which takes the first
   * in its list if several are complete. An interrupt does not shorten it.
   */
  void awaitTurn(CellCall call) {
    if (call.after == null) return;
    call.after.join();
    var watched = new ArrayList<>(handlerThreads.get());
    long since;
    long pause;
    synchronized (lock) {
      if (ends == call.endsBefore || lastEnded.isWithin(call)) return;
      since = endedAt;
      pause = FIRST_PAUSE_NANOS / (1 + pauses - call.pausesBefore + call.pausesBefore / EARLIER_PAUSES_PER_STEP);
      if (System.nanoTime() - since < pause) pauses++;
      watched.add(lastEnded.thread);
    }
    if (call.inside != null) watched.add(call.inside.thread);
    boolean wasInterrupted = false;
    for (long age; (age = System.nanoTime() - since) < pause * STRETCH_MAX; ) {
      if (age >= pause && watched.stream().noneMatch(CallOrder::isBusy)) break;
      wasInterrupted |= Thread.interrupted();
      LockSupport.parkNanos(age < pause ? pause - age : pause / 4);
    }
    if (wasInterrupted) Thread.currentThread().interrupt();
  }

  private static boolean isBusy(Thread thread) {
    Thread.State state = thread.getState();
    return thread != Thread.currentThread() && (state == Thread.State.RUNNABLE || state == Thread.State.BLOCKED);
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
