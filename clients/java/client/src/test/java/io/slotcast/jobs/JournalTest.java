// The requests that steps and waits make, and what their answers do to an attempt.

package io.slotcast.jobs;

import static io.slotcast.Expect.fails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.core.type.TypeReference;
import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.slotcast.FakeNode;
import io.slotcast.Slotcast;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.Work.CellAnswer;
import slotcast.v1.Work.CellRequest;
import slotcast.v1.Work.JobOutcome;
import slotcast.v1.Work.JobServiceWorkRequest;
import slotcast.v1.Work.JobServiceWorkResponse;
import slotcast.v1.Work.LateBranch;
import slotcast.v1.Work.ParkedJob;

class JournalTest implements JobServiceGrpc.AsyncService, JobMiddleware {
  private static final Duration HOUR = Duration.ofHours(1);
  private static final Executor THREADS = Thread::startVirtualThread;

  private final BlockingQueue<StreamObserver<JobServiceWorkResponse>> calls = new LinkedBlockingQueue<>();
  private final BlockingQueue<CellRequest> requests = new LinkedBlockingQueue<>();
  private final BlockingQueue<JobOutcome> outcomes = new LinkedBlockingQueue<>();
  private final BlockingQueue<LateBranch> late = new LinkedBlockingQueue<>();
  private final List<Throwable> seenByMiddleware = new CopyOnWriteArrayList<>();
  private final List<Throwable> failures = new CopyOnWriteArrayList<>();
  private final List<String> added = new CopyOnWriteArrayList<>();
  private final FakeNode node = new FakeNode(this);
  private final Slotcast client =
      Slotcast.builder(node.address()).deadline(Duration.ofMillis(100)).middleware(this).connectLazily();
  private StreamObserver<JobServiceWorkResponse> call;
  private Worker worker;

  record Part(int number) {}

  JournalTest() throws IOException {}

  @Override
  public StreamObserver<JobServiceWorkRequest> work(StreamObserver<JobServiceWorkResponse> caller) {
    return FakeNode.onFrames(frame -> {
      if (frame.getOpen().getTakesCells()) calls.add(caller);
      requests.addAll(frame.getCellsList());
      late.addAll(frame.getLateList());
      outcomes.addAll(frame.getOutcomesList());
    });
  }

  @Override
  public void add(OutgoingJob job, Supplier<CompletionStage<AddedJob>> next) {
    job.setField("by", "middleware");
    next.get().thenAccept(child -> added.add(child.entryId()));
  }

  @Override
  public Object handle(Job<?> job, Callable<Object> next) throws Exception {
    try {
      return next.call();
    } catch (Exception error) {
      seenByMiddleware.add(error);
      throw error;
    }
  }

  @AfterEach
  void close() {
    if (worker != null) worker.close(Duration.ZERO);
    client.close();
    node.close();
  }

  private static ByteString bytes(String text) {
    return ByteString.copyFromUtf8(text);
  }

  private void start(JobFunction<Integer> handler) throws InterruptedException {
    var options = WorkOptions.builder().onFailure((error, job) -> failures.add(error)).build();
    worker = client.queue("q", Integer.class).serve(handler, options);
    var frame = JobServiceWorkResponse.newBuilder().setReady(true).setServesCells(true);
    frame.addJobsBuilder().setToken("t").setQueue("q").setEntry("1-0").setData(bytes("1")).setKeepResult(true)
        .addFieldsBuilder().setName(bytes("traceparent")).setValue(bytes("of the parent"));
    call = calls.take();
    call.onNext(frame.build());
  }

  private void answer(CellRequest request, CellAnswer.Builder answer) {
    answer.setToken(request.getToken()).setCall(request.getCall());
    call.onNext(JobServiceWorkResponse.newBuilder().addCells(answer).build());
  }

  private static CellAnswer.Builder value(String json) {
    return CellAnswer.newBuilder().setValue(bytes(json));
  }

  private static CellAnswer.Builder empty() {
    return CellAnswer.newBuilder().setEmpty(true);
  }

  private static CellAnswer.Builder part(int first, boolean more, String result) {
    var answer = CellAnswer.newBuilder();
    answer.getChildrenBuilder().setFirst(first).setMore(more)
        .addOutcomesBuilder().setState("done").setResult(bytes(result)).setId("c:" + first);
    return answer;
  }

  private String result() throws InterruptedException {
    JobOutcome outcome = outcomes.take();
    assertTrue(outcome.hasDone(), outcome::toString);
    return outcome.getDone().toStringUtf8();
  }

