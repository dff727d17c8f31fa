// A worker whose jobs come in series.

package io.slotcast.jobs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.slotcast.FakeNode;
import io.slotcast.Slotcast;
import io.slotcast.SlotcastException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.Work.JobCancellation;
import slotcast.v1.Work.JobServiceWorkRequest;
import slotcast.v1.Work.JobServiceWorkResponse;
import slotcast.v1.Work.LeasedJob;
import slotcast.v1.Work.TokenSeries;
import slotcast.v1.Work.WorkOpen;

class SeriesTest implements JobServiceGrpc.AsyncService {
  private static final int FIRST = 8;

  private final BlockingQueue<JobServiceWorkRequest> frames = new LinkedBlockingQueue<>();
  private final FakeNode node = new FakeNode(this);
  private final Slotcast client = FakeNode.clientOf(node.address()).connectLazily();
  /** What the worker has told in this call, but for the outcomes. */
  private final List<String> news = new ArrayList<>();
  private volatile StreamObserver<JobServiceWorkResponse> call;
  private Worker worker;

  SeriesTest() throws IOException {}

  @Override
  public StreamObserver<JobServiceWorkRequest> work(StreamObserver<JobServiceWorkResponse> caller) {
    call = caller;
    return FakeNode.onFrames(frames::add);
  }

  @AfterEach
  void close() {
    client.close();
    node.close();
  }

  /** @param rows the names of the fields, and then the values of each job, all with commas between them */
  private static LeasedJob.Builder series(String... rows) {
    var job = LeasedJob.newBuilder().setToken("t*/x").setEntry("5-*@1").setQueue("q").setDelivery(1).setFirst(FIRST);
    var values = new StringBuilder();
    for (String row : List.of(rows).subList(1, rows.length)) {
      values.append("\1\2\3");
      for (String value : row.split(",")) values.append((char) value.length()).append(value);
    }
    for (String name : rows[0].split(",")) job.getSeriesBuilder().addNames(ByteString.copyFromUtf8(name));
    job.getSeriesBuilder().setCount(rows.length - 1).setValues(ByteString.copyFromUtf8(values.toString()));
    return job;
  }

  private static TokenSeries tokens(int first, int count) {
    return TokenSeries.newBuilder().setPattern("t*/x").setFirst(first).setCount(count).build();
  }

  private void start(JobHandler<Integer> handler, LeasedJob.Builder... jobs) throws InterruptedException {
    worker = client.queue("q", Integer.class).work(handler, WorkOptions.builder().onFailure((e, job) -> {}).build());
    WorkOpen open = frames.take().getOpen();
    assertTrue(open.getTakesSeries() && open.getTakesFullSeries());
    var frame = JobServiceWorkResponse.newBuilder().setReady(true);
    for (var job : jobs) frame.addJobs(job);
    call.onNext(frame.build());
  }

  /** Reads frames until they have had so many outcomes. Those in the short form are called "short". */
  private Set<String> outcomes(int count) throws InterruptedException {
    var all = new ArrayList<String>();
    while (all.size() < count) {
      var frame = frames.take();
      frame.getOpen().getHeldList().forEach(token -> news.add("held " + token));
      frame.getStartedList().forEach(start -> news.add("started " + start.getToken()));
      frame.getProgressList().forEach(each -> news.add(each.getValue().toStringUtf8() + "% " + each.getToken()));
      frame.getOutcomesList().forEach(each -> all.add(each.getOutcomeCase() + " " + each.getToken()));
      for (var done : frame.getDoneList()) {
        for (int i = 0; i < done.getCount(); i++) {
          all.add("short " + done.getPattern().replace("*", String.valueOf(done.getFirst() + i)));
        }
      }
    }
    assertEquals(count, all.size());
    return new TreeSet<>(all);
  }

  /** A worker that still held a job would open another call instead of ending. */
  private void confirmAndEnd(JobServiceWorkResponse.Builder frame) throws InterruptedException {
    call.onNext(frame.build());
    var closed = worker.closeAsync();
    var last = frames.take();
    while (!last.getDrain()) last = frames.take();
    call.onCompleted();
    closed.join();
    assertTrue(frames.stream().noneMatch(JobServiceWorkRequest::hasOpen));
  }

