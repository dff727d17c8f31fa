// The calls on one queue.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.JavaType;
import com.google.protobuf.ByteString;
import io.grpc.MethodDescriptor;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Safety;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobOuterClass;
import slotcast.v1.JobOuterClass.JobSelector;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceConfigureRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceConfigureTenantRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceDeleteRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceDescribeRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceDescribeResponse;
import slotcast.v1.JobServiceOuterClass.JobServiceListRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceLocateRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceSeekRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceSignalRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceWaitRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceWaitResponse;

/**
 * A queue whose jobs have data of type {@code T}, stored as JSON. Any number of threads may share it.
 *
 * <p>Data does not fit if it has another JSON type, a number out of range, a fraction for an integer, or null for a
 * primitive. Only {@code long} and the big numbers may come as text. Unknown and missing properties are up to the
 * client's mapper, so check required ones in the constructor.
 *
 * <p>In a failover, {@code retry}, {@code remove}, {@code retryAll}, {@code removeAll}, {@code cancel} and
 * {@code redrive} may throw an {@link io.slotcast.InDoubtException}. All other calls outlast it.
 *
 * <p>An id belongs to its job's tenant, so each call that takes an id can also take a tenant. The empty name stands for
 * the jobs without one.
 */
public final class JobQueue<T> {
  /** A wait is a series of calls, so that it notices a cluster that is down. */
  private static final long WAIT_SLICE_NANOS = TimeUnit.SECONDS.toNanos(2);

  final Jobs jobs;
  /** The name and the options. */
  final JobServiceAddRequest queue;
  final JavaType dataType;
  final String outboxTable;
  private final Cluster cluster;
  private final JobGroup<T> workers = new JobGroup<>(this, JobGroup.WORKERS);
  private volatile boolean isDeclared;

  JobQueue(Jobs jobs, JobServiceAddRequest queue, JavaType dataType, String outboxTable) {
    this.jobs = jobs;
    this.queue = queue;
    this.dataType = dataType;
    this.outboxTable = outboxTable;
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
    return addOne(data, options).entryId();
  }

  public AddedJob addOne(T data) {
    return addOne(data, AddOptions.NONE);
  }

  /** Like {@code add}, but also tells whether the job was a duplicate, or has replaced another. */
  public AddedJob addOne(T data, AddOptions options) {
    return jobs.adder.add(queue, data, () -> encode(data, options));
  }

  public String addInTransaction(Connection connection, T data) throws SQLException {
    return addInTransaction(connection, data, AddOptions.NONE);
  }

  /**
   * Inserts a job into the outbox in PostgreSQL, as part of the connection's transaction. The relay adds it to the
   * queue after the commit. Returns the job's id, which is random if the options have none. It never calls the cluster.
   *
   * @throws IllegalArgumentException if the job is invalid, which leaves the transaction intact
   * @throws IllegalStateException if the connection is in auto-commit mode
   */
  public String addInTransaction(Connection connection, T data, AddOptions options) throws SQLException {
    var job = options.job.toBuilder().setData(jobs.json.writeData(data, dataType));
    return Outbox.add(connection, this, data, job);
  }

  public void signalInTransaction(Connection connection, String id, String name) throws SQLException {
    signalInTransaction(connection, id, name, null);
  }

  /**
   * Inserts a {@linkplain #signal signal} into the outbox. The relay sends it after the commit, and after the earlier
   * rows of that job. It throws what {@code addInTransaction} throws, and never calls the cluster.
   */
  public void signalInTransaction(Connection connection, String id, String name, @Nullable Object value)
      throws SQLException {
    signalInTransaction(connection, id, "", name, value);
  }

  public void signalInTransaction(Connection connection, String id, String tenant, String name, @Nullable Object value)
      throws SQLException {
    Outbox.signal(connection, this, id, tenant, name, value);
  }

  /** Like {@code signalInTransaction}, but the relay {@linkplain #remove(String) removes} the job. */
  public void removeInTransaction(Connection connection, String id) throws SQLException {
    removeInTransaction(connection, id, "");
  }

  public void removeInTransaction(Connection connection, String id, String tenant) throws SQLException {
    Outbox.remove(connection, this, id, tenant);
  }

  public CompletableFuture<String> addAsync(T data) {
    return addAsync(data, AddOptions.NONE);
  }

