// The steps, sleeps, signals and children of one attempt.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.JavaType;
import com.google.protobuf.ByteString;
import io.slotcast.ReplyException;
import io.slotcast.internal.Errors;
import io.slotcast.internal.Thrown;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import slotcast.v1.Work.CaughtError;
import slotcast.v1.Work.CellAnswer;
import slotcast.v1.Work.CellRequest;
import slotcast.v1.Work.JobOutcome;
import slotcast.v1.Work.LateBranch;

/** Passes a handler's calls to the node, and decides whether the job parks or fails. Any thread may use it. */
final class Journal {
  /** A node breaks the call at a frame of 32 MiB. It words the errors of all smaller requests itself. */
  static final int REQUEST_BYTES_MAX = 31 << 20;
  /** The answer to a wait that the handler no longer wants. */
  static final CellAnswer DROPPED = CellAnswer.newBuilder().build();
  /** Code that has outlasted a wait gets more time than a late call, since it may be slower in the next run. */
  private static final Duration OUTLASTING_MARGIN = Duration.ofSeconds(1);

  private final Attempt<?> attempt;
  private final Attempt.Host host;
  private final Json json;
  /** The step whose function runs in this thread, or has started it. */
  private final ThreadLocal<@Nullable CellCall> enclosing = new InheritableThreadLocal<>();
  private final CallOrder order;
  /** Null if the job has none. */
  private final @Nullable Recap recap;

  // The journal's own lock guards these fields.
  private final StepErrors errors = new StepErrors();
  private final Set<CellCall> running = new HashSet<>();
  private int calls;
  private final Set<String> parkedAt = new LinkedHashSet<>();
  private final List<CellCall> parkedCalls = new ArrayList<>();
  private long parkedNanos;
  /** The threads that have got a ParkedException. It is null once the node has been told of a late branch. */
  private @Nullable Set<Thread> parkedThreads = new HashSet<>();
  /** A step has ended after the job began to park. */
  private boolean runsAgain;
  /** It ends the attempt even if the handler catches it. */
  private @Nullable RuntimeException fatal;
  /** The errors of steps that have ended the handler. */
  private final List<StepErrors.Entry> thrown = new ArrayList<>();
  private @Nullable Throwable failure;
  private boolean isSettling;
  private boolean dropsWaits;
  private boolean dropsChildren;
  private boolean isClosed;

  Journal(Attempt<?> attempt, Attempt.Host host, Json json) {
    this.attempt = attempt;
    this.host = host;
    this.json = json;
    order = new CallOrder(this, attempt::threads);
    recap = attempt.hasRecap() ? new Recap(this, attempt.token(), question -> host.ask(attempt, question)) : null;
  }

  /** What one call of the handler does. */
  interface Work<R, E extends Exception> {
    R run(CellCall call) throws E;
  }

  /** Runs one call of the handler. The attempt does not end before it. */
  <R, E extends Exception> R call(String name, Work<R, E> work) throws E {
    CellCall call = begin(Values.nameOrEmpty("the name", name));
    try {
      return work.run(call);
    } finally {
      synchronized (this) {
        order.end(call);
        running.remove(call);
        if (running.isEmpty()) notifyAll();
      }
    }
  }

  private synchronized CellCall begin(String name) {
    CellCall inside = enclosing.get();
    // A platform thread may belong to a pool, and then outlives the task for which a step has started it.
    Thread thread = Thread.currentThread();
    if (inside != null && (!running.contains(inside) || inside.thread != thread && !thread.isVirtual())) inside = null;
    if (isParked()) noteLate(Duration.ZERO);
    if (inside == null && (isSettling ? !isParked() : isClosed)) {
      throw new IllegalStateException("the call " + name + " comes after the end of the " + attempt);
    }
    errors.goOn();
    if (fatal != null) throw CellCall.stopSteps(inside, fatal);
    if (isParked()) throw CellCall.stopSteps(inside, parking());
    var call = new CellCall(name, ++calls, inside);
    order.begin(call);
    running.add(call);
    return call;
  }

