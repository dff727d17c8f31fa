// The calls on one queue.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.JavaType;
import com.google.protobuf.ByteString;
import io.grpc.MethodDescriptor;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Safety;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobOuterClass;
import slotcast.v1.JobOuterClass.JobSelector;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceConfigureRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceDeleteRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceDescribeRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceGetRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceGetResponse;
import slotcast.v1.JobServiceOuterClass.JobServiceListRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceListResponse;
import slotcast.v1.JobServiceOuterClass.JobServiceLocateRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceRedriveRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceRemoveRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceRetryRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceSeekRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceWaitRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceWaitResponse;

/**
 * A queue whose jobs have data of type {@code T}, stored as JSON. Any number of threads may share it.
 *
 * <p>Data does not fit if it has another JSON type, a number out of range, a fraction for an integer, or null for a
 * primitive. Only {@code long} and the big numbers may come as text. Unknown and missing properties are up to the
 * client's mapper, so check required ones in the constructor.
 *
 * <p>In a failover, {@code retry}, {@code remove}, {@code cancel} and {@code redrive} may throw an
 * {@link io.slotcast.InDoubtException}. All other calls outlast it.
 */
public final class JobQueue<T> {
  /** With more, gRPC would break the call before a node could name its limit. */
  private static final int MESSAGE_BYTES_MAX = 30 << 20;
  private static final int PAGE_DEFAULT = 100;
  private static final int PAGE_MAX = 1000;
  /** A wait is a series of calls, so that it notices a cluster that is down. */
  private static final long WAIT_SLICE_NANOS = TimeUnit.SECONDS.toNanos(2);

  final Jobs jobs;
  /** The name and the options. */
  final JobServiceAddRequest queue;
  final JavaType dataType;
  private final Cluster cluster;
  private volatile boolean isDeclared;

  JobQueue(Jobs jobs, JobServiceAddRequest queue, JavaType dataType) {
    this.jobs = jobs;
    this.queue = queue;
    this.dataType = dataType;
    cluster = jobs.cluster;
  }

  public String name() {
    return queue.getQueue();
  }

  public String add(T data) {
    return add(data, AddOptions.NONE);
  }

  /**
   * Stores a job exactly once, and returns the ID of its entry. That of a delayed or recurring job begins with
   * {@code later:}, and changes when it arrives. The calls that take an id also take this text.
   *
   * @throws IllegalArgumentException if JSON cannot hold the data, as with NaN
   */
  public String add(T data, AddOptions options) {
    return Cluster.await(jobs.adder.add(queue, encode(data, options)).thenApply(AddedJob::entryId));
  }

  public CompletableFuture<String> addAsync(T data) {
    return addAsync(data, AddOptions.NONE);
  }

  /**
   * Jobs with the same {@code order} arrive in the order of these calls. It blocks only while the client has some
   * 2,000 unanswered adds, or 64 MiB of them.
   */
  public CompletableFuture<String> addAsync(T data, AddOptions options) {
    return jobs.adder.addAsync(queue, encode(data, options));
  }

  /**
   * Stores any number of jobs, each exactly once. They keep their order, except that one which a node refuses for a
   * while can be overtaken by those of another {@code order}. The client's deadline applies to each batch, and
   * begins once a quota has recovered from the batch before it.
   *
   * @throws AddManyException soon after the first failure, with the outcomes so far
   */
  public List<AddedJob> addMany(Iterable<NewJob<T>> all) {
    return jobs.adder.addMany(queue, all, job -> encode(job.data(), job.options()));
  }

  public <R> @Nullable R run(T data, Class<R> resultType, Duration timeout) {
    return run(data, resultType, timeout, AddOptions.NONE);
  }

  /** Adds a job that keeps its result, and {@linkplain #await awaits} it. The job stays if the wait ends first. */
  public <R> @Nullable R run(T data, Class<R> resultType, Duration timeout, AddOptions options) {
    return Cluster.await(runAsync(data, resultType, timeout, options));
  }

  public <R> CompletableFuture<@Nullable R> runAsync(T data, Class<R> resultType, Duration timeout) {
    return runAsync(data, resultType, timeout, AddOptions.NONE);
  }

  public <R> CompletableFuture<@Nullable R> runAsync(
      T data, Class<R> resultType, Duration timeout, AddOptions options) {
    long nanos = Values.nanos("the timeout", timeout);
    var job = encode(data, options).toBuilder().setKeepResult(true);
    var request = queue.toBuilder();
    if (job.hasEvery()) throw new IllegalArgumentException("a recurring job has no result to wait for");
    if (job.getId().isEmpty()) {
      job.setId(UUID.randomUUID().toString());
      // Nobody else knows this id, so its record is of no use after the wait.
      request.setRemember(Values.wire(Duration.ofNanos(nanos).plusMinutes(1)));
    }
    var wait = new Wait<R>(resultType, nanos);
    return wait.after(jobs.adder.add(request.build(), job.build()).thenApply(added -> job.getId()));
  }