  /**
   * Jobs with the same {@code order} or {@code tenant} arrive in the order of these calls. It blocks, at most until its
   * deadline, while the client has some 2,000 unanswered adds or 64 MiB of them, or while callbacks lag.
   */
  public CompletableFuture<String> addAsync(T data, AddOptions options) {
    return jobs.adder.addAsync(queue, data, () -> encode(data, options));
  }

  /**
   * Stores any number of jobs, each exactly once. They keep their order, except that one which a node refuses for a
   * while can be overtaken by those of another {@code order}. The client's deadline applies to each batch, and
   * begins once a quota has recovered from the batch before it.
   *
   * @throws AddManyException soon after the first failure, with the outcomes so far. Every job before an invalid one
   *     is sent, and none after it
   */
  public List<AddedJob> addMany(Iterable<NewJob<T>> all) {
    return jobs.adder.addMany(queue, all, job -> encode(job.data(), job.options()));
  }

  public <R> @Nullable R run(T data, Class<R> resultType, Duration timeout) {
    return run(data, resultType, timeout, AddOptions.NONE);
  }

  /**
   * Adds a job that keeps its result, and {@linkplain #await awaits} it. The job stays if the wait ends first. With
   * {@code Void} and no id, nobody could read a result, so none is asked for.
   */
  public <R> @Nullable R run(T data, Class<R> resultType, Duration timeout, AddOptions options) {
    return Cluster.await(startRun(data, resultType, timeout, options, false));
  }

  public <R> CompletableFuture<@Nullable R> runAsync(T data, Class<R> resultType, Duration timeout) {
    return runAsync(data, resultType, timeout, AddOptions.NONE);
  }

  public <R> CompletableFuture<@Nullable R> runAsync(
      T data, Class<R> resultType, Duration timeout, AddOptions options) {
    return cluster.handOver(startRun(data, resultType, timeout, options, true));
  }

  private <R> CompletableFuture<@Nullable R> startRun(
      T data, Class<R> resultType, Duration timeout, AddOptions options, boolean isAsync) {
    long nanos = Values.nanos("the timeout", timeout);
    var job = options.job.toBuilder();
    if (!isVoid(resultType) || !job.getId().isEmpty()) job.setKeepResult(true);
    var request = queue.toBuilder();
    if (job.hasEvery()) throw new IllegalArgumentException("a recurring job has no result to wait for");
    if (job.getId().isEmpty()) {
      job.setId(AddOptions.makeUpId(job));
      // Nobody else knows this id, so its record is of no use after the wait.
      request.setRemember(Values.wire(Duration.ofNanos(nanos).plusMinutes(1)));
    }
    var wait = new Wait<R>(resultType, nanos);
    Supplier<JobOuterClass.NewJob> encoded = () -> encode(data, new AddOptions(job.build()));
    CompletableFuture<?> entry = isAsync
        ? jobs.adder.addAsync(request.build(), data, encoded)
        : CompletableFuture.completedFuture(jobs.adder.add(request.build(), data, encoded));
    return wait.after(entry.thenApply(added -> JobGroup.byId(job.getId(), job.getTenant())));
  }

  /**
   * Returns the result of the job with this id once it is done, or null if none was kept.
   *
   * @throws JobException if it is dead or unknown, its result was dropped, or the time is over
   */
  public <R> @Nullable R await(String id, Class<R> resultType, Duration timeout) {
    return await(id, "", resultType, timeout);
  }

  public <R> @Nullable R await(String id, String tenant, Class<R> resultType, Duration timeout) {
    return Cluster.await(startWait(id, tenant, resultType, timeout));
  }

  /** Awaits a job that {@link #addOne} or {@link #addMany} has returned. */
  public <R> @Nullable R await(AddedJob job, Class<R> resultType, Duration timeout) {
    return Cluster.await(startWait(job, resultType, timeout));
  }

  public <R> CompletableFuture<@Nullable R> awaitAsync(String id, Class<R> resultType, Duration timeout) {
    return awaitAsync(id, "", resultType, timeout);
  }

  public <R> CompletableFuture<@Nullable R> awaitAsync(
      String id, String tenant, Class<R> resultType, Duration timeout) {
    return cluster.handOver(startWait(id, tenant, resultType, timeout));
  }

  public <R> CompletableFuture<@Nullable R> awaitAsync(AddedJob job, Class<R> resultType, Duration timeout) {
    return cluster.handOver(startWait(job, resultType, timeout));
  }