  /** A thread that has not caught the parking is a branch that was still busy, and needs another run. */
  private void noteLate(Duration margin) {
    if (parkedThreads == null || parkedThreads.contains(Thread.currentThread())) return;
    parkedThreads = null;
    host.late(LateBranch.newBuilder().setToken(attempt.token()).setCell(parkedAt.iterator().next())
        .setAfter(Values.wire(margin.plusNanos(System.nanoTime() - parkedNanos))).build());
  }

  /**
   * Takes the end of a step's function, or for null that of the handler. If only the losers of races have parked, it
   * needs another run, or the job would wait for what nobody needs.
   */
  private void noteOutlasting(@Nullable Throwable error, @Nullable CellCall step) {
    if (!isParked() || StepErrors.search(error, ParkedException.class::isInstance)) return;
    synchronized (this) {
      List<CellCall> waits = parkedCalls.stream().filter(call -> step == null || call.isWithin(step)).toList();
      if (waits.isEmpty() || runsAgain || waits.stream().anyMatch(call -> order.previousOf(call).isEmpty())) return;
      noteLate(OUTLASTING_MARGIN);
    }
  }

  /** @param loader that of the handler's classes */
  <R, E extends Exception> @Nullable R step(
      String name, JavaType type, @Nullable ClassLoader loader, StepFunction<?, E> function) throws E {
    return this.<R, E>call(name, call -> {
      CellAnswer answer = ask(call, call.request().setStep(true));
      if (answer.hasThrown()) throw Journal.<E>undeclared(recordedError(call, answer.getThrown(), loader));
      if (!answer.hasValue()) answer = runAndStore(call, type, loader, function);
      return read("the result of the step " + name, answer.getValue(), type);
    });
  }

  private <E extends Exception> CellAnswer runAndStore(
      CellCall step, JavaType type, @Nullable ClassLoader loader, StepFunction<?, E> function) throws E {
    boolean isStoring = false;
    try {
      ByteString result = encode(step.name, runInside(step, function), type);
      isStoring = true;
      return ask(step, step.request().setResult(result));
    } catch (Throwable error) {
      if (!isStoring || error instanceof UnrecoverableException) fail(step, error, loader);
      throw error;
    }
  }

  private <E extends Exception> @Nullable Object runInside(CellCall step, StepFunction<?, E> function) throws E {
    enclosing.set(step);
    try {
      Object result = function.run();
      noteOutlasting(null, step);
      if (step.stoppedBy != null) throw step.stoppedBy;
      return result;
    } finally {
      if (step.inside == null) enclosing.remove();
      else enclosing.set(step.inside);
    }
  }

  /** Waits for the turn of a step that has no result, and keeps its error for the handler's next call. */
  private void fail(CellCall step, Throwable error, @Nullable ClassLoader loader) {
    if (attempt.isCancelled()) return;
    noteOutlasting(error, step);
    boolean isKept = step.stoppedBy == null && !StepErrors.search(error, ParkedException.class::isInstance);
    List<String> from = errors.foundIn(error, each -> each.call.inside == step).stream()
        .flatMap(each -> Stream.concat(Stream.of(each.call.name), each.recorded.from().stream())).toList();
    boolean isInterrupted =
        Thread.currentThread().isInterrupted() || StepErrors.search(error, InterruptedException.class::isInstance);
    var recorded = new RecordedError(error, from, isInterrupted);
    ByteString record = isKept ? recorded.write(loader) : ByteString.EMPTY;
    // The handler gets the function's error, whatever the answer is.
    answerTo(step, step.request().setStep(true).setFailed(true));
    if (isKept) keep(step, recorded, record);
  }

  /** Keeps the error of a step, or with an empty record that of children. */
  synchronized void keep(CellCall call, RecordedError error, ByteString record) {
    noteEnd(call);
    var caught = CaughtError.newBuilder().setName(call.name).setError(record).setPrevious(call.previous);
    errors.add(call, error, caught.build());
  }

  private void noteEnd(CellCall step) {
    step.hasEnded = true;
    runsAgain = isParked();
    errors.leave(step);
  }

