// The calls on the jobs of one group.

package io.slotcast.jobs;

import io.slotcast.UnavailableException;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Command;
import io.slotcast.internal.Log;
import io.slotcast.internal.Safety;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobOuterClass;
import slotcast.v1.JobOuterClass.JobSelector;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.JobServiceOuterClass.JobServiceGetRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceGetResponse;
import slotcast.v1.JobServiceOuterClass.JobServiceListRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceListResponse;
import slotcast.v1.JobServiceOuterClass.JobServiceListTenantsRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceListTenantsResponse;
import slotcast.v1.JobServiceOuterClass.JobServiceRedriveRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceRemoveMatchingRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceRemoveMatchingResponse;
import slotcast.v1.JobServiceOuterClass.JobServiceRemoveRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceRetryMatchingRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceRetryMatchingResponse;
import slotcast.v1.JobServiceOuterClass.JobServiceRetryRequest;

/**
 * The jobs of a queue as one group of workers sees them, which {@link JobQueue#group} returns. Each method does for
 * this group what the method of {@link JobQueue} with the same name does for the group {@code workers}.
 *
 * <p>An additional group has no done jobs, and these calls on it need cluster version 15.
 *
 * @param <T> the type of the jobs' data
 */
public final class JobGroup<T> {
  private static final Log LOG = new Log(JobQueue.class);
  static final String WORKERS = "workers";
  private static final int PARKED_FILTER_VERSION = 17;
  private static final int PAGE_DEFAULT = 100;
  private static final int PAGE_MAX = 1000;
  /** A call that returns an incomplete page of tenants has counted for 5 seconds. */
  private static final int COUNTING_CALLS_MAX = 60;

  private final JobQueue<T> queue;
  private final String name;

  JobGroup(JobQueue<T> queue, String name) {
    this.queue = queue;
    this.name = name;
  }

  /** Returns the name of the group. */
  public String name() {
    return name;
  }

  /** Returns what this group knows about the job with this id or entry ID, unless the job is unknown. */
  public Optional<JobStatus<T>> get(String id) {
    return get(id, "");
  }

  /** Returns what this group knows about a tenant's job, unless the job is unknown. */
  public Optional<JobStatus<T>> get(String id, String tenant) {
    return get(byId(id, queue.jobs.requireTenant(tenant)));
  }

  Optional<JobStatus<T>> get(JobSelector job) {
    checkVersion();
    var response = Cluster.await(lookUp(job));
    return response.hasJob() ? Optional.of(queue.statusOf(response.getJob())) : Optional.empty();
  }

  /** Returns the group's jobs in one state, which the stream fetches page by page. */
  public Stream<JobStatus<T>> list(JobState state) {
    return pages(listing(state));
  }

  /** Returns the group's jobs in one state that fit the filter. */
  public Stream<JobStatus<T>> list(JobState state, JobFilter filter) {
    return pages(listing(state).setFilter(checked(filter)));
  }

  /** Returns the group's dead or done jobs that fit the filter, beginning with the one that ended last. */
  public Stream<JobStatus<T>> listNewestFirst(JobState state, JobFilter filter) {
    return pages(listing(state).setFilter(checked(filter)).setNewestFirst(true));
  }

  /** Returns the group's dead or done jobs, beginning with the one that ended last. */
  public Stream<JobStatus<T>> listNewestFirst(JobState state) {
    queue.jobs.requireVersion(15, "listing the newest jobs first");
    return pages(listing(state).setNewestFirst(true));
  }

  /** Returns the tenants that have jobs or settings, with their numbers of jobs in this group. */
  public Stream<TenantStatus> tenants() {
    queue.jobs.requireVersion(Jobs.TENANTS_VERSION, "listing tenants");
    var request = JobServiceListTenantsRequest.newBuilder().setQueue(queue.name()).setGroup(name);
    return paged("", JobServiceListTenantsResponse::getNextPageToken, token -> counted(request.setPageToken(token)))
        .flatMap(page -> page.getTenantsList().stream())
        .map(TenantStatus::of);
  }

  /** A shard may still be counting, and each call takes it further. */
  private JobServiceListTenantsResponse counted(JobServiceListTenantsRequest.Builder request) {
    for (int calls = 0; calls < COUNTING_CALLS_MAX; calls++) {
      var page = queue.call(JobServiceGrpc.getListTenantsMethod(), request.build(), Safety.REPEATABLE);
      if (!page.getIncomplete()) return page;
    }
    throw new UnavailableException("the cluster is still counting the jobs of the tenants; ask again", null);
  }