  private <R> CompletableFuture<@Nullable R> startWait(
      String id, String tenant, Class<R> resultType, Duration timeout) {
    JobSelector job = JobGroup.byId(id, jobs.requireTenant(tenant));
    return new Wait<R>(resultType, Values.nanos("the timeout", timeout)).after(declare().thenApply(none -> job));
  }

  private <R> CompletableFuture<@Nullable R> startWait(AddedJob job, Class<R> resultType, Duration timeout) {
    return new Wait<R>(resultType, Values.nanos("the timeout", timeout)).after(workers.select(KnownJob.of(job)));
  }

  public Worker work(JobHandler<T> handler) {
    return work(handler, WorkOptions.builder().build());
  }

  /**
   * Starts a worker that returns no results: see {@link #serve}. Data that does not fit {@code T} becomes a dead
   * letter, without a call of the handler.
   */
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

  /** The jobs as one group sees them. The calls of the queue itself are about the group {@code workers}. */
  public JobGroup<T> group(String name) {
    return new JobGroup<>(this, Values.name("the name of the group", name));
  }

  /** The job with this id, or else with this entry, unless its state is unknown. */
  public Optional<JobStatus<T>> get(String id) {
    return workers.get(id);
  }

  public Optional<JobStatus<T>> get(String id, String tenant) {
    return workers.get(id, tenant);
  }

  /** Looks up a job that {@link #addOne} or {@link #addMany} has returned. */
  public Optional<JobStatus<T>> get(AddedJob job) {
    return workers.get(Cluster.await(workers.select(KnownJob.of(job))));
  }

  /** The jobs with this state, fetched page by page. Finished ones appear only with an id. */
  public Stream<JobStatus<T>> list(JobState state) {
    return workers.list(state);
  }

  public Stream<JobStatus<T>> list(JobState state, JobFilter filter) {
    return workers.list(state, filter);
  }

  /** The dead or done jobs, beginning with the one that has ended last. */
  public Stream<JobStatus<T>> listNewestFirst(JobState state) {
    return workers.listNewestFirst(state);
  }

  public Stream<JobStatus<T>> listNewestFirst(JobState state, JobFilter filter) {
    return workers.listNewestFirst(state, filter);
  }

  /** The tenants that have jobs or settings, by their names, fetched page by page. */
  public Stream<TenantStatus> tenants() {
    return workers.tenants();
  }

  /** The recurring jobs. */
  public List<JobStatus<T>> schedules() {
    return workers.pages(JobServiceListRequest.newBuilder().setSchedules(true)).toList();
  }

  /** The first 100 dead letters: oldest first, and partition by partition. {@link JobStatus#error} has the reason. */
  public List<JobStatus<T>> deadLetters() {
    return workers.deadLetters();
  }

  /** Up to {@code count} dead letters, after the one with this {@link JobStatus#entryId}. */
  public List<JobStatus<T>> deadLetters(int count, @Nullable String after) {
    return workers.deadLetters(count, after);
  }

  /** Returns the dead letters to the queue, and tells how many. It leaves those that fail again meanwhile. */
  public int redrive() {
    return workers.redrive();
  }

  /** Returns up to {@code count} dead letters to the queue, and tells how many. */
  public int redrive(int count) {
    return workers.redrive(count);
  }

  /** Lets a dead or delayed job run now. False: there is no such job with this id. */
  public boolean retry(String id) {
    return workers.retry(id);
  }

  public boolean retry(String id, String tenant) {
    return workers.retry(id, tenant);
  }

  /** Retries a listed job, which needs no id, in the group that has listed it. */
  public boolean retry(JobStatus<?> job) {
    return group(job.group()).retry(job);
  }

  /** Retries a job that {@link #addOne} or {@link #addMany} has returned. */
  public boolean retry(AddedJob job) {
    return workers.retry(Cluster.await(workers.select(KnownJob.of(job))));
  }

  /** Deletes a job, frees its id, and cancels its handler. False: it is unknown. */
  public boolean remove(String id) {
    return workers.remove(id);
  }

  public boolean remove(String id, String tenant) {
    return workers.remove(id, tenant);
  }

  /** Removes a listed job, which needs no id, from the group that has listed it. */
  public boolean remove(JobStatus<?> job) {
    return group(job.group()).remove(job);
  }