  /**
   * Returns the result of the job with this id once it is done, or null if none was kept.
   *
   * @throws JobException if it is dead or unknown, its result was dropped, or the time is over
   */
  public <R> @Nullable R await(String id, Class<R> resultType, Duration timeout) {
    return Cluster.await(awaitAsync(id, resultType, timeout));
  }

  /** Awaits a job that {@link #addMany} has returned. */
  public <R> @Nullable R await(AddedJob job, Class<R> resultType, Duration timeout) {
    return Cluster.await(awaitAsync(job, resultType, timeout));
  }

  public <R> CompletableFuture<@Nullable R> awaitAsync(String id, Class<R> resultType, Duration timeout) {
    Values.name("the id", id);
    return new Wait<R>(resultType, Values.nanos("the timeout", timeout)).after(declare().thenApply(none -> id));
  }

  public <R> CompletableFuture<@Nullable R> awaitAsync(AddedJob job, Class<R> resultType, Duration timeout) {
    return new Wait<R>(resultType, Values.nanos("the timeout", timeout))
        .after(select(KnownJob.of(job)).thenApply(by -> by.hasId() ? by.getId() : by.getEntry()));
  }

  public Worker work(JobHandler<T> handler) {
    return work(handler, WorkOptions.builder().build());
  }

  /** Starts a worker. Data that does not fit {@code T} becomes a dead letter, without a call of the handler. */
  public Worker work(JobHandler<T> handler, WorkOptions options) {
    return jobs.work(List.of(this), handler, options);
  }

  public Worker serve(JobFunction<T> handler) {
    return serve(handler, WorkOptions.builder().build());
  }

  /** Like {@code work}, for a handler with results. They are stored for {@code run} and with {@code keepResult}. */
  public Worker serve(JobFunction<T> handler, WorkOptions options) {
    return jobs.serve(List.of(this), handler, options);
  }

  /** The job with this id, or else with this entry, unless its state is unknown. */
  public Optional<JobStatus<T>> get(String id) {
    return get(byId(id));
  }

  /** Looks up a job that {@link #addMany} has returned. */
  public Optional<JobStatus<T>> get(AddedJob job) {
    return get(Cluster.await(select(KnownJob.of(job))));
  }

  private Optional<JobStatus<T>> get(JobSelector job) {
    var response = Cluster.await(lookUp(job));
    return response.hasJob() ? Optional.of(statusOf(response.getJob())) : Optional.empty();
  }

  /** The jobs with this state, fetched page by page. Finished ones appear only with an id. */
  public Stream<JobStatus<T>> list(JobState state) {
    return pages(listing(state));
  }

  /** The recurring jobs. */
  public List<JobStatus<T>> schedules() {
    return pages(JobServiceListRequest.newBuilder().setQueue(name()).setSchedules(true)).toList();
  }

  /** The first 100 dead letters: oldest first, and partition by partition. {@link JobStatus#error} has the reason. */
  public List<JobStatus<T>> deadLetters() {
    return deadLetters(PAGE_DEFAULT, null);
  }

  /** Up to {@code count} dead letters, after the one with this {@link JobStatus#entryId}. */
  public List<JobStatus<T>> deadLetters(int count, @Nullable String after) {
    if (after != null && !after.startsWith("dead:")) {
      throw new IllegalArgumentException(after + " is not the entry of a dead letter");
    }
    var request = listing(JobState.DEAD).setPageSize(Math.min(Values.atLeast(1, "the count", count), PAGE_MAX));
    return pages(request.setPageToken(after == null ? "" : after)).limit(count).toList();
  }

  /** Returns the dead letters to the queue, and tells how many. It leaves those that fail again meanwhile. */
  public int redrive() {
    return redrive(Integer.MAX_VALUE);
  }

  /** Returns up to {@code count} dead letters to the queue, and tells how many. */
  public int redrive(int count) {
    Values.atLeast(0, "the count", count);
    long dead = describe().counts().dead();
    int wanted = (int) Math.min(count, dead);
    int done = 0;
    // A call also moves none if its part of a shared stream has only the dead letters of other groups.
    for (long searches = dead / PAGE_MAX + 1; done < wanted && searches > 0; ) {
      var request = JobServiceRedriveRequest.newBuilder().setQueue(name()).setCount(Math.min(wanted - done, PAGE_MAX));
      int moved = call(JobServiceGrpc.getRedriveMethod(), request.build(), Safety.ONCE).getCount();
      done += moved;
      if (moved == 0) searches--;
    }
    return done;
  }

