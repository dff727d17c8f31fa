// The requests that the calls of a queue make.

package io.slotcast.jobs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.slotcast.Expect;
import io.slotcast.FakeNode;
import io.slotcast.ReplyException;
import io.slotcast.Slotcast;
import io.slotcast.UnavailableException;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import slotcast.v1.JobOuterClass;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceAddResponse;
import slotcast.v1.JobServiceOuterClass.JobServiceListTenantsRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceListTenantsResponse;
import slotcast.v1.JobServiceOuterClass.JobServiceRedriveRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceRedriveResponse;
import slotcast.v1.JobServiceOuterClass.JobServiceWaitRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceWaitResponse;

class JobQueueTest {
  private final List<JobServiceAddRequest> adds = new CopyOnWriteArrayList<>();
  private final AtomicInteger counted = new AtomicInteger();
  private final FakeNode node = new FakeNode(new Service());
  private final Slotcast client = FakeNode.clientOf(node.address()).connectLazily();
  private final JobQueue<String> queue = client.queue("mail", String.class);
  private final CompletableFuture<Void> gate = new CompletableFuture<>();
  private final CompletableFuture<Void> held = new CompletableFuture<>();
  private volatile int answersToLose;
  private volatile String partition = "";

  JobQueueTest() throws IOException {
    // The answer tells the client that the cluster has batches.
    client.call("PING");
  }

  @AfterEach
  void close() {
    client.close();
    node.close();
  }

  private static List<NewJob<String>> jobs(int count, String data) {
    return IntStream.range(0, count).mapToObj(i -> new NewJob<>(data, AddOptions.NONE)).toList();
  }

  private List<Long> sequences() {
    return adds.stream().map(add -> add.getProducer().getSequence()).toList();
  }

  @Test
  void aBatchHasAtMost512Jobs() {
    assertEquals(1100, queue.addMany(jobs(1100, "a")).size());
    assertEquals(List.of(512, 512, 76), adds.stream().map(JobServiceAddRequest::getJobsCount).toList());
    assertEquals(List.of(1L, 513L, 1025L), sequences());
  }

  @Test
  void aBatchHasAtMostOneMebibyte() {
    queue.addMany(jobs(3, "a".repeat(400_000)));
    assertEquals(List.of(2, 1), adds.stream().map(JobServiceAddRequest::getJobsCount).toList());
  }

  @Test
  void aRequestWhoseAnswerIsLostIsRepeatedUnchanged() {
    answersToLose = 1;
    queue.add("a");
    assertEquals(List.of(adds.get(0), adds.get(0)), adds);
  }

  @Test
  void addManyTellsWhichJobsAreStored() {
    var all = List.of(jobs(1, "a").get(0), jobs(1, "bad").get(0), jobs(1, "c").get(0));
    assertEquals(Set.of(0, 2), assertThrows(AddManyException.class, () -> queue.addMany(all)).added().keySet());
  }

  @Test
  void anOrderThatWaitsHoldsUpNoOthers() {
    var ann = AddOptions.builder().order("ann").build();
    var stuck = List.of(queue.addAsync("held", ann), queue.addAsync("a", ann));
    assertEquals("1-0", queue.add("b", AddOptions.builder().order("bob").build()));
    assertEquals(0, stuck.stream().filter(CompletableFuture::isDone).count());
    gate.complete(null);
    stuck.forEach(CompletableFuture::join);
  }

  @Test
  void anAddAsksForTheTable() {
    queue.add("a");
    queue.addMany(jobs(2, "b"));
    assertEquals(List.of(true, true), adds.stream().map(JobServiceAddRequest::getUseTable).toList());
  }