  /** Makes the group's dead or delayed jobs that fit the filter ready to run now, and returns their number. */
  public long retryAll(JobState state, JobFilter filter) {
    var request = JobServiceRetryMatchingRequest.newBuilder().setQueue(queue.name()).setGroup(name);
    request.setStateValue(state.ordinal() + 1).setFilter(checked(filter));
    var pages = paged("", JobServiceRetryMatchingResponse::getNextPageToken, token ->
        queue.call(JobServiceGrpc.getRetryMatchingMethod(), request.setPageToken(token).build(), Safety.ONCE)).toList();
    warnOfSuperseded(pages.stream().mapToLong(JobServiceRetryMatchingResponse::getSuperseded).sum());
    return pages.stream().mapToLong(JobServiceRetryMatchingResponse::getCount).sum();
  }

  private void warnOfSuperseded(long count) {
    if (count == 0) return;
    LOG.warn("{} dead jobs of {} stay dead, because a newer job has taken their id", count, queue.name());
  }

  /** Deletes the group's jobs in one state that fit the filter, and returns their number. */
  public long removeAll(JobState state, JobFilter filter) {
    var request = JobServiceRemoveMatchingRequest.newBuilder().setQueue(queue.name()).setGroup(name);
    request.setStateValue(state.ordinal() + 1).setFilter(checked(filter));
    return paged("", JobServiceRemoveMatchingResponse::getNextPageToken, token ->
            queue.call(JobServiceGrpc.getRemoveMatchingMethod(), request.setPageToken(token).build(), Safety.ONCE))
        .mapToLong(JobServiceRemoveMatchingResponse::getCount).sum();
  }

  /** Returns the group's 100 oldest dead jobs. */
  public List<JobStatus<T>> deadLetters() {
    return deadLetters(PAGE_DEFAULT, null);
  }

  /** Returns up to {@code count} of the group's dead jobs, beginning after the one with the entry ID {@code after}. */
  public List<JobStatus<T>> deadLetters(int count, @Nullable String after) {
    if (after != null && !after.startsWith("dead:")) {
      throw new IllegalArgumentException(after + " is not the entry ID of a dead job");
    }
    var request = listing(JobState.DEAD).setPageSize(Math.min(Values.atLeast(1, "the count", count), PAGE_MAX));
    return pages(request.setPageToken(after == null ? "" : after)).limit(count).toList();
  }

  /** Retries all jobs that are now dead in this group, and returns their number. */
  public int redrive() {
    return redrive(Integer.MAX_VALUE);
  }

  /** Retries up to {@code count} of the group's dead jobs, beginning with the oldest, and returns their number. */
  public int redrive(int count) {
    Values.atLeast(0, "the count", count);
    checkVersion();
    if (!queue.jobs.hasVersion(15)) return redriveWithoutPages(count);
    var request = JobServiceRedriveRequest.newBuilder().setQueue(queue.name()).setGroup(name);
    int done = 0;
    long superseded = 0;
    for (String token = ""; done < count; ) {
      request.setPageToken(token).setCount(Math.min(count - done, PAGE_MAX));
      // A repeated page would begin its next partition anew, and so take jobs that have died again.
      var page = queue.call(JobServiceGrpc.getRedriveMethod(), request.build(), Safety.ONCE);
      done += page.getCount();
      superseded += page.getSuperseded();
      token = page.getNextPageToken();
      if (token.isEmpty()) break;
    }
    warnOfSuperseded(superseded);
    return done;
  }

  /** A node of 0.4 has no pages, and begins each call at the first partition. So the partitions get commands. */
  private int redriveWithoutPages(int count) {
    var description = queue.description();
    if (description.getPartitionsCount() == 0) return redrive(queue.name(), description.getCounts().getDead(), count);
    int done = 0;
    for (var partition : description.getPartitionsList()) {
      if (done < count && !partition.getError().isEmpty()) {
        throw new UnavailableException("retrying stopped after " + done + " jobs: " + partition.getError(), null);
      }
      done += redrive(partition.getKey(), partition.getCounts().getDead(), count - done);
    }
    return done;
  }

  /** Takes only as many jobs as were dead in the stream, so that it leaves those that die again. */
  private int redrive(String key, long dead, int count) {
    int wanted = (int) Math.min(count, dead);
    int done = 0;
    // A command also moves none if its part of a shared stream has only the dead letters of other groups.
    for (long searches = dead / PAGE_MAX + 1; done < wanted && searches > 0; ) {
      var command = Command.of("XGROUP", "REDRIVE", key, name, "COUNT", Math.min(wanted - done, PAGE_MAX));
      int moved = (int) Cluster.await(queue.jobs.commands.run(command)).getInteger();
      done += moved;
      if (moved == 0) searches--;
    }
    return done;
  }