  /** Lets a dead or delayed job run now. False: there is no such job with this id. */
  public boolean retry(String id) {
    return retry(byId(id));
  }

  /** Retries a listed job, which needs no id. */
  public boolean retry(JobStatus<?> job) {
    return retry(Cluster.await(select(KnownJob.of(job))));
  }

  /** Retries a job that {@link #addMany} has returned. */
  public boolean retry(AddedJob job) {
    return retry(Cluster.await(select(KnownJob.of(job))));
  }

  private boolean retry(JobSelector job) {
    var request = JobServiceRetryRequest.newBuilder().setQueue(name()).setJob(job).build();
    return call(JobServiceGrpc.getRetryMethod(), request, Safety.ONCE).getRetried();
  }

  /** Deletes a job, frees its id, and cancels its handler. False: it is unknown. */
  public boolean remove(String id) {
    return remove(byId(id), false);
  }

  /** Removes a listed job, which needs no id. */
  public boolean remove(JobStatus<?> job) {
    return remove(Cluster.await(select(KnownJob.of(job))), false);
  }

  /** Removes a job that {@link #addMany} has returned. */
  public boolean remove(AddedJob job) {
    return remove(Cluster.await(select(KnownJob.of(job))), false);
  }

  private boolean remove(JobSelector job, boolean beforeArrival) {
    var request = JobServiceRemoveRequest.newBuilder().setQueue(name()).setJob(job).setBeforeArrival(beforeArrival);
    return call(JobServiceGrpc.getRemoveMethod(), request.build(), Safety.ONCE).getRemoved();
  }

  /** Ends a recurring job. False: none has this name. */
  public boolean removeSchedule(String name) {
    return remove(JobSelector.newBuilder().setSchedule(Values.name("the name of the schedule", name)).build(), false);
  }

  /** Takes what {@code add} has returned, and deletes that job unless it has arrived. Its id stays taken. */
  public boolean cancel(String entryId) {
    return remove(JobSelector.newBuilder().setEntry(entryId).build(), true);
  }

  /** Stores settings, which workers change only by explicit options. It creates the queue. */
  public void configure(QueueSettings settings) {
    var request = JobServiceConfigureRequest.newBuilder().setQueue(name()).setSettings(settings.wire());
    if (queue.hasPartitions()) request.setPartitions(queue.getPartitions());
    Cluster.await(ask(JobServiceGrpc.getConfigureMethod(), request.build(), Safety.REPEATABLE, 0));
    isDeclared = true;
  }

  public QueueDescription describe() {
    var request = JobServiceDescribeRequest.newBuilder().setQueue(name()).build();
    return QueueDescription.of(call(JobServiceGrpc.getDescribeMethod(), request, Safety.REPEATABLE));
  }

  /** Lets a group go on with the kept jobs that have arrived since this time. A missing group is created. */
  public void seek(String group, Instant since) {
    var request = JobServiceSeekRequest.newBuilder().setQueue(name()).setTime(Values.wire(since));
    request.setGroup(Values.name("the name of the group", group));
    call(JobServiceGrpc.getSeekMethod(), request.build(), Safety.REPEATABLE);
  }

  /** Deletes the queue with all its jobs. False: there was none. Repeat it after an error. */
  public boolean delete() {
    boolean deleted = delete(JobServiceDeleteRequest.newBuilder());
    jobs.router.learn(name(), false);
    return deleted;
  }

  private boolean delete(JobServiceDeleteRequest.Builder request) {
    request.setQueue(name());
    if (queue.hasPartitions()) request.setPartitions(queue.getPartitions());
    return Cluster.await(ask(JobServiceGrpc.getDeleteMethod(), request.build(), Safety.REPEATABLE, 0)).getDeleted();
  }

  /** Deletes a group other than {@code workers}. False: there was none. */
  public boolean deleteGroup(String group) {
    return delete(JobServiceDeleteRequest.newBuilder().setGroup(Values.name("the name of the group", group)));
  }

  private JobOuterClass.NewJob encode(T data, AddOptions options) {
    var job = options.wire().toBuilder().setData(jobs.json.writeData(data, dataType)).build();
    if (job.getSerializedSize() > MESSAGE_BYTES_MAX) {
      throw new IllegalArgumentException("a job of " + job.getSerializedSize() + " bytes is too large");
    }
    return job;
  }