  /** Removes a job that {@link #addOne} or {@link #addMany} has returned. */
  public boolean remove(AddedJob job) {
    return workers.remove(Cluster.await(workers.select(KnownJob.of(job))), false);
  }

  /** Sends a signal without a value, which the handler gets as {@code true}. */
  public SignalOutcome signal(String id, String name) {
    return signal(id, name, null);
  }

  /**
   * Gives a job the value that it waits for, or will wait for, with {@link Job#waitFor}. It is safe to repeat. Null
   * stands for no value.
   *
   * @throws io.slotcast.ReplyException with the reason NO_SUCH_JOB if the job is unknown or done
   */
  public SignalOutcome signal(String id, String name, @Nullable Object value) {
    return signal(id, "", name, value);
  }

  public SignalOutcome signal(String id, String tenant, String name, @Nullable Object value) {
    return send(JobGroup.byId(id, jobs.requireTenant(tenant)), name, value);
  }

  public SignalOutcome signal(AddedJob job, String name) {
    return signal(job, name, null);
  }

  /** Signals a job that {@link #addOne} or {@link #addMany} has returned. */
  public SignalOutcome signal(AddedJob job, String name, @Nullable Object value) {
    return send(Cluster.await(workers.select(KnownJob.of(job))), name, value);
  }

  /** Signals a listed job, which needs no id. */
  public SignalOutcome signal(JobStatus<?> job, String name, @Nullable Object value) {
    return send(workers.select(job), name, value);
  }

  private SignalOutcome send(JobSelector job, String name, @Nullable Object value) {
    var request = JobServiceSignalRequest.newBuilder().setQueue(name()).setJob(job);
    request.setName(Values.nameOrEmpty("the name of the signal", name));
    request.setValue(jobs.json.writeSignal(value, Integer.MAX_VALUE));
    if (request.getValue().size() > Values.MESSAGE_BYTES_MAX) {
      throw new IllegalArgumentException("the signal has " + request.getValue().size() + " bytes, and may have 1 MiB");
    }
    jobs.requireVersion(Jobs.JOURNAL_VERSION, "a signal");
    String outcome = call(JobServiceGrpc.getSignalMethod(), request.build(), Safety.REPEATABLE).getOutcome();
    return SignalOutcome.valueOf(outcome.toUpperCase(Locale.ROOT));
  }

  /** Lets the dead or the delayed jobs that fit the filter run now, and tells how many. */
  public long retryAll(JobState state, JobFilter filter) {
    return workers.retryAll(state, filter);
  }

  /** Deletes the jobs with this state that fit the filter, frees their ids, and tells how many. */
  public long removeAll(JobState state, JobFilter filter) {
    return workers.removeAll(state, filter);
  }

  /** Ends a recurring job. False: none has this name. */
  public boolean removeSchedule(String name) {
    var schedule = JobSelector.newBuilder().setSchedule(Values.name("the name of the schedule", name));
    return workers.remove(schedule.build(), false);
  }

  /**
   * Takes what {@code add} has returned, and deletes that job unless it has arrived. Its id stays taken. To stop a job
   * that waits or runs, call {@link #remove(String)}.
   */
  public boolean cancel(String entryId) {
    boolean isDeleted = workers.remove(JobSelector.newBuilder().setEntry(entryId).build(), true);
    if (!isDeleted) {
      jobs.hint(name(), "A call of cancel on {} has deleted nothing, because the job has arrived or is gone. "
          + "To stop a job that waits or runs, call remove");
    }
    return isDeleted;
  }

  /** Stores settings, which workers change only by explicit options. It creates the queue. */
  public void configure(QueueSettings settings) {
    if (settings.wire().hasMaxRunning() || settings.wire().hasTenants()) {
      jobs.requireVersion(Jobs.TENANTS_VERSION, "setting maxRunning or tenants");
    }
    var request = JobServiceConfigureRequest.newBuilder().setQueue(name()).setSettings(settings.wire());
    if (queue.hasPartitions()) request.setPartitions(queue.getPartitions());
    Cluster.await(ask(JobServiceGrpc.getConfigureMethod(), request.build(), Safety.REPEATABLE, 0));
    isDeclared = true;
  }