  /** Makes a dead or delayed job ready to run now in this group, and returns whether there was such a job. */
  public boolean retry(String id) {
    return retry(id, "");
  }

  /** Retries a tenant's job as {@link #retry(String)} does. */
  public boolean retry(String id, String tenant) {
    return retry(byId(id, queue.jobs.requireTenant(tenant)));
  }

  /** Retries a job that this group has listed. The job needs no id. */
  public boolean retry(JobStatus<?> job) {
    return retry(select(job));
  }

  boolean retry(JobSelector job) {
    checkVersion();
    var request = JobServiceRetryRequest.newBuilder().setQueue(queue.name()).setJob(job).setGroup(name).build();
    return queue.call(JobServiceGrpc.getRetryMethod(), request, Safety.ONCE).getRetried();
  }

  /**
   * Deletes a job, and returns whether there was such a job. In an additional group, the call deletes only a job that
   * is dead in that group.
   */
  public boolean remove(String id) {
    return remove(id, "");
  }

  /** Removes a tenant's job as {@link #remove(String)} does. */
  public boolean remove(String id, String tenant) {
    return remove(byId(id, queue.jobs.requireTenant(tenant)), false);
  }

  /** Removes a job that this group has listed. The job needs no id. */
  public boolean remove(JobStatus<?> job) {
    return remove(select(job), false);
  }

  boolean remove(JobSelector job, boolean beforeArrival) {
    checkVersion();
    var request = JobServiceRemoveRequest.newBuilder().setQueue(queue.name()).setJob(job).setGroup(name);
    request.setBeforeArrival(beforeArrival);
    return queue.call(JobServiceGrpc.getRemoveMethod(), request.build(), Safety.ONCE).getRemoved();
  }

  CompletableFuture<JobSelector> select(KnownJob job) {
    return queue.declare().thenCompose(_ -> job.selector(this::lookUp));
  }

  /** The entries of dead jobs differ from group to group, so another group's entry could name another job. */
  JobSelector select(JobStatus<?> job) {
    if (!job.group().equals(name)) {
      throw new IllegalArgumentException("the job was listed by the group " + job.group() + ", and not by " + name);
    }
    return Cluster.await(select(KnownJob.of(job)));
  }

  Stream<JobStatus<T>> pages(JobServiceListRequest.Builder request) {
    checkVersion();
    request.setQueue(queue.name()).setGroup(name);
    return paged(request.getPageToken(), JobServiceListResponse::getNextPageToken, token ->
            queue.call(JobServiceGrpc.getListMethod(), request.setPageToken(token).build(), Safety.REPEATABLE))
        .flatMap(page -> page.getJobsList().stream())
        .map(queue::statusOf);
  }

  /** Fetches the first page now, and the others on demand. */
  private static <P> Stream<P> paged(String firstToken, Function<P, String> nextToken, Function<String, P> fetch) {
    return Stream.iterate(fetch.apply(firstToken), Objects::nonNull,
        page -> Values.text(nextToken.apply(page)).map(fetch).orElse(null));
  }

  private JobOuterClass.JobFilter checked(JobFilter filter) {
    queue.jobs.requireVersion(Jobs.TENANTS_VERSION, "a filter");
    // Older nodes ignore this condition, so a removal would take the jobs that it excludes.
    if (filter.wire.hasParked()) queue.jobs.requireVersion(PARKED_FILTER_VERSION, "the filter parked");
    return filter.wire;
  }

  private CompletableFuture<JobServiceGetResponse> lookUp(JobSelector job) {
    var request = JobServiceGetRequest.newBuilder().setQueue(queue.name()).setJob(job).setGroup(name).build();
    return queue.declare().thenCompose(_ -> queue.ask(JobServiceGrpc.getGetMethod(), request, Safety.REPEATABLE, 0));
  }

  /** A node of 0.4 ignores the group of a request, and would act on {@code workers}. */
  private void checkVersion() {
    if (!name.equals(WORKERS)) queue.jobs.requireVersion(15, "a call on the jobs of the group " + name);
  }

  static JobSelector byId(String id, String tenant) {
    var job = JobSelector.newBuilder().setId(Values.name("the id", id));
    return (tenant.isEmpty() ? job : job.setTenant(tenant)).build();
  }

  private static JobServiceListRequest.Builder listing(JobState state) {
    return JobServiceListRequest.newBuilder().setStateValue(state.ordinal() + 1);
  }
}