  @Test
  void aStepReturnsWhatIsStoredInItsGenericType() throws InterruptedException {
    start(job -> {
      List<Part> parts = job.step("split", new TypeReference<List<Part>>() {}.getType(), () -> List.of(new Part(1)));
      return parts.get(0).number();
    });
    CellRequest first = requests.take();
    answer(first, empty());
    CellRequest second = requests.take();
    assertEquals(first.toBuilder().setResult(bytes("[{\"number\":1}]")).build(), second);
    answer(second, value("[{\"number\":2}]"));
    assertEquals("2", result());
  }

  @Test
  void aResultThatJsonCannotHoldRejectsTheJob() throws InterruptedException {
    start(job -> job.step("divide", Double.class, () -> Double.NaN));
    answer(requests.take(), empty());
    answer(requests.take(), empty());
    assertTrue(outcomes.take().getRejected().startsWith("JSON cannot hold the result of the step divide"));
  }

  @Test
  void aStepParksWithACallInsideItEvenIfItsFunctionCatchesThat() throws InterruptedException {
    start(job -> job.step("outer", String.class, () -> {
      assertThrows(ParkedException.class, () -> job.step("inner", String.class, () -> {
        assertThrows(ParkedException.class, () -> job.sleep("nap", HOUR));
        return "fallback";
      }));
      return "fallback";
    }));
    answer(requests.take(), empty());
    answer(requests.take(), empty());
    answer(requests.take(), CellAnswer.newBuilder().setPark(true));
    for (String step : List.of("inner", "outer")) {
      CellRequest end = requests.take();
      assertEquals(List.of(step, true), List.of(end.getName(), end.getFailed()));
      answer(end, empty());
    }
    assertEquals(ParkedJob.newBuilder().addCells("nap").build(), outcomes.take().getParked());
  }

  @Test
  void aJobParksAfterItsRunningStepsWhateverElseItsHandlerThrows() throws InterruptedException {
    var began = new CompletableFuture<Job<?>>();
    var mayEnd = new CompletableFuture<Integer>();
    start(job -> {
      new Thread(() -> job.step("slow", Integer.class, () -> {
        began.complete(job);
        return mayEnd.join();
      })).start();
      began.join();
      assertThrows(ParkedException.class, () -> job.sleep("nap", HOUR));
      assertThrows(ParkedException.class, () -> job.waitFor("never asked for"));
      throw new IOException("no");
    });
    answer(requests.take(), empty());
    answer(requests.take(), CellAnswer.newBuilder().setPark(true));
    assertNull(outcomes.poll(200, TimeUnit.MILLISECONDS));
    mayEnd.complete(7);
    CellRequest result = requests.take();
    assertEquals(bytes("7"), result.getResult());
    answer(result, value("7"));
    assertEquals(List.of("nap"), outcomes.take().getParked().getCellsList());
    assertEquals(List.of(), failures);
    assertInstanceOf(RetryLaterException.class, seenByMiddleware.get(0));
    fails(IllegalStateException.class, "after the end", () -> began.join().waitFor("too late"));
  }

  private static void fail(Job<?> job, String name, IOException error) throws IOException {
    job.step(name, () -> {
      throw error;
    });
  }

  /** Answers this many requests with `empty`, and those for a result with that. */
  private void serve(int count) throws InterruptedException {
    for (int i = 0; i < count; i++) {
      CellRequest request = requests.take();
      answer(request, request.hasResult() ? value(request.getResult().toStringUtf8()) : empty());
    }
  }

  @Test
  void aCaughtErrorGoesWithTheNextCallAndComesBackInItsClass() throws InterruptedException {
    start(job -> {
      var declined = new IOException("declined");
      assertEquals(declined, assertThrows(IOException.class, () -> fail(job, "card", declined)));
      return assertThrows(IOException.class, () -> job.step("as in a later run", () -> {})).getMessage();
    });
    serve(2);
    CellRequest next = requests.take();
    assertEquals("card", next.getCaught(0).getName());
    answer(next, CellAnswer.newBuilder().setThrown(next.getCaught(0).getError()));
    assertEquals("\"declined\"", result());
  }

  @Test
  void onlyTheErrorThatEndsTheAttemptIsForgotten() throws InterruptedException {
    var shared = new IOException("the same object");
    start(job -> {
      assertThrows(IOException.class, () -> fail(job, "a", shared));
      var future = CompletableFuture.runAsync(
          () -> job.step("b", () -> CompletableFuture.failedFuture(shared).join()), THREADS);
      var error = assertThrows(Exception.class, future::get);
      job.step("undo", () -> {});
      throw error;
    });
    serve(6);
    assertEquals(List.of("b"), outcomes.take().getRethrownList());
  }