  /** Gives one tenant limits in place of those of {@link QueueSettings.Builder#tenants}. It creates the queue. */
  public void configureTenant(String tenant, TenantSettings settings) {
    var request = JobServiceConfigureTenantRequest.newBuilder().setQueue(name()).setSettings(settings.wire);
    request.setTenant(Values.nameOrEmpty("the tenant", tenant));
    if (queue.hasPartitions()) request.setPartitions(queue.getPartitions());
    jobs.requireVersion(Jobs.TENANTS_VERSION, "configureTenant");
    Cluster.await(ask(JobServiceGrpc.getConfigureTenantMethod(), request.build(), Safety.REPEATABLE, 0));
    isDeclared = true;
  }

  public QueueDescription describe() {
    return QueueDescription.of(description());
  }

  /** How many dead jobs each group other than {@code workers} has. */
  public Map<String, Long> deadOfGroups() {
    jobs.requireVersion(15, "counting the dead jobs of further groups");
    return description().getDeadOfGroupsMap();
  }

  JobServiceDescribeResponse description() {
    var request = JobServiceDescribeRequest.newBuilder().setQueue(name()).build();
    return call(JobServiceGrpc.getDescribeMethod(), request, Safety.REPEATABLE);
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

  private static boolean isVoid(Class<?> type) {
    return type == Void.class || type == void.class;
  }

  private JobOuterClass.NewJob encode(T data, AddOptions options) {
    options.requireVersions(jobs);
    return Values.bounded(options.job.toBuilder().setData(jobs.json.writeData(data, dataType)).build());
  }

  JobStatus<T> statusOf(JobOuterClass.Job job) {
    return new JobStatus<>(job, jobs.json, dataType);
  }

  /** Makes sure, once, that the queue has the partitions of its options. */
  CompletableFuture<?> declare() {
    if (isDeclared || !queue.hasPartitions()) return CompletableFuture.completedFuture(null);
    var request = JobServiceLocateRequest.newBuilder().setQueue(name()).setPartitions(queue.getPartitions()).build();
    return ask(JobServiceGrpc.getLocateMethod(), request, Safety.REPEATABLE, 0).thenRun(() -> isDeclared = true);
  }

  <Q, A> A call(MethodDescriptor<Q, A> method, Q request, Safety safety) {
    Cluster.await(declare());
    return Cluster.await(ask(method, request, safety, 0));
  }

  <Q, A> CompletableFuture<A> ask(MethodDescriptor<Q, A> method, Q request, Safety safety, long blockNanos) {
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

    CompletableFuture<@Nullable R> after(CompletableFuture<JobSelector> job) {
      passError(job.thenAccept(this::next));
      return result;
    }

    private void next(JobSelector by) {
      if (result.isDone()) return;
      long nanos = Math.max(0, Math.min(endsAt - System.nanoTime(), WAIT_SLICE_NANOS));
      var request = JobServiceWaitRequest.newBuilder().setQueue(name()).setId(idOf(by));
      if (by.hasTenant()) request.setTenant(by.getTenant());
      request.setTimeout(Values.wire(Duration.ofNanos(nanos)));
      passError(ask(JobServiceGrpc.getWaitMethod(), request.build(), Safety.REPEATABLE, nanos)
          .thenAccept(response -> take(by, response)));
    }

    private static String idOf(JobSelector by) {
      return by.hasId() ? by.getId() : by.getEntry();
    }

    private void take(JobSelector by, JobServiceWaitResponse response) {
      String id = idOf(by);
      if (!response.hasJob()) {
        throw new JobException(JobException.Why.UNKNOWN, id, "is unknown: it was removed, forgotten or never added");
      }
      JobStatus<T> job = statusOf(response.getJob());
      ByteString json = response.getJob().getResult();
      if (job.state() == JobState.DEAD) {
        throw new JobException(JobException.Why.DEAD, id, "is dead: " + job.error(), job.failure().orElse(null));
      }
      if (job.state() != JobState.DONE) {
        if (endsAt - System.nanoTime() > 0) next(by);
        else throw new JobException(JobException.Why.TIMEOUT, id, "is not done in time, but " + job.state());
      } else if (job.error().isEmpty()) {
        R value = json.isEmpty() ? null : jobs.json.<R>read("the result", json, type);
        if (value == null && !isVoid(type.getRawClass())) {
          jobs.hint(name(), "A job of {} is done, but its result is null. A result is kept only for run or keepResult, "
              + "and a worker in Java must be started with serve, because work ignores what a handler returns");
        }
        result.complete(value);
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
