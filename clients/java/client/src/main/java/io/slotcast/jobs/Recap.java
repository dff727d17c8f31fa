// Answers the calls of a handler from the cells that its earlier runs have passed (docs/reference/job-service.md).

package io.slotcast.jobs;

import io.slotcast.jobs.CellQuestions.Question;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;
import slotcast.v1.Work.CellAnswer;
import slotcast.v1.Work.CellRequest;
import slotcast.v1.Work.RecappedCell;

/** Stands between a {@link Journal} and its worker. Any thread may use it. */
final class Recap {
  /** No call of a handler has this number. */
  private static final int PAGE_CALL = 0;
  /** Requests wait so long for the next recorded call, which a changed handler may never make. */
  private static final long HOLD_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
  /** Other threads get so long to begin the calls that were open beside a recorded one. */
  private static final long GATHER_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  /** That of the journal. */
  private final Object lock;
  private final String token;
  private final Consumer<Question> node;

  /** The cells that are not used yet. */
  private final Map<String, RecappedCell> cells = new HashMap<>();
  private boolean isListed;
  private String newest = "";
  /** The cells whose answers have been asked for. */
  private final Set<String> wanted = new HashSet<>();
  /** The failed children that were answered here. Their errors are stored already. */
  private final Set<String> failed = new HashSet<>();
  /** The names that the node has not been told. */
  private final List<String> used = new ArrayList<>();
  /** The last call was answered from here, and further recorded ones are likely to follow. */
  private boolean isUnderWay;
  /** The questions that the recap may answer, or that wait for its end. */
  private final Set<Question> held = new LinkedHashSet<>();
  /** Those at the node. A dropped wait stays open there, so it stays here too. */
  private final Set<Question> sent = new HashSet<>();
  private boolean awaitsPage;
  private @Nullable Object holdTimer;

  Recap(Object lock, String token, Consumer<Question> node) {
    this.lock = lock;
    this.token = token;
    this.node = node;
  }

  void ask(Question question) {
    synchronized (lock) {
      held.add(question);
      advance();
    }
  }

  List<String> takeUsed() {
    synchronized (lock) {
      List<String> names = List.copyOf(used);
      used.clear();
      return names;
    }
  }

  private void advance() {
    sent.removeIf(question -> question.answer.isDone() && question.answer.join() != Journal.DROPPED);
    while (!held.isEmpty() && !awaitsPage) {
      // Only the node can order the calls that it knows.
      if (!sent.isEmpty() || held.stream().anyMatch(this::hasNewError)) release();
      else if (!isListed) askForPage("");
      else if (!answerNext()) return;
    }
  }

  /** Returns false if the held questions have to wait, or have gone to the node. */
  private boolean answerNext() {
    Question question = held.stream().filter(this::isNext).findFirst().orElse(null);
    if (question == null) {
      holdOrRelease();
      return false;
    }
    holdTimer = null;
    RecappedCell cell = cells.get(question.request.getName());
    long left = cell.getBeside() ? question.madeNanos + GATHER_NANOS - System.nanoTime() : 0;
    if (!cell.hasAnswer()) askForPage(cell.getName());
    else if (left > 0) after(left, this::advance);
    else use(question, cell);
    return left <= 0;
  }

  /** A cell without an answer is next only until its page is asked for. */
  private boolean isNext(Question question) {
    RecappedCell cell = cells.get(question.request.getName());
    return cell != null && !cells.containsKey(cell.getAfter())
        && (cell.hasAnswer() || !wanted.contains(cell.getName())) && cell.getKind().equals(kindOf(question.request));
  }

  /** The node must store such an error before any further call ends. */
  private boolean hasNewError(Question question) {
    return question.request.getCaughtList().stream().anyMatch(error -> !failed.contains(error.getName()));
  }

  private void use(Question question, RecappedCell cell) {
    held.remove(question);
    cells.remove(cell.getName());
    used.add(cell.getName());
    if (!cell.getAnswer().getChildren().getFailure().isEmpty()) failed.add(cell.getName());
    isUnderWay = !cell.getName().equals(newest);
    question.answer.complete(cell.getAnswer());
  }

  private void holdOrRelease() {
    if (!isUnderWay && held.stream().noneMatch(question -> cells.containsKey(question.request.getName()))) {
      release();
    } else if (holdTimer == null) {
      Object timer = new Object();
      holdTimer = timer;
      after(HOLD_NANOS, () -> {
        if (holdTimer == timer) release();
      });
    }
  }

  private void after(long nanos, Runnable task) {
    CompletableFuture.delayedExecutor(nanos, TimeUnit.NANOSECONDS, Thread::startVirtualThread).execute(() -> {
      synchronized (lock) {
        task.run();
      }
    });
  }

  private void release() {
    for (Question question : held) {
      cells.remove(question.request.getName());
      sent.add(question);
      send(question);
    }
    held.clear();
    holdTimer = null;
    isUnderWay = false;
  }

  private void send(Question question) {
    if (!used.isEmpty()) question.request = question.request.toBuilder().addAllRecapped(takeUsed()).build();
    node.accept(question);
  }

  private void askForPage(String name) {
    var request = CellRequest.newBuilder().setToken(token).setCall(PAGE_CALL).setName(name).setRecap(true);
    var question = new Question(request.build(), () -> "");
    wanted.add(name);
    awaitsPage = true;
    question.answer.thenAccept(this::takePage);
    send(question);
  }

  /** @param answer null if the job is cancelled */
  private void takePage(@Nullable CellAnswer answer) {
    List<RecappedCell> page = answer == null ? List.of() : answer.getRecap().getCellsList();
    synchronized (lock) {
      for (RecappedCell cell : page) {
        if (!isListed) cells.put(cell.getName(), cell);
        else if (cell.hasAnswer()) {
          cells.computeIfPresent(cell.getName(), (_, listed) -> listed.toBuilder().setAnswer(cell.getAnswer()).build());
        }
      }
      if (!isListed && !page.isEmpty()) {
        newest = page.getLast().getName();
        isUnderWay = true;
      }
      isListed = true;
      awaitsPage = false;
      advance();
    }
  }

  private static String kindOf(CellRequest request) {
    return switch (request.getKindCase()) {
      case STEP -> request.getFailed() ? "" : "step";
      case SLEEP -> "sleep";
      case SIGNAL -> "signal";
      case CHILDREN -> {
        var children = request.getChildren();
        var digest = new CRC32();
        for (var job : children.getJobsList()) {
          digest.update(Integer.toString(job.getData().size()).getBytes(StandardCharsets.US_ASCII));
          digest.update(job.getData().asReadOnlyByteBuffer());
        }
        yield "children " + children.getJobsCount() + " " + digest.getValue() + " " + children.getQueue();
      }
      default -> "";
    };
  }
}