  private static <I> I proxyOf(Class<I> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  /** The cluster is too old for them, but it is the relay that has to know that. */
  @Test
  void aRowOfTheOutboxHasUniqueAndReplaceAndTheTenant() throws SQLException {
    var values = new ArrayList<Object>();
    var statement = proxyOf(PreparedStatement.class, (self, method, args) -> {
      if (method.getName().equals("setString")) values.add(args[1]);
      return 1;
    });
    var db = proxyOf(Connection.class, (self, method, args) -> args == null ? false : statement);
    queue.addInTransaction(db, "a", AddOptions.builder().id("x").unique("unfinished").replace(true).build());
    assertEquals(
        Arrays.asList("mail", "\"a\"", "x", null, null, "{\"unique\":\"unfinished\",\"replace\":true}"), values);
    queue.addInTransaction(db, "a", of("acme").build());
    assertEquals("{\"tenant\":\"acme\"}", values.get(11));
    assertThrows(IllegalArgumentException.class, () -> queue.addInTransaction(db, "a", of("é".repeat(33)).build()));
  }

  @Test
  void aRowOfTheOutboxCanSignalOrRemoveAJob() throws SQLException {
    var values = new ArrayList<Object>();
    var statement = proxyOf(PreparedStatement.class, (self, method, args) -> {
      if (method.getName().equals("setString")) values.add(args[1]);
      return 1;
    });
    var db = proxyOf(Connection.class, (self, method, args) -> args == null ? false : statement);
    var options = QueueOptions.builder().partitions(4).rememberIds(Duration.ofHours(1)).build();
    var wide = client.queue("wide", String.class, options);
    queue.signalInTransaction(db, "x", "go");
    wide.signalInTransaction(db, "x", "acme", "go", List.of(1));
    queue.removeInTransaction(db, "x", "acme");
    Expect.refuses("256 bytes", () -> queue.signalInTransaction(db, "x", "é".repeat(129)));
    Expect.refuses("1048576", () -> queue.signalInTransaction(db, "x", "go", "x".repeat(1 << 20)));
    Expect.refuses("the id is empty", () -> queue.removeInTransaction(db, ""));
    var autoCommit = proxyOf(Connection.class, (self, method, args) -> true);
    assertThrows(IllegalStateException.class, () -> queue.signalInTransaction(autoCommit, "x", "go"));
    assertThrows(IllegalStateException.class, () -> queue.removeInTransaction(autoCommit, "x"));
    assertEquals(Arrays.asList(
        "mail", "true", "x", null, null, "{\"signal\":\"go\"}",
        "wide", "[1]", "x", null, null, "{\"signal\":\"go\",\"tenant\":\"acme\",\"partitions\":4}",
        "mail", "null", "x", null, null, "{\"remove\":true,\"tenant\":\"acme\"}"), values);
  }

  @Test
  void anEmptyTextDoesNotMakeAFilterFitAllJobs() {
    assertThrows(IllegalArgumentException.class, () -> JobFilter.builder().idPrefix(""));
    assertThrows(IllegalArgumentException.class, () -> JobFilter.builder().errorContains(""));
  }

  @Test
  void aClusterThatWouldIgnoreParkedGetsNoFilterWithIt() {
    queue.jobs.cluster.learnVersion(Jobs.TENANTS_VERSION);
    var filter = JobFilter.builder().parked(true).build();
    var refusal = assertThrows(ReplyException.class, () -> queue.removeAll(JobState.DELAYED, filter));
    assertEquals("NOT_UPGRADED", refusal.reason());
  }

  @Test
  void anOldClusterGetsNoTenantAndNoFilter() {
    var filter = JobFilter.builder().tenant("acme").build();
    var limits = TenantSettings.builder().concurrency(1).build();
    List<Executable> calls = List.of(
        () -> queue.add("a", AddOptions.builder().tenant("acme").build()),
        () -> queue.get("x", "acme"),
        () -> queue.await("x", "acme", Void.class, Duration.ZERO),
        () -> queue.retry("x", "acme"),
        () -> queue.remove("x", "acme"),
        () -> queue.list(JobState.DEAD, filter),
        () -> queue.listNewestFirst(JobState.DEAD, filter),
        () -> queue.retryAll(JobState.DEAD, filter),
        () -> queue.removeAll(JobState.DEAD, filter),
        queue::tenants,
        () -> queue.configure(QueueSettings.builder().maxRunning(1).build()),
        () -> queue.configure(QueueSettings.builder().tenants(limits).build()),
        () -> queue.configureTenant("acme", limits));
    for (Executable call : calls) assertEquals("NOT_UPGRADED", assertThrows(ReplyException.class, call).reason());
    assertEquals(List.of(), adds);
  }

  private static AddOptions.Builder of(String tenant) {
    return AddOptions.builder().tenant(tenant);
  }

  private List<String> sentData() {
    return adds.stream().map(add -> add.getJobsList().stream()
        .map(job -> job.getData().toStringUtf8().replace("\"", "")).collect(Collectors.joining(" "))).toList();
  }

  @Test
  void tenantsShareBatchesAndKeepTheirOrder() {
    queue.jobs.cluster.learnVersion(Jobs.TENANTS_VERSION);
    var all = List.of(
        queue.addAsync("held", of("acme").build()), queue.addAsync("a", of("acme").order("x").build()),
        queue.addAsync("b", of("bolt").build()), queue.addAsync("c", of("acme").build()));
    gate.complete(null);
    all.forEach(CompletableFuture::join);
    assertEquals(List.of("held", "a b c"), sentData());
  }

  @Test
  void aTenantKeepsItsOrderWhenItsQueueTurnsOutToHavePartitions() {
    queue.jobs.cluster.learnVersion(Jobs.TENANTS_VERSION);
    partition = "@3";
    var first = queue.addAsync("held", of("acme").build());
    // The node serves each call in a thread of its own, so later ones could overtake this one.
    held.orTimeout(10, TimeUnit.SECONDS).join();
    queue.add("plain");
    var second = queue.addAsync("a", of("acme").build());
    queue.add("b", of("bolt").build());
    assertEquals(List.of("b", "held", "plain"), sentData().stream().sorted().toList());
    gate.complete(null);
    assertEquals(List.of("1-0@3", "1-0@3"), List.of(first.join(), second.join()));
  }

  @Test
  void aPageOfTenantsIsAskedForUntilItIsCounted() {
    queue.jobs.cluster.learnVersion(Jobs.TENANTS_VERSION);
    assertEquals(List.of(3L), queue.tenants().map(TenantStatus::dead).toList());
  }

  @Test
  void aPageOfTenantsThatStaysIncompleteEndsWithAnError() {
    queue.jobs.cluster.learnVersion(Jobs.TENANTS_VERSION);
    counted.set(-100);
    assertThrows(UnavailableException.class, () -> queue.tenants().toList());
    assertEquals(-40, counted.get());
  }

  @Test
  void theNameOfATenantIsNoPartition() {
    assertEquals("", KnownJob.partitionOf("tenant:ann@2:5-0"));
    assertEquals("@3", KnownJob.partitionOf("tenant:ann@2:5-0@3"));
    assertEquals(5, KnownJob.of(new AddedJob("tenant:7:5-0", false)).addedBy().toEpochMilli());
  }

  /** The node chooses the partition of a job without an order by its sequence. */
  @Test
  void theJobsOfAQueueWithPartitionsGetConsecutiveSequences() {
    partition = "@3";
    queue.addMany(jobs(2, "a"));
    client.queue("other", String.class).addMany(jobs(5, "b"));
    queue.addMany(jobs(1, "c"));
    assertEquals(List.of(1L, 1L, 3L), sequences());
    assertEquals(List.of(false, false, true), adds.stream().map(JobServiceAddRequest::getWasPartitioned).toList());
  }

  /** A worker that was started with work warns of each queue whose jobs ask for a result. */
  @Test
  void runAsksForNoResultThatNobodyCanRead() {
    Duration wait = Duration.ofMinutes(1);
    queue.run("a", Void.class, wait);
    queue.run("b", String.class, wait);
    queue.run("c", Void.class, wait, AddOptions.builder().id("known").build());
    assertEquals(List.of(false, true, true), adds.stream().map(add -> add.getJobs(0).getKeepResult()).toList());
  }

  @Test
  void redriveFollowsThePagesToTheirEndOrToItsCount() {
    assertEquals(2000, queue.redrive());
    assertEquals(1007, queue.group("audit").redrive(1007));
    assertEquals(0, queue.redrive(0));
  }

  private final class Service implements JobServiceGrpc.AsyncService {
    @Override
    public void listTenants(
        JobServiceListTenantsRequest request, StreamObserver<JobServiceListTenantsResponse> caller) {
      var response = JobServiceListTenantsResponse.newBuilder().setIncomplete(counted.incrementAndGet() < 3);
      response.addTenantsBuilder().setDead(counted.get());
      FakeNode.answer(caller, response.build());
    }

    @Override
    public void addBatch(JobServiceAddRequest request, StreamObserver<JobServiceAddResponse> caller) {
      adds.add(request);
      if (adds.size() <= answersToLose) {
        caller.onError(Status.UNAVAILABLE.asException());
        return;
      }
      var response = JobServiceAddResponse.newBuilder();
      for (var job : request.getJobsList()) {
        if (job.getData().toStringUtf8().equals("\"bad\"")) response.addJobsBuilder().getErrorBuilder().setText("ERR");
        else response.addJobsBuilder().setEntry("1-0" + partition);
      }
      Runnable answer = () -> FakeNode.answer(caller, response.build());
      if (request.getJobs(0).getData().toStringUtf8().equals("\"held\"")) {
        held.complete(null);
        gate.thenRun(answer);
      } else {
        answer.run();
      }
    }

    @Override
    public void wait(JobServiceWaitRequest request, StreamObserver<JobServiceWaitResponse> caller) {
      var job = JobOuterClass.Job.newBuilder().setState(JobOuterClass.JobState.JOB_STATE_DONE);
      FakeNode.answer(caller, JobServiceWaitResponse.newBuilder().setJob(job).build());
    }

    /** It has three pages, and the second one is empty. */
    @Override
    public void redrive(JobServiceRedriveRequest request, StreamObserver<JobServiceRedriveResponse> caller) {
      int page = request.getPageToken().length();
      var response = JobServiceRedriveResponse.newBuilder().setCount(page == 1 ? 0 : request.getCount());
      if (request.hasPageToken() && page < 2) response.setNextPageToken("x".repeat(page + 1));
      FakeNode.answer(caller, response.build());
    }
  }
}