  @Test
  void eachJobHasItsOwnValuesBesideSingleJobs() throws InterruptedException {
    Map<Integer, String> seen = new ConcurrentHashMap<>();
    var single = LeasedJob.newBuilder().setToken("one").setEntry("6-0").setQueue("q");
    start(job -> seen.put(job.data(), job.id() + " " + job.entryId() + " " + job.fields()),
        series("id,data,id-unique,id-request,timeout-ms,tenant", "a,1,u,r,9,ann", "b,2,u,r,9,bob", "c,3,u,r,9,eve"),
        single.setData(ByteString.copyFromUtf8("4")));
    assertEquals(Set.of("short t8/x", "short t9/x", "short t10/x", "DONE one"), outcomes(4));
    assertEquals(Map.of(1, "a 5-8@1 {tenant=ann}", 2, "b 5-9@1 {tenant=bob}", 3, "c 5-10@1 {tenant=eve}",
        4, "6-0 6-0 {}"), seen);
    confirmAndEnd(JobServiceWorkResponse.newBuilder().addConfirmed("one").addConfirmedSeries(tokens(8, 3)));
  }

  @Test
  void aJobThatIsNotSimplyDoneGetsAnOutcomeOfItsOwn() throws InterruptedException {
    start(job -> {
      if (job.data() == 2) throw new IOException("no");
      if (job.data() == 4) job.progress(50);
    }, series("data,id", "1,a", "2,b", "3,c", "4,d", "{,e"));
    assertEquals(Set.of("short t8/x", "FAILED t9/x", "short t10/x", "DONE t11/x", "REJECTED t12/x"), outcomes(5));
    assertEquals(List.of("50% t11/x"), news);
    confirmAndEnd(JobServiceWorkResponse.newBuilder().addAllConfirmed(List.of("t9/x", "t11/x", "t12/x"))
        .addConfirmedSeries(tokens(8, 1)).addConfirmedSeries(tokens(10, 1)));
  }

  @Test
  void aNewCallHoldsWhatIsUnconfirmedAndCanCancelIt() throws InterruptedException {
    start(job -> {
      if (job.data() == 3) new CountDownLatch(1).await();
    }, series("data", "1", "2", "3"));
    assertEquals(Set.of("short t8/x", "short t9/x"), outcomes(2));
    call.onNext(JobServiceWorkResponse.newBuilder().addConfirmedSeries(tokens(8, 1))
        .setPing(Values.wire(Duration.ofMinutes(1))).build());
    assertEquals(List.of("t10/x"), frames.take().getRunningList());
    call.onError(Status.UNAVAILABLE.asException());
    assertEquals(Set.of("short t9/x"), outcomes(1));
    assertEquals(List.of("held t9/x", "held t10/x"), news);
    call.onNext(JobServiceWorkResponse.newBuilder()
        .addCancelled(JobCancellation.newBuilder().setToken("t10/x").setReason("removed")).build());
    assertEquals(Set.of("RELEASED t10/x"), outcomes(1));
    confirmAndEnd(JobServiceWorkResponse.newBuilder().addConfirmed("t10/x").addConfirmedSeries(tokens(9, 1)));
  }

  @Test
  void aJobThatOutlastsItsTimeLimitTellsItsStart() throws InterruptedException {
    start(job -> Thread.sleep(0, 1), series("data", "1", "2").setTimeout(Values.wire(Duration.ofNanos(1))));
    assertEquals(Set.of("DONE t8/x", "DONE t9/x"), outcomes(2));
    assertEquals(Set.of("started t8/x", "started t9/x"), Set.copyOf(news));
    confirmAndEnd(JobServiceWorkResponse.newBuilder().addConfirmed("t8/x").addConfirmed("t9/x"));
  }

  @Test
  void aJobThatStillRunsTellsItsStart() throws InterruptedException {
    var gate = new CompletableFuture<Void>();
    start(job -> gate.join(), series("data", "1").setTimeout(Values.wire(Duration.ofHours(1))));
    assertEquals("t8/x", frames.take().getStarted(0).getToken());
    gate.complete(null);
    assertEquals(Set.of("DONE t8/x"), outcomes(1));
    confirmAndEnd(JobServiceWorkResponse.newBuilder().addConfirmed("t8/x"));
  }

  @Test
  void aMalformedSeriesIsRefused() {
    var huge = series("data", "1");
    huge.getSeriesBuilder().setCount(-1);
    for (var job : List.of(series("id", "a"), series("data,id", "1"), series("data"), huge)) {
      assertThrows(SlotcastException.class, () -> new LeasedSeries(job.build()));
    }
  }
}