  @Test
  void aWaitHidesNoErrorOfAStep() throws InterruptedException {
    var waits = new CompletableFuture<>();
    start(job -> CompletableFuture.allOf(
        CompletableFuture.runAsync(() -> job.waitFor("approval"), THREADS),
        waits.thenRunAsync(() -> job.step("ask", () -> Integer.parseInt("no")), THREADS)));
    CellRequest wait = requests.take();
    waits.complete(null);
    serve(2);
    answer(wait, CellAnswer.newBuilder().setPark(true));
    assertTrue(outcomes.take().getFailed().startsWith("For input string"));
    assertInstanceOf(NumberFormatException.class, failures.get(0).getCause());
  }

  @Test
  void allOfThrowsARecordedErrorOnceTheWaitBeforeItIsOver() throws InterruptedException {
    start(job -> CompletableFuture.allOf(
        CompletableFuture.runAsync(() -> job.waitFor("approval"), THREADS),
        CompletableFuture.runAsync(() -> job.step("ask", () -> {}), THREADS)));
    var recorded = new RecordedError(new IllegalStateException("no mail"), List.of(), false).write(null);
    for (CellRequest request : List.of(requests.take(), requests.take())) {
      answer(request, request.getStep() ? CellAnswer.newBuilder().setThrown(recorded) : value("true"));
    }
    JobOutcome outcome = outcomes.take();
    assertEquals(List.of("no mail", List.of("ask")), List.of(outcome.getFailed(), outcome.getRethrownList()));
  }

  @Test
  void anErrorThatCannotBeMadeAgainRejectsTheJobEvenIfItIsCaught() throws InterruptedException {
    start(job -> {
      assertThrows(UnrecoverableException.class, () -> job.step("a", () -> {}));
      return assertThrows(UnrecoverableException.class, () -> job.step("b", () -> {})).getMessage();
    });
    answer(requests.take(), CellAnswer.newBuilder().setThrown(bytes("{\"type\":\"KeyError\",\"message\":\"k\"}")));
    assertTrue(outcomes.take().getRejected().contains("cannot be made again"));
  }

  @Test
  void callsEndInTheOrderOfTheirAnswersAndALosingWaitIsDropped() throws InterruptedException {
    start(job -> CompletableFuture.anyOf(IntStream.range(0, 20)
        .mapToObj(i -> CompletableFuture.supplyAsync(() -> job.waitFor("w" + i, String.class), THREADS))
        .toArray(CompletableFuture[]::new)));
    var frame = JobServiceWorkResponse.newBuilder();
    for (int i = 0; i < 20; i++) {
      CellRequest request = requests.take();
      if (i > 0) frame.addCells(0, value("\"" + i + "\"").setToken("t").setCall(request.getCall()));
    }
    call.onNext(frame.build());
    assertEquals("\"19\"", result());
  }

  @Test
  void aRaceKeepsItsWinnerWhileTheHandlerIsSlowToReachAnyOf() throws InterruptedException {
    start(job -> {
      var loser = CompletableFuture.supplyAsync(() -> job.waitFor("loser", String.class), THREADS);
      var winner = CompletableFuture.supplyAsync(() -> job.waitFor("winner", String.class), THREADS);
      while (!winner.isDone()) Thread.onSpinWait();
      for (long end = System.nanoTime() + 30_000_000; System.nanoTime() < end; ) Thread.onSpinWait();
      return CompletableFuture.anyOf(loser, winner).join();
    });
    var frame = JobServiceWorkResponse.newBuilder();
    for (CellRequest request : List.of(requests.take(), requests.take())) {
      var answer = value("\"" + request.getName() + "\"").setToken("t").setCall(request.getCall());
      frame.addCells(request.getName().equals("winner") ? 0 : frame.getCellsCount(), answer);
    }
    call.onNext(frame.build());
    assertEquals("\"winner\"", result());
  }

  @Test
  void aVirtualThreadIsInsideTheStepThatHasStartedIt() throws InterruptedException {
    start(job -> job.step("outer", Object.class,
        () -> CompletableFuture.runAsync(() -> job.sleep("nap", HOUR), THREADS).join()));
    serve(1);
    assertEquals(List.of(1), requests.take().getWithinList());
  }

  @Test
  void aBranchThatComesAfterTheParkingIsReported() throws InterruptedException {
    var parked = new CompletableFuture<Job<?>>();
    start(job -> {
      assertThrows(ParkedException.class, () -> job.sleep("nap", HOUR));
      assertThrows(ParkedException.class, () -> job.sleep("in the same thread", HOUR));
      return parked.complete(job);
    });
    answer(requests.take(), CellAnswer.newBuilder().setPark(true));
    assertTrue(outcomes.take().hasParked());
    assertNull(late.poll());
    assertThrows(IllegalStateException.class, () -> parked.join().step("late", () -> {}));
    assertEquals("nap", late.take().getCell());
  }

