// Made from `NewJob` in job.proto by `npm run docs`. Do not edit.

package io.slotcast.jobs;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import slotcast.v1.JobOuterClass;

/** The base class of {@link AddOptions}, with the options that a job stores. Use {@code AddOptions} itself. */
public abstract class EntryOptions {
  static final int FURTHER_FIELDS_MAX = 64;
  static final long DURATION_MS_MAX = 3153600000000L;
  static final int PARTITIONS_MAX = 64;
  static final int TENANT_BYTES_MAX = 64;
  static final Set<String> OWN_FIELDS = Set.of(
      "data",
      "id",
      "order",
      "timeout-ms",
      "keep-result",
      "id-unique",
      "id-replace",
      "@tenant",
      "@from",
      "@first",
      "@parent",
      "@origin",
      "id-request");

  final JobOuterClass.NewJob job;

  EntryOptions(JobOuterClass.NewJob job) {
    this.job = job;
  }

  /** Returns the value that {@link Setters#id} has set. */
  public Optional<String> id() {
    return Values.text(job.getId());
  }

  /** Returns the value that {@link Setters#order} has set. */
  public Optional<String> order() {
    return Values.text(job.getOrder());
  }

  /** Returns the value that {@link Setters#timeout} has set. */
  public Optional<Duration> timeout() {
    return job.hasTimeout() ? Optional.of(Values.duration(job.getTimeout())) : Optional.empty();
  }

  /** Returns the value that {@link Setters#keepResult} has set. */
  public boolean keepsResult() {
    return job.getKeepResult();
  }

  /** Returns the value that {@link Setters#unique} has set. */
  public Optional<String> unique() {
    return Values.text(job.getUnique());
  }

  /** Returns the value that {@link Setters#replace} has set. */
  public boolean replace() {
    return job.getReplace();
  }

  /** Returns the value that {@link Setters#tenant} has set. */
  public Optional<String> tenant() {
    return Values.text(job.getTenant());
  }

  /** Whether a node may refuse one of these options. */
  static boolean mayHaveInvalidOption(JobOuterClass.NewJob job) {
    if (job.hasTimeout() && !Values.isUsual(job.getTimeout(), 1)) return true;
    if (job.getKeepResult() && !(!job.getId().isEmpty())) return true;
    if (!job.getUnique().isEmpty() && !(!job.getId().isEmpty())) return true;
    if (job.getReplace() && !(!job.getId().isEmpty())) return true;
    return false;
  }

  /** Checks and returns those of these options for which the outbox has no column. */
  static Map<String, Object> outboxOptions(JobOuterClass.NewJob job) {
    var options = new LinkedHashMap<String, Object>();
    if (job.hasTimeout()) options.put("timeoutMs", Values.millis("the timeout", job.getTimeout(), 1));
    if (job.getKeepResult() && !(!job.getId().isEmpty())) {
      throw new IllegalArgumentException("the option keepResult needs the option id");
    }
    if (job.getKeepResult()) options.put("keepResult", job.getKeepResult());
    if (!job.getUnique().isEmpty() && !(!job.getId().isEmpty())) {
      throw new IllegalArgumentException("the option unique needs the option id");
    }
    if (!job.getUnique().isEmpty()) options.put("unique", job.getUnique());
    if (job.getReplace() && !(!job.getId().isEmpty())) {
      throw new IllegalArgumentException("the option replace needs the option id");
    }
    if (job.getReplace()) options.put("replace", job.getReplace());
    if (!job.getTenant().isEmpty()) options.put("tenant", job.getTenant());
    return options;
  }

  /** Throws if the cluster is so old that it would ignore one of the options. */
  void requireVersions(Jobs jobs) {
    if (!job.getUnique().isEmpty()) jobs.requireVersion(16, "the option unique");
    if (job.getReplace()) jobs.requireVersion(16, "the option replace");
    if (!job.getTenant().isEmpty()) jobs.requireVersion(16, "the option tenant");
  }

  /** The base class of {@link AddOptions.Builder}, with the methods that set the options that a job stores. */
  public abstract static class Setters {
    final JobOuterClass.NewJob.Builder job = JobOuterClass.NewJob.newBuilder();

    Setters() {}

    /**
     * A job with an {@code id} that the queue remembers is not added again. Only such jobs have progress and results.
     */
    public AddOptions.Builder id(String id) {
      job.setId(Values.name("the id", id));
      return (AddOptions.Builder) this;
    }

    /**
     * The ordering key. Jobs with the same key run one at a time, in the order of their arrival.
     */
    public AddOptions.Builder order(String order) {
      job.setOrder(Values.name("the order", order));
      return (AddOptions.Builder) this;
    }

    /**
     * Limits the time of each attempt. If this is not set, the time limit of the job's group or queue applies.
     */
    public AddOptions.Builder timeout(Duration timeout) {
      job.setTimeout(Values.wire(timeout));
      return (AddOptions.Builder) this;
    }

    /**
     * Stores the handler's result, so that you can get it or wait for it later.
     */
    public AddOptions.Builder keepResult(boolean keepResult) {
      job.setKeepResult(keepResult);
      return (AddOptions.Builder) this;
    }

    /**
     * With the value {@code unfinished}, the {@code id} is taken only while its job is delayed, waiting or running.
     */
    public AddOptions.Builder unique(String unique) {
      job.setUnique(Values.name("the unique", unique));
      return (AddOptions.Builder) this;
    }

    /**
     * Replaces the delayed job with this {@code id}, or else adds a new one. The {@code id} is then the default
     * {@code order}.
     */
    public AddOptions.Builder replace(boolean replace) {
      job.setReplace(replace);
      return (AddOptions.Builder) this;
    }

    /**
     * Names the job's tenant, in at most 64 bytes. Tenants take turns, and each has its own ids and ordering keys.
     */
    public AddOptions.Builder tenant(String tenant) {
      job.setTenant(Values.name("the tenant", tenant));
      return (AddOptions.Builder) this;
    }
  }
}
