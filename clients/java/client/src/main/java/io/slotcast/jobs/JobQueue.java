// The calls on one queue.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.JavaType;
import com.google.protobuf.ByteString;
import io.grpc.MethodDescriptor;
import io.slotcast.UnavailableException;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Errors;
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
 * A named queue of jobs, which {@link io.slotcast.Slotcast#queue(String, Class)} returns. Any number of threads may
 * share it.
 *
 * <pre>{@code
 * var queue = client.queue("mail", Mail.class);
 * queue.add(new Mail("ann@example.com"));
 * Worker worker = queue.work(job -> System.out.println("sending to " + job.data().to()));
 * }</pre>
 *
 * <p>The data of a job is stored as JSON. It does not fit the type {@code T} if it has another JSON type, a number out
 * of range, a fraction for an integer, or null for a primitive. Only a {@code long} and the big numbers may come as
 * text. The client's mapper decides about unknown and missing properties, so check required ones in the constructor.
 *
 * <p>If a node fails during {@code retry}, {@code remove}, {@code retryAll}, {@code removeAll}, {@code cancel} or
 * {@code redrive}, the call may throw an {@link io.slotcast.InDoubtException}. All other calls continue after a
 * failover.
 *
 * <p>An id belongs to its job's tenant, so each method that takes an id can also take a tenant. The empty name stands
 * for the jobs without a tenant.
 *
 * @param <T> the type of the jobs' data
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

  /** Returns the name of the queue. */
  public String name() {
    return queue.getQueue();
  }

  /**
   * Adds a job without options exactly once, and returns its entry ID.
   *
   * <pre>{@code
   * queue.add(new Mail("ann@example.com"));
   * }</pre>
   */
  public String add(T data) {
    return add(data, AddOptions.NONE);
  }

  /**
   * Adds a job exactly once, and returns its entry ID.
   *
   * <pre>{@code
   * queue.add(new Mail("ann@example.com"), AddOptions.builder().id("reminder-ann").delay(Duration.ofHours(1)).build());
   * }</pre>
   *
   * <p>The entry ID of a delayed job or a schedule begins with {@code later:}, and a delayed job gets a new one when it
   * becomes due. The methods that take an id also take the entry ID that this call returns.
   *
   * @throws IllegalArgumentException if JSON cannot hold the data, as with NaN
   */
  public String add(T data, AddOptions options) {
    return addOne(data, options).entryId();
  }

  /** Adds a job without options, and returns an object that names it in other calls. */
  public AddedJob addOne(T data) {
    return addOne(data, AddOptions.NONE);
  }

  /** Adds a job as {@code add} does, and also tells whether it was a duplicate or has replaced another job. */
  public AddedJob addOne(T data, AddOptions options) {
    return jobs.adder.add(queue, data, () -> encode(data, options));
  }

  /**
   * Writes a job without options into the outbox, as {@link #addInTransaction(Connection, Object, AddOptions)} does.
   */
  public String addInTransaction(Connection connection, T data) throws SQLException {
    return addInTransaction(connection, data, AddOptions.NONE);
  }

  /**
   * Writes a job into the outbox in PostgreSQL, so that the job exists only if your transaction commits.
   *
   * <pre>{@code
   * connection.setAutoCommit(false);
   * queue.addInTransaction(connection, new Mail("ann@example.com"), AddOptions.builder().id("welcome-ann").build());
   * connection.commit();
   * }</pre>
   *
   * <p>The call never talks to the cluster, because the relay adds the job to the queue after the commit.
   *
   * @return the job's id, which is a random UUID unless the options have an id
   * @throws IllegalArgumentException if the job is invalid. The transaction stays usable
   * @throws IllegalStateException if the connection is in auto-commit mode
   */
  public String addInTransaction(Connection connection, T data, AddOptions options) throws SQLException {
    var job = options.job.toBuilder().setData(jobs.json.writeData(data, dataType));
    return Outbox.add(connection, this, data, job);
  }

  /** Writes a signal without a value into the outbox. The job's handler gets the value {@code true}. */
  public void signalInTransaction(Connection connection, String id, String name) throws SQLException {
    signalInTransaction(connection, id, name, true);
  }

  /**
   * Writes a {@linkplain #signal signal} into the outbox, so that the job gets it only if your transaction commits.
   *
   * <pre>{@code
   * connection.setAutoCommit(false);
   * queue.signalInTransaction(connection, "order-7", "approval", "Ann");
   * connection.commit();
   * }</pre>
   *
   * <p>The relay sends the signal after the commit, and after the earlier rows for the same job. The call never talks
   * to the cluster, and throws the same exceptions as {@code addInTransaction}.
   */
  public void signalInTransaction(Connection connection, String id, String name, @Nullable Object value)
      throws SQLException {
    signalInTransaction(connection, id, "", name, value);
  }

  /** Writes a signal for a tenant's job into the outbox. */
  public void signalInTransaction(Connection connection, String id, String tenant, String name, @Nullable Object value)
      throws SQLException {
    Outbox.signal(connection, this, id, tenant, name, value);
  }

  /**
   * Writes the {@linkplain #remove(String) removal} of a job into the outbox, so that the job is removed only if your
   * transaction commits.
   *
   * <pre>{@code
   * connection.setAutoCommit(false);
   * queue.removeInTransaction(connection, "reminder-ann");
   * connection.commit();
   * }</pre>
   */
  public void removeInTransaction(Connection connection, String id) throws SQLException {
    removeInTransaction(connection, id, "");
  }

  /** Writes the removal of a tenant's job into the outbox. */
  public void removeInTransaction(Connection connection, String id, String tenant) throws SQLException {
    Outbox.remove(connection, this, id, tenant);
  }

  /** Adds a job without options, as {@link #addAsync(Object, AddOptions)} does. */
  public CompletableFuture<String> addAsync(T data) {
    return addAsync(data, AddOptions.NONE);
  }

  /**
   * Adds a job without waiting until it is stored, and returns a future of its entry ID. Jobs with the same
   * {@code order} or {@code tenant} are stored in the order of these calls.
   *
   * <p>The call blocks, at most until its deadline, while the client has about 2,000 unanswered adds or 64 MiB of them.
   * It also blocks while the callbacks of earlier futures are far behind.
   */
  public CompletableFuture<String> addAsync(T data, AddOptions options) {
    return jobs.adder.addAsync(queue, data, () -> encode(data, options));
  }

  /**
   * Adds any number of jobs in batches, each exactly once, and returns a result for each job in the same order.
   *
   * <pre>{@code
   * var jobs = List.of(new NewJob<>(new Mail("ann@example.com")), new NewJob<>(new Mail("bob@example.com")));
   * List<AddedJob> added = queue.addMany(jobs);
   * }</pre>
   *
   * <p>The jobs are stored in their order. However, if a node refuses a job for a while, jobs with another ordering key
   * can overtake it. The client's deadline applies to each batch, and begins once a quota has recovered from the
   * previous batch.
   *
   * @throws AddManyException soon after the first failure, with the outcomes so far. If a job is invalid, all jobs
   *     before it are sent, and none after it
   */
  public List<AddedJob> addMany(Iterable<NewJob<T>> all) {
    return jobs.adder.addMany(queue, all, job -> encode(job.data(), job.options()));
  }

  /**
   * Adds a job, waits until it is done, and returns the result of its handler.
   *
   * <pre>{@code
   * var squares = client.queue("squares", Integer.class);
   * Integer square = squares.run(7, Integer.class, Duration.ofSeconds(30));
   * }</pre>
   *
   * <p>Only a worker that was started with {@link #serve} returns results. For a job that has no result, pass
   * {@code Void.class}.
   *
   * @throws JobException if the job is dead or removed, its result was dropped, or the timeout has passed. After the
   *     timeout, the job may still run
   */
  public <R> @Nullable R run(T data, Class<R> resultType, Duration timeout) {
    return run(data, resultType, timeout, AddOptions.NONE);
  }

  /**
   * Adds a job with options and waits for its result, as {@link #run(Object, Class, Duration)} does. If the options
   * have no id, the job gets a random one. If the type is then {@code Void}, no result is stored.
   */
  public <R> @Nullable R run(T data, Class<R> resultType, Duration timeout, AddOptions options) {
    return Cluster.await(startRun(data, resultType, timeout, options, false));
  }

  /** Adds a job as {@code run} does, and returns a future of its result. */
  public <R> CompletableFuture<@Nullable R> runAsync(T data, Class<R> resultType, Duration timeout) {
    return runAsync(data, resultType, timeout, AddOptions.NONE);
  }

  /** Adds a job with options as {@code run} does, and returns a future of its result. */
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
    wait.needsResult = !isVoid(resultType);
    Supplier<JobOuterClass.NewJob> encoded = () -> encode(data, new AddOptions(job.build()));
    CompletableFuture<?> entry = isAsync
        ? jobs.adder.addAsync(request.build(), data, encoded)
        : CompletableFuture.completedFuture(jobs.adder.add(request.build(), data, encoded));
    return wait.after(entry.thenApply(_ -> JobGroup.byId(job.getId(), job.getTenant())));
  }

  /**
   * Waits until the job with this id is done, and returns its result, or null if none was kept.
   *
   * <pre>{@code
   * queue.add(new Mail("ann@example.com"), AddOptions.builder().id("welcome-ann").keepResult(true).build());
   * String receipt = queue.await("welcome-ann", String.class, Duration.ofMinutes(1));
   * }</pre>
   *
   * @throws JobException if the job is dead or unknown, its result was dropped, or the timeout has passed
   */
  public <R> @Nullable R await(String id, Class<R> resultType, Duration timeout) {
    return await(id, "", resultType, timeout);
  }

  /** Waits for the result of a tenant's job, as {@link #await(String, Class, Duration)} does. */
  public <R> @Nullable R await(String id, String tenant, Class<R> resultType, Duration timeout) {
    return Cluster.await(startWait(id, tenant, resultType, timeout));
  }

  /** Waits for the result of a job that {@link #addOne} or {@link #addMany} has returned. */
  public <R> @Nullable R await(AddedJob job, Class<R> resultType, Duration timeout) {
    return Cluster.await(startWait(job, resultType, timeout));
  }

  /** Returns a future of a job's result, which completes as {@link #await(String, Class, Duration)} does. */
  public <R> CompletableFuture<@Nullable R> awaitAsync(String id, Class<R> resultType, Duration timeout) {
    return awaitAsync(id, "", resultType, timeout);
  }

  /** Returns a future of the result of a tenant's job. */
  public <R> CompletableFuture<@Nullable R> awaitAsync(
      String id, String tenant, Class<R> resultType, Duration timeout) {
    return cluster.handOver(startWait(id, tenant, resultType, timeout));
  }

  /** Returns a future of the result of a job that {@link #addOne} or {@link #addMany} has returned. */
  public <R> CompletableFuture<@Nullable R> awaitAsync(AddedJob job, Class<R> resultType, Duration timeout) {
    return cluster.handOver(startWait(job, resultType, timeout));
  }

  private <R> CompletableFuture<@Nullable R> startWait(
      String id, String tenant, Class<R> resultType, Duration timeout) {
    JobSelector job = JobGroup.byId(id, jobs.requireTenant(tenant));
    return new Wait<R>(resultType, Values.nanos("the timeout", timeout)).after(declare().thenApply(_ -> job));
  }

  private <R> CompletableFuture<@Nullable R> startWait(AddedJob job, Class<R> resultType, Duration timeout) {
    return new Wait<R>(resultType, Values.nanos("the timeout", timeout)).after(workers.select(KnownJob.of(job)));
  }

  /**
   * Starts a worker with the default options, which runs one job at a time.
   *
   * <pre>{@code
   * Worker worker = queue.work(job -> System.out.println("sending to " + job.data().to()));
   * }</pre>
   *
   * @see #work(JobHandler, WorkOptions)
   */
  public Worker work(JobHandler<T> handler) {
    return work(handler, WorkOptions.builder().build());
  }

  /**
   * Starts a worker in the background, which calls the handler for each job until you close it.
   *
   * <pre>{@code
   * var options = WorkOptions.builder().concurrency(5).maxDeliveries(10).build();
   * Worker worker = queue.work(job -> System.out.println("sending to " + job.data().to()), options);
   * }</pre>
   *
   * <p>If the handler returns, the job is done. If it throws, the job is retried until it has used up its attempts, and
   * is then dead. A job may run more than once, so write handlers that are safe to repeat. A job whose data does not
   * fit {@code T} is dead at once, without a call of the handler.
   *
   * <p>This worker ignores the value of a lambda. To return a result or a future, use {@link #serve}.
   */
  public Worker work(JobHandler<T> handler, WorkOptions options) {
    return jobs.work(List.of(this), handler, options);
  }

  /**
   * Starts a worker with the default options, for a handler that returns a result or a future.
   *
   * <pre>{@code
   * Worker worker = client.queue("squares", Integer.class).serve(job -> job.data() * job.data());
   * }</pre>
   *
   * @see #serve(JobFunction, WorkOptions)
   */
  public Worker serve(JobFunction<T> handler) {
    return serve(handler, WorkOptions.builder().build());
  }

  /**
   * Starts a worker as {@link #work(JobHandler, WorkOptions)} does, for a handler that returns a result or a future.
   * The result is stored if the job was added with {@code run}, with the option {@code keepResult}, or as a child.
   */
  public Worker serve(JobFunction<T> handler, WorkOptions options) {
    return jobs.serve(List.of(this), handler, options);
  }

  /**
   * Returns the jobs of this queue as one group sees them. The queue's own methods act on the group {@code workers}.
   */
  public JobGroup<T> group(String name) {
    return new JobGroup<>(this, Values.name("the name of the group", name));
  }

  /**
   * Returns what the cluster knows about the job with this id or entry ID. The result is empty if the job is unknown.
   *
   * <pre>{@code
   * queue.get("welcome-ann").ifPresent(status -> System.out.println(status.state()));
   * }</pre>
   */
  public Optional<JobStatus<T>> get(String id) {
    return workers.get(id);
  }

  /** Looks up a tenant's job as {@link #get(String)} does. */
  public Optional<JobStatus<T>> get(String id, String tenant) {
    return workers.get(id, tenant);
  }

  /** Looks up a job that {@link #addOne} or {@link #addMany} has returned. */
  public Optional<JobStatus<T>> get(AddedJob job) {
    return workers.get(Cluster.await(workers.select(KnownJob.of(job))));
  }

  /**
   * Returns the jobs in one state, which the stream fetches page by page. The list of done jobs has only jobs with an
   * id.
   */
  public Stream<JobStatus<T>> list(JobState state) {
    return workers.list(state);
  }

  /** Returns the jobs in one state that fit the filter, as {@link #list(JobState)} does. */
  public Stream<JobStatus<T>> list(JobState state, JobFilter filter) {
    return workers.list(state, filter);
  }

  /** Returns the dead or the done jobs, beginning with the one that ended last. */
  public Stream<JobStatus<T>> listNewestFirst(JobState state) {
    return workers.listNewestFirst(state);
  }

  /** Returns the dead or the done jobs that fit the filter, beginning with the one that ended last. */
  public Stream<JobStatus<T>> listNewestFirst(JobState state, JobFilter filter) {
    return workers.listNewestFirst(state, filter);
  }

  /** Returns the tenants that have jobs or settings in this queue, in the order of their names. */
  public Stream<TenantStatus> tenants() {
    return workers.tenants();
  }

  /** Returns the schedules of the queue, which {@code add} has made with the option {@code every}. */
  public List<JobStatus<T>> schedules() {
    return workers.pages(JobServiceListRequest.newBuilder().setSchedules(true)).toList();
  }

  /**
   * Returns the 100 oldest dead jobs. A queue with partitions is read one partition after the other.
   * {@link JobStatus#error} says why each job died.
   */
  public List<JobStatus<T>> deadLetters() {
    return workers.deadLetters();
  }

  /**
   * Returns up to {@code count} dead jobs. To read the next page, pass the {@link JobStatus#entryId} of the last job as
   * {@code after}. Pass null for the first page.
   */
  public List<JobStatus<T>> deadLetters(int count, @Nullable String after) {
    return workers.deadLetters(count, after);
  }

  /** Retries all jobs that are dead now, and returns their number. A job that dies again meanwhile stays dead. */
  public int redrive() {
    return workers.redrive();
  }

  /** Retries up to {@code count} dead jobs, beginning with the oldest, and returns their number. */
  public int redrive(int count) {
    return workers.redrive(count);
  }

  /**
   * Makes a dead or delayed job ready to run now, and returns whether there was such a job.
   *
   * <pre>{@code
   * boolean retried = queue.retry("welcome-ann");
   * }</pre>
   *
   * <p>A dead job joins the end of the queue, and gets all its attempts again.
   */
  public boolean retry(String id) {
    return workers.retry(id);
  }

  /** Retries a tenant's job as {@link #retry(String)} does. */
  public boolean retry(String id, String tenant) {
    return workers.retry(id, tenant);
  }

  /** Retries a job that {@code list} has returned, in the group that has listed it. The job needs no id. */
  public boolean retry(JobStatus<?> job) {
    return group(job.group()).retry(job);
  }

  /** Retries a job that {@link #addOne} or {@link #addMany} has returned. */
  public boolean retry(AddedJob job) {
    return workers.retry(Cluster.await(workers.select(KnownJob.of(job))));
  }

  /**
   * Deletes a job in any state, frees its id, and returns whether there was such a job.
   *
   * <pre>{@code
   * boolean removed = queue.remove("reminder-ann");
   * }</pre>
   *
   * <p>If the job is running, its handler is {@linkplain Job#isCancelled asked to stop}.
   */
  public boolean remove(String id) {
    return workers.remove(id);
  }

  /** Removes a tenant's job as {@link #remove(String)} does. */
  public boolean remove(String id, String tenant) {
    return workers.remove(id, tenant);
  }

  /** Removes a job that {@code list} has returned, from the group that has listed it. The job needs no id. */
  public boolean remove(JobStatus<?> job) {
    return group(job.group()).remove(job);
  }

  /** Removes a job that {@link #addOne} or {@link #addMany} has returned. */
  public boolean remove(AddedJob job) {
    return workers.remove(Cluster.await(workers.select(KnownJob.of(job))), false);
  }

  /** Sends a signal without a value to a job. The job's handler gets the value {@code true}. */
  public SignalOutcome signal(String id, String name) {
    return signal(id, name, true);
  }

  /**
   * Sends a signal to a job, whose handler gets the value from {@link Job#waitFor} with the same name.
   *
   * <pre>{@code
   * SignalOutcome outcome = queue.signal("order-7", "approval", "Ann");
   * }</pre>
   *
   * <p>A signal that comes before its wait is kept, and the call is safe to repeat. If the value is null, the handler
   * gets null.
   *
   * @throws io.slotcast.ReplyException with the reason {@code NO_SUCH_JOB} if the job is unknown or done
   */
  public SignalOutcome signal(String id, String name, @Nullable Object value) {
    return signal(id, "", name, value);
  }

  /** Sends a signal to a tenant's job, as {@link #signal(String, String, Object)} does. */
  public SignalOutcome signal(String id, String tenant, String name, @Nullable Object value) {
    return send(JobGroup.byId(id, jobs.requireTenant(tenant)), name, value);
  }

  /** Sends a signal without a value to a job that {@link #addOne} or {@link #addMany} has returned. */
  public SignalOutcome signal(AddedJob job, String name) {
    return signal(job, name, true);
  }

  /** Sends a signal to a job that {@link #addOne} or {@link #addMany} has returned. */
  public SignalOutcome signal(AddedJob job, String name, @Nullable Object value) {
    return send(Cluster.await(workers.select(KnownJob.of(job))), name, value);
  }

  /** Sends a signal to a job that {@code list} has returned. The job needs no id. */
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

  /** Makes all dead or all delayed jobs that fit the filter ready to run now, and returns their number. */
  public long retryAll(JobState state, JobFilter filter) {
    return workers.retryAll(state, filter);
  }

  /** Deletes all jobs in one state that fit the filter, frees their ids, and returns their number. */
  public long removeAll(JobState state, JobFilter filter) {
    return workers.removeAll(state, filter);
  }

  /** Removes the schedule with this name, and returns whether there was one. Jobs that it has added stay. */
  public boolean removeSchedule(String name) {
    var schedule = JobSelector.newBuilder().setSchedule(Values.name("the name of the schedule", name));
    return workers.remove(schedule.build(), false);
  }

  /**
   * Deletes a delayed job that is not due yet, and returns whether there was one. The job's id stays taken. To stop a
   * job that is waiting or running, use {@link #remove(String)}.
   *
   * @param entryId the entry ID that {@code add} has returned
   */
  public boolean cancel(String entryId) {
    boolean isDeleted = workers.remove(JobSelector.newBuilder().setEntry(entryId).build(), true);
    if (!isDeleted) {
      jobs.hint(name(), "A call of cancel on {} has deleted nothing, because the job has arrived or is gone. "
          + "To stop a job that waits or runs, call remove");
    }
    return isDeleted;
  }

  /**
   * Stores settings of the queue in the cluster, and creates the queue if it is missing.
   *
   * <pre>{@code
   * queue.configure(QueueSettings.builder().maxDeliveries(10).rate(100, Duration.ofMinutes(1)).build());
   * }</pre>
   *
   * <p>Settings that you leave out stay as they are. A worker changes a configured setting only if its options have
   * another value for it.
   */
  public void configure(QueueSettings settings) {
    if (settings.wire().hasMaxRunning() || settings.wire().hasTenants()) {
      jobs.requireVersion(Jobs.TENANTS_VERSION, "setting maxRunning or tenants");
    }
    var request = JobServiceConfigureRequest.newBuilder().setQueue(name()).setSettings(settings.wire());
    if (queue.hasPartitions()) request.setPartitions(queue.getPartitions());
    Cluster.await(ask(JobServiceGrpc.getConfigureMethod(), request.build(), Safety.REPEATABLE, 0));
    isDeclared = true;
  }

  /**
   * Gives one tenant its own limits, in place of those of {@link QueueSettings.Builder#tenants}. The empty name stands
   * for the jobs without a tenant. The call creates the queue if it is missing.
   */
  public void configureTenant(String tenant, TenantSettings settings) {
    var request = JobServiceConfigureTenantRequest.newBuilder().setQueue(name()).setSettings(settings.wire);
    request.setTenant(Values.nameOrEmpty("the tenant", tenant));
    if (queue.hasPartitions()) request.setPartitions(queue.getPartitions());
    jobs.requireVersion(Jobs.TENANTS_VERSION, "configureTenant");
    Cluster.await(ask(JobServiceGrpc.getConfigureTenantMethod(), request.build(), Safety.REPEATABLE, 0));
    isDeclared = true;
  }

  /** Returns the queue's settings, its numbers of jobs in each state, and the space that its ids take. */
  public QueueDescription describe() {
    return QueueDescription.of(description());
  }

  /** Returns the number of dead jobs in each additional group. */
  public Map<String, Long> deadOfGroups() {
    jobs.requireVersion(15, "counting the dead jobs of additional groups");
    return description().getDeadOfGroupsMap();
  }

  JobServiceDescribeResponse description() {
    var request = JobServiceDescribeRequest.newBuilder().setQueue(name()).build();
    return call(JobServiceGrpc.getDescribeMethod(), request, Safety.REPEATABLE);
  }

  /**
   * Moves a group to a point in time, so that its workers get all kept jobs that have arrived since then. A missing
   * group is created. To keep finished jobs for such a replay, set {@link QueueSettings.Builder#retention}.
   */
  public void seek(String group, Instant since) {
    var request = JobServiceSeekRequest.newBuilder().setQueue(name()).setTime(Values.wire(since));
    request.setGroup(Values.name("the name of the group", group));
    call(JobServiceGrpc.getSeekMethod(), request.build(), Safety.REPEATABLE);
  }

  /**
   * Deletes the queue with all its jobs and ids, and returns whether it existed. Stop its workers first, because a
   * running worker creates the queue again. If the call fails, repeat it.
   */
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

  /** Deletes an additional group, and returns whether it existed. The group {@code workers} cannot be deleted. */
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
    private boolean needsResult;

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
      long nanos = Math.clamp(endsAt - System.nanoTime(), 0, WAIT_SLICE_NANOS);
      var request = JobServiceWaitRequest.newBuilder().setQueue(name()).setId(idOf(by));
      if (by.hasTenant()) request.setTenant(by.getTenant());
      request.setTimeout(Values.wire(Duration.ofNanos(nanos)));
      passError(ask(JobServiceGrpc.getWaitMethod(), request.build(), Safety.REPEATABLE, nanos)
          .handle((response, failure) -> {
            if (failure == null) take(by, response);
            else if (Errors.of(failure) instanceof UnavailableException && endsAt - System.nanoTime() > 0) next(by);
            else throw Errors.of(failure);
            return null;
          }));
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
      } else if (needsResult && response.getJob().getDiscardsResult()) {
        throw new JobException(JobException.Why.DROPPED, id, "is done, but was added earlier without keepResult");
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
      step.whenComplete((_, error) -> {
        if (error != null) result.completeExceptionally(error);
      });
    }
  }
}
