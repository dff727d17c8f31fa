// One call of a handler for a cell.

package io.slotcast.jobs;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import slotcast.v1.Work.CellRequest;

/** The lock of its {@link Journal} guards the fields that change. */
final class CellCall {
  final String name;
  final int number;
  /** The step whose function has made the call. */
  final @Nullable CellCall inside;
  final Thread thread = Thread.currentThread();

  /** The counts of the {@link CallOrder} when the call began. */
  int answersBefore;
  int endsBefore;
  int pausesBefore;
  /** The number of its final answer, and what {@code previous} was at that time. */
  int answerNumber;
  String previous = "";
  /** Among the calls inside this step. */
  @Nullable CellCall lastAnswered;
  /** They complete when the call before it and this one have ended. Only a call with a final answer has them. */
  @Nullable CompletableFuture<?> after;
  @Nullable CompletableFuture<?> turn;

  CellQuestions.@Nullable Question question;
  /** A step stops with any wait inside it, or a function that catches the parking would store its fallback for good. */
  volatile @Nullable RuntimeException stoppedBy;
  /** It is a step whose result or error stands for all calls inside it. */
  boolean hasEnded;
  /** It was running when the handler returned, and had lost no race. */
  boolean isLeft;

  CellCall(String name, int number, @Nullable CellCall inside) {
    this.name = name;
    this.number = number;
    this.inside = inside;
  }

  boolean isWithin(CellCall step) {
    return inside != null && (inside == step || inside.isWithin(step));
  }

  /** Returns a request that has no kind yet. */
  CellRequest.Builder request() {
    var request = CellRequest.newBuilder().setName(name).setCall(number);
    if (inside != null) request.addAllWithin(inside.request().getWithinList()).addWithin(inside.number);
    return request;
  }

  static RuntimeException stopSteps(@Nullable CellCall innermost, RuntimeException reason) {
    for (CellCall step = innermost; step != null; step = step.inside) step.stoppedBy = reason;
    return reason;
  }
}