  private static JobSelector byId(String id) {
    return JobSelector.newBuilder().setId(Values.name("the id", id)).build();
  }

  private CompletableFuture<JobSelector> select(KnownJob job) {
    return declare().thenCompose(none -> job.selector(this::lookUp));
  }

  private CompletableFuture<JobServiceGetResponse> lookUp(JobSelector job) {
    var request = JobServiceGetRequest.newBuilder().setQueue(name()).setJob(job).build();
    return declare().thenCompose(none -> ask(JobServiceGrpc.getGetMethod(), request, Safety.REPEATABLE, 0));
  }

  private JobStatus<T> statusOf(JobOuterClass.Job job) {
    return new JobStatus<>(job, jobs.json, dataType);
  }

  private JobServiceListRequest.Builder listing(JobState state) {
    return JobServiceListRequest.newBuilder().setQueue(name()).setStateValue(state.ordinal() + 1);
  }

  private Stream<JobStatus<T>> pages(JobServiceListRequest.Builder request) {
    Function<String, JobServiceListResponse> fetch =
        token -> call(JobServiceGrpc.getListMethod(), request.setPageToken(token).build(), Safety.REPEATABLE);
    return Stream.iterate(fetch.apply(request.getPageToken()), Objects::nonNull,
            page -> Values.text(page.getNextPageToken()).map(fetch).orElse(null))
        .flatMap(page -> page.getJobsList().stream())
        .map(this::statusOf);
  }

  /** Makes sure, once, that the queue has the partitions of its options. */
  private CompletableFuture<?> declare() {
    if (isDeclared || !queue.hasPartitions()) return CompletableFuture.completedFuture(null);
    var request = JobServiceLocateRequest.newBuilder().setQueue(name()).setPartitions(queue.getPartitions()).build();
    return ask(JobServiceGrpc.getLocateMethod(), request, Safety.REPEATABLE, 0).thenRun(() -> isDeclared = true);
  }

  private <Q, A> A call(MethodDescriptor<Q, A> method, Q request, Safety safety) {
    Cluster.await(declare());
    return Cluster.await(ask(method, request, safety, 0));
  }

  private <Q, A> CompletableFuture<A> ask(MethodDescriptor<Q, A> method, Q request, Safety safety, long blockNanos) {
    Duration limit = cluster.deadline().plusNanos(blockNanos);
    return cluster.repeat(jobs.router.slotOf(queue), safety, limit, node -> node.unary(method, request));
  }

  /** Asks for a job until it has ended, the time is over, or the caller cancels. */
  private final class Wait<R> {
    private final CompletableFuture<@Nullable R> result = new CompletableFuture<>();
    private final JavaType type;
    private final long endsAt;

    Wait(Class<R> type, long nanos) {
      this.type = jobs.json.typeOf(type);
      endsAt = System.nanoTime() + nanos;
    }

    CompletableFuture<@Nullable R> after(CompletableFuture<String> id) {
      passError(id.thenAccept(this::next));
      return cluster.handOver(result);
    }

    private void next(String id) {
      if (result.isDone()) return;
      long nanos = Math.max(0, Math.min(endsAt - System.nanoTime(), WAIT_SLICE_NANOS));
      var request = JobServiceWaitRequest.newBuilder().setQueue(name()).setId(id);
      request.setTimeout(Values.wire(Duration.ofNanos(nanos)));
      passError(ask(JobServiceGrpc.getWaitMethod(), request.build(), Safety.REPEATABLE, nanos)
          .thenAccept(response -> take(id, response)));
    }

    private void take(String id, JobServiceWaitResponse response) {
      if (!response.hasJob()) {
        throw new JobException(JobException.Why.UNKNOWN, id, "is unknown: it was removed, forgotten or never added");
      }
      JobStatus<T> job = statusOf(response.getJob());
      ByteString json = response.getJob().getResult();
      if (job.state() == JobState.DEAD) throw new JobException(JobException.Why.DEAD, id, "is dead: " + job.error());
      if (job.state() != JobState.DONE) {
        if (endsAt - System.nanoTime() > 0) next(id);
        else throw new JobException(JobException.Why.TIMEOUT, id, "is not done in time, but " + job.state());
      } else if (job.error().isEmpty()) {
        result.complete(json.isEmpty() ? null : jobs.json.<R>read("the result", json, type));
      } else {
        throw new JobException(JobException.Why.DROPPED, id, "is done, but its result was dropped: " + job.error());
      }
    }

    private void passError(CompletableFuture<?> step) {
      step.whenComplete((value, error) -> {
        if (error != null) result.completeExceptionally(error);
      });
    }
  }
}
