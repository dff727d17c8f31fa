// The steps, sleeps, signals and children of one attempt.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.JavaType;
import com.google.protobuf.ByteString;
import io.slotcast.ReplyException;
import io.slotcast.internal.Errors;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.CancellationException;
import org.jspecify.annotations.Nullable;
import slotcast.v1.Work.CellAnswer;
import slotcast.v1.Work.CellRequest;
import slotcast.v1.Work.JobOutcome;

/** Passes a handler's calls to the node, and remembers whether the job must park. Any thread may use it. */
final class Journal {
  /** A node breaks the call at a frame of 32 MiB. It words the errors of all smaller requests itself. */
  static final int REQUEST_BYTES_MAX = 31 << 20;

  private final Attempt<?> attempt;
  private final Attempt.Host host;
  private final Json json;
  /** It is set while a step's function runs in this thread, and is true once a call inside that has parked. */
  private final ThreadLocal<@Nullable Boolean> hasParkedInStep = new ThreadLocal<>();

  // The journal's own lock guards these fields.
  private final Set<String> parkedAt = new LinkedHashSet<>();
  private int calls;
  private int running;
  private boolean isClosed;

  Journal(Attempt<?> attempt, Attempt.Host host, Json json) {
    this.attempt = attempt;
    this.host = host;
    this.json = json;
  }

  /** What one call of the handler does with its request, which has no kind yet. */
  interface Call<R, E extends Exception> {
    R run(CellRequest.Builder request) throws E;
  }

  /** Runs one call of the handler. The attempt does not end before it. */
  <R, E extends Exception> R call(String name, Call<R, E> call) throws E {
    var request = CellRequest.newBuilder().setName(Values.nameOrEmpty("the name", name)).setToken(attempt.token());
    synchronized (this) {
      if (isClosed) throw new IllegalStateException("the call " + name + " comes after the end of the " + attempt);
      if (isParked()) throw inStep(parking());
      request.setCall(++calls);
      running++;
    }
    try {
      return call.run(request);
    } finally {
      synchronized (this) {
        if (--running == 0) notifyAll();
      }
    }
  }

  <R, E extends Exception> @Nullable R step(String name, JavaType type, StepFunction<?, E> function) throws E {
    return call(name, request -> {
      CellAnswer answer = ask(request.setStep(true));
      if (!answer.hasValue()) answer = ask(request.setResult(encode(name, runInside(function), type)));
      return read("the result of the step " + name, answer.getValue(), type);
    });
  }

  /** A step parks with any call inside it, or a function that catches the parking would store its fallback for good. */
  private <E extends Exception> @Nullable Object runInside(StepFunction<?, E> function) throws E {
    Boolean outer = hasParkedInStep.get();
    hasParkedInStep.set(false);
    try {
      Object result = function.run();
      if (Boolean.TRUE.equals(hasParkedInStep.get())) throw parking();
      return result;
    } finally {
      // A step inside another one leaves its mark for that.
      if (outer == null) hasParkedInStep.remove();
      else if (outer) hasParkedInStep.set(true);
    }
  }

  private ParkedException inStep(ParkedException parked) {
    if (hasParkedInStep.get() != null) hasParkedInStep.set(true);
    return parked;
  }

  private ByteString encode(String name, @Nullable Object result, JavaType type) {
    try {
      return result == null ? ByteString.EMPTY : json.write("the result of the step " + name, result, type);
    } catch (IllegalArgumentException unfit) {
      throw new UnrecoverableException(unfit.getMessage(), unfit);
    } catch (StackOverflowError deep) {
      throw new UnrecoverableException("JSON cannot hold the result of the step " + name + ": it is too deep", deep);
    }
  }

  <V> @Nullable V read(String what, ByteString value, JavaType type) {
    return value.isEmpty() ? null : json.read(what, value, type);
  }

  /** Blocks until the whole answer has come. It throws unless that is a value, empty, or the outcomes of children. */
  CellAnswer ask(CellRequest.Builder builder) {
    CellRequest request = builder.build();
    requireRoom(request.getName(), request.getSerializedSize());
    var question = new CellQuestions.Question(request);
    host.ask(attempt, question);
    // An interrupt must not drop a step's result. A cancellation ends this wait by the answer null.
    CellAnswer answer = question.answer.join();
    if (answer == null) throw new CancellationException(attempt.whyCancelled());
    if (answer.hasPark()) throw inStep(park(request.getName()));
    if (!answer.hasError()) return answer;
    ReplyException error = Errors.of(answer.getError());
    throw answer.getPermanent() ? new UnrecoverableException(error.getMessage(), error) : error;
  }

  static void requireRoom(String name, long bytes) {
    if (bytes <= REQUEST_BYTES_MAX) return;
    throw new UnrecoverableException(String.format("%.100s has at least %s bytes, but the limit is 1 MiB for the "
        + "result of a step, and 30 MiB for the children of one call", name, bytes));
  }

  private synchronized ParkedException park(String name) {
    parkedAt.add(name);
    return new ParkedException(name);
  }

  synchronized boolean isParked() {
    return !parkedAt.isEmpty();
  }

  synchronized ParkedException parking() {
    return new ParkedException(parkedAt.iterator().next());
  }

  /** Waits for the calls that other threads still make. It outlasts interrupts, because their steps go on too. */
  synchronized void awaitCalls() {
    boolean wasInterrupted = false;
    while (running > 0) {
      try {
        wait();
      } catch (InterruptedException interrupt) {
        wasInterrupted = true;
      }
    }
    if (wasInterrupted) Thread.currentThread().interrupt();
  }

  /** Waits for the open calls, and refuses later ones. Returns the outcome if the job must park. */
  synchronized @Nullable JobOutcome close() {
    awaitCalls();
    isClosed = true;
    if (!isParked()) return null;
    var outcome = JobOutcome.newBuilder();
    outcome.getParkedBuilder().addAllCells(parkedAt);
    return outcome.build();
  }
}