  private Throwable recordedError(CellCall step, ByteString record, @Nullable ClassLoader loader) {
    try {
      RecordedError recorded = RecordedError.read(step.name, record, loader);
      synchronized (this) {
        errors.add(step, recorded, null);
      }
      return recorded.error();
    } catch (UnrecoverableException fault) {
      return CellCall.stopSteps(step, abort(fault));
    }
  }

  /** The function has thrown this checked exception before, so its caller expects it. */
  @SuppressWarnings("unchecked")
  private static <T extends Throwable> RuntimeException undeclared(Throwable error) throws T {
    throw (T) error;
  }

  private synchronized RuntimeException abort(RuntimeException error) {
    if (fatal == null) fatal = error;
    dropOpenRequests();
    return fatal;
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

  /** Blocks until the whole answer has come, and the call's turn. It throws unless the handler can go on. */
  CellAnswer ask(CellCall call, CellRequest.Builder request) {
    CellAnswer answer = answerTo(call, request);
    if (answer == null || answer == DROPPED && attempt.isCancelled()) {
      throw new CancellationException(attempt.whyCancelled());
    }
    synchronized (this) {
      if (fatal != null) throw CellCall.stopSteps(call.inside, fatal);
      if (answer == DROPPED) {
        var dropped = new CancellationException("the handler no longer waits for " + call.name);
        throw CellCall.stopSteps(call.inside, dropped);
      }
      if (answer.hasPark()) throw CellCall.stopSteps(call.inside, new ParkedException(call.name));
    }
    if (answer.hasError()) throw refusalOf(answer);
    return answer;
  }

  private static RuntimeException refusalOf(CellAnswer answer) {
    ReplyException error = Errors.of(answer.getError());
    return answer.getPermanent() ? new UnrecoverableException(error.getMessage(), error) : error;
  }

  /** Returns null if the job is cancelled. */
  private @Nullable CellAnswer answerTo(CellCall call, CellRequest.Builder builder) {
    CellQuestions.Question question;
    CompletableFuture<@Nullable CellAnswer> taken;
    synchronized (this) {
      if (call.question == null) builder.addAllCaught(errors.pending());
      CellRequest request = builder.setToken(attempt.token()).build();
      requireRoom(call.name, request.getSerializedSize());
      if (drops(request)) return DROPPED;
      if (request.getCaughtCount() > 0) errors.leave(null);
      question = new CellQuestions.Question(request, () -> order.previousOf(call));
      call.question = question;
      // This runs in the order of the answers.
      taken = question.answer.thenApply(answer -> take(call, request, answer));
    }
    if (recap == null || attempt.isCancelled()) host.ask(attempt, question);
    else recap.ask(question);
    if (builder.hasSleep() || builder.hasSignal()) dropAtInterrupt(question, taken);
    // An interrupt must not drop a step's result. A cancellation ends this wait by the answer null.
    CellAnswer answer = taken.join();
    order.awaitTurn(call);
    return answer;
  }

  /** An interrupt cancels a wait that has lost a race, as in {@code invokeAny}. One from before the call does not. */
  private void dropAtInterrupt(CellQuestions.Question question, CompletableFuture<?> taken) {
    boolean wasInterrupted = Thread.interrupted();
    try {
      taken.get();
    } catch (InterruptedException interrupt) {
      wasInterrupted = true;
      if (!isParked()) question.answer.complete(DROPPED);
    } catch (ExecutionException cannotBe) {
      throw new IllegalStateException(cannotBe);
    } finally {
      if (wasInterrupted) Thread.currentThread().interrupt();
    }
  }

  private synchronized @Nullable CellAnswer take(CellCall call, CellRequest request, @Nullable CellAnswer answer) {
    if (answer == null || answer == DROPPED) return answer;
    if (answer.getEndsAttempt()) abort(refusalOf(answer));
    if (answer.hasError() || request.getStep() && !request.getFailed() && answer.hasEmpty()) return answer;
    order.answered(call, answer.hasPark());
    if (answer.hasPark()) {
      if (!isParked()) parkedNanos = System.nanoTime();
      parkedAt.add(call.name);
      parkedCalls.add(call);
      if (parkedThreads != null) parkedThreads.add(call.thread);
    } else if (request.hasResult()) {
      noteEnd(call);
    }
    return answer;
  }

  private boolean drops(CellRequest request) {
    return fatal != null || dropsWaits && (request.hasSleep() || request.hasSignal())
        || dropsChildren && request.hasChildren();
  }

  private void dropOpenRequests() {
    for (CellCall call : running) {
      if (call.question != null && drops(call.question.request)) call.question.answer.complete(DROPPED);
    }
  }

  static void requireRoom(String name, long bytes) {
    if (bytes <= REQUEST_BYTES_MAX) return;
    throw new UnrecoverableException(String.format("%.100s has at least %s bytes, but the limit is 1 MiB for the "
        + "result of a step, and 30 MiB for the children of one call", name, bytes));
  }

  synchronized boolean isParked() {
    return !parkedAt.isEmpty();
  }

  synchronized boolean isStopped() {
    return isParked() || fatal != null;
  }

  private ParkedException parking() {
    return new ParkedException(parkedAt.iterator().next());
  }

  /**
   * Takes what the handler or its middleware has thrown, and waits for the calls that still count.
   *
   * @return the parking, or an error with which the attempt fails whatever is thrown later, or else null
   */
  @Nullable Throwable settle(@Nullable Throwable error) {
    awaitCalls(error != null);
    List<StepErrors.Entry> found = errors.foundIn(error, StepErrors.Entry::isOutermost);
    if (found.isEmpty()) noteOutlasting(error, null);
    boolean hasParking = !found.isEmpty() && StepErrors.search(error, ParkedException.class::isInstance);
    synchronized (this) {
      thrown.addAll(found);
      if (fatal != null) failure = fatal;
      if (failure == null && isParked() && !found.isEmpty()) {
        failure = hasParking ? found.getFirst().recorded.error() : error;
      }
      if (failure == null && thrown.isEmpty()) {
        var unseen = errors.unseen(call -> isParked() || error == null && call.isLeft);
        failure = unseen.map(Journal::notCaught).orElse(null);
      }
      return failure == null && isParked() ? parking() : failure;
    }
  }

  private static Throwable notCaught(StepErrors.Entry lost) {
    Throwable error = Thrown.unwrap(lost.recorded.error());
    return new RuntimeException(Thrown.reasonOf(error) + " (the handler has not thrown this error of " + lost.call.name
        + ". To ignore it beside a wait, catch it inside the step's function)", error);
  }

  /**
   * Drops the waits of threads that the handler has left behind, such as the losers of a race. It outlasts interrupts,
   * because their steps go on too.
   */
  private synchronized void awaitCalls(boolean hasThrown) {
    isSettling = true;
    dropsWaits = !isParked();
    dropsChildren = dropsWaits && hasThrown;
    dropOpenRequests();
    for (CellCall call : running) call.isLeft = call.inside == null && order.previousOf(call).isEmpty();
    boolean wasInterrupted = false;
    while (!running.isEmpty()) {
      try {
        wait();
      } catch (InterruptedException interrupt) {
        wasInterrupted = true;
      }
    }
    // Middleware may still make calls of its own.
    isSettling = false;
    dropsWaits = false;
    dropsChildren = false;
    if (wasInterrupted) Thread.currentThread().interrupt();
  }

  /** Refuses later calls. {@link #settle} waits for the open ones. */
  synchronized void close() {
    isClosed = true;
  }

  synchronized JobOutcome parkedOutcome() {
    var outcome = JobOutcome.newBuilder();
    outcome.getParkedBuilder().addAllCells(parkedAt).addAllCaught(errors.pending()).setRunsAgain(runsAgain);
    return outcome.build();
  }

  /** Adds what the node needs to know of the errors of steps when an attempt has failed. */
  synchronized JobOutcome withErrors(JobOutcome outcome) {
    var complete = outcome.toBuilder().addAllRethrown(errors.rethrown(thrown));
    return (recap == null ? complete : complete.addAllRecapped(recap.takeUsed())).build();
  }
}