  @Test
  void aHandlerThatOutlastsALosingWaitGetsAnotherRun() throws InterruptedException {
    var waits = new CompletableFuture<>();
    start(job -> {
      var loser = CompletableFuture.runAsync(() -> job.waitFor("loser"), THREADS);
      waits.join();
      job.step("winner", () -> {});
      return loser.handle((none, parked) -> "done").join();
    });
    CellRequest wait = requests.take();
    waits.complete(null);
    serve(2);
    answer(wait, CellAnswer.newBuilder().setPark(true));
    assertTrue(late.take().getAfter().getSeconds() >= 1);
  }

  @Test
  void onlyATimeoutMakesAWaitEmpty() throws InterruptedException {
    start(job -> List.of(job.waitFor("a", Boolean.class, HOUR).isPresent(), job.waitFor("b", Boolean.class, HOUR).get(),
        job.waitFor("c", HOUR), job.waitFor("d", HOUR),
        assertThrows(DataException.class, () -> job.waitFor("e", Part.class, HOUR)).getMessage()));
    for (var each : List.of(empty(), value(""), value("null"), empty(), value("null"))) answer(requests.take(), each);
    assertEquals("[false,true,true,false,\"the value of the signal e is null\"]", result());
  }

  @Test
  void aNewCallRepeatsARequestWhoseAnswerWasNotWhole() throws InterruptedException {
    start(job -> job.children("c", client.queue("parts", Part.class), List.of(new Part(1), new Part(2)), int.class));
    CellRequest request = requests.take();
    assertEquals(Map.of("by", "middleware", "traceparent", "of the parent"),
        Values.fields(request.getChildren().getJobs(1).getFieldsList()));
    answer(request, part(0, true, "10"));
    call.onError(Status.UNAVAILABLE.asException());
    call = calls.take();
    call.onNext(JobServiceWorkResponse.newBuilder().setServesCells(true).build());
    assertEquals(request, requests.take());
    answer(request, part(0, true, "10"));
    answer(request, part(1, false, "20"));
    assertEquals("[10,20]", result());
    assertEquals(List.of("c:0", "c:1"), added);
  }

  @Test
  void aCancellationEndsAnOpenRequest() throws InterruptedException {
    start(job -> job.waitFor("go", HOUR));
    requests.take();
    var frame = JobServiceWorkResponse.newBuilder();
    frame.addCancelledBuilder().setToken("t").setReason("removed");
    call.onNext(frame.build());
    assertTrue(outcomes.take().hasReleased());
    assertInstanceOf(CancellationException.class, seenByMiddleware.get(0));
  }

  @Test
  void aWorkerThatWaitsNoLongerEndsAnOpenRequest() throws InterruptedException {
    var error = new CompletableFuture<Exception>();
    start(job -> error.complete(assertThrows(CancellationException.class, () -> job.waitFor("go"))));
    requests.take();
    worker.close(Duration.ZERO);
    assertTrue(error.join().getMessage().contains("its worker was closed"));
  }

  @Test
  void closingDoesNotWaitForEverForTheAnswerOfAClusterThatIsGone() throws Exception {
    start(job -> job.waitFor("go", HOUR));
    requests.take();
    node.close();
    worker.closeAsync().get(10, TimeUnit.SECONDS);
    assertInstanceOf(CancellationException.class, seenByMiddleware.get(0));
  }

  @Test
  void theOptionsOfAChildReplaceThoseOfAll() {
    var all = AddOptions.builder().order("k").delay(Duration.ofMillis(1500)).timeout(Duration.ofMillis(1500)).build();
    var own = AddOptions.builder().at(Instant.ofEpochSecond(5)).timeout(Duration.ofSeconds(2)).build();
    var jobs = Children.<Integer>in("parts").add(1).add(2, own).options(all).jobs();
    assertEquals(all.job, jobs.get(0).options().job);
    assertEquals(own.job.toBuilder().setOrder("k").build(), jobs.get(1).options().job);
  }

  @Test
  void aLargeRequestSharesNoFrame() {
    var questions = new CellQuestions();
    int[] sizes = {1, 1, 2 << 20, 2 << 20, 1};
    for (int i = 0; i < sizes.length; i++) {
      var request = CellRequest.newBuilder().setCall(i).setResult(ByteString.copyFrom(new byte[sizes[i]]));
      questions.add(new CellQuestions.Question(request.build(), () -> ""));
    }
    for (int count : new int[] {2, 1, 1, 1}) assertEquals(count, questions.nextFrame().getCellsCount());
    assertFalse(questions.hasUnsent());
  }
}
