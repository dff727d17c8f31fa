// The requests for cells that have no whole answer yet.

package io.slotcast.jobs;

import io.slotcast.internal.Cluster;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import slotcast.v1.Work.CellAnswer;
import slotcast.v1.Work.CellRequest;
import slotcast.v1.Work.ChildOutcome;
import slotcast.v1.Work.JobServiceWorkRequest;
import slotcast.v1.Work.LateBranch;

/** Keeps requests across the calls of a worker, and joins the parts of answers. Only the worker's thread uses it. */
final class CellQuestions {
  /** A larger request goes alone. */
  private static final int FRAME_BYTES = 1 << 20;

  static final class Question {
    /** The answer is null if the job is cancelled. */
    final CompletableFuture<@Nullable CellAnswer> answer = new CompletableFuture<>();
    /** A recap adds to it before the worker gets the question. */
    CellRequest request;
    final long madeNanos = System.nanoTime();
    /** It may change until the request is sent, and before each repetition. */
    private final Supplier<String> previous;
    private final long askedAt = Cluster.now();
    private final List<ChildOutcome> outcomes = new ArrayList<>();

    Question(CellRequest request, Supplier<String> previous) {
      this.request = request;
      this.previous = previous;
    }
  }

  /** The questions are found by their token, and then by the number of their call. */
  private final Map<String, Map<Integer, Question>> open = new LinkedHashMap<>();
  private final Deque<Question> unsent = new ArrayDeque<>();
  /** They get no answer, and may outlast their jobs. */
  final List<LateBranch> late = new ArrayList<>();

  void add(Question question) {
    CellRequest request = question.request;
    open.computeIfAbsent(request.getToken(), _ -> new LinkedHashMap<>()).put(request.getCall(), question);
    unsent.add(question);
  }

  void take(CellAnswer answer) {
    Map<Integer, Question> ofJob = open.get(answer.getToken());
    Question question = ofJob == null ? null : ofJob.get(answer.getCall());
    if (question == null) return;
    if (answer.hasChildren()) {
      var part = answer.getChildren();
      if (part.getFirst() == 0) question.outcomes.clear();
      question.outcomes.addAll(part.getOutcomesList());
      if (part.getMore()) return;
      answer = answer.toBuilder().setChildren(part.toBuilder().clearOutcomes().addAllOutcomes(question.outcomes))
          .build();
    }
    ofJob.remove(answer.getCall());
    if (ofJob.isEmpty()) open.remove(answer.getToken());
    question.answer.complete(answer);
  }

  /** Ends the questions of a job that is cancelled or has ended. */
  void end(Attempt<?> attempt) {
    Map<Integer, Question> ofJob = open.isEmpty() ? null : open.remove(attempt.token());
    if (ofJob == null) return;
    ofJob.values().forEach(question -> question.answer.complete(null));
    unsent.removeIf(question -> question.answer.isDone());
  }

  /** Returns the tokens of the jobs that have had a question open since that time. */
  List<String> waitingSince(long time) {
    return open.keySet().stream()
        .filter(token -> open.get(token).values().stream().anyMatch(question -> question.askedAt <= time)).toList();
  }

  /** Makes all questions due again, for a new call. */
  void resume() {
    unsent.clear();
    open.values().forEach(ofJob -> unsent.addAll(ofJob.values()));
  }

  boolean hasUnsent() {
    return !unsent.isEmpty();
  }

  /** Returns a frame that has only requests, so that it has room for the largest one. */
  JobServiceWorkRequest.Builder nextFrame() {
    var frame = JobServiceWorkRequest.newBuilder();
    int bytes = 0;
    while (!unsent.isEmpty()) {
      bytes += unsent.peek().request.getSerializedSize();
      if (bytes > FRAME_BYTES && frame.getCellsCount() > 0) break;
      Question question = unsent.remove();
      frame.addCells(question.request.toBuilder().setPrevious(question.previous.get()));
    }
    return frame;
  }

  /** Answers in the place of an older node, which would ignore the requests. */
  void refuseUnsent() {
    for (Question question = unsent.poll(); question != null; question = unsent.poll()) {
      var answer = CellAnswer.newBuilder().setToken(question.request.getToken()).setCall(question.request.getCall());
      answer.getErrorBuilder().setReason("NOT_UPGRADED").setText("ERR a step, a sleep, a signal or a child needs "
          + "cluster version " + Jobs.JOURNAL_VERSION + ": upgrade all nodes first");
      take(answer.build());
    }
  }
}
