// A choice among the jobs of a state.

package io.slotcast.jobs;

import slotcast.v1.JobOuterClass;

/** Chooses the jobs that fit all of its parts. One without parts fits all jobs. It needs cluster version 16. */
public final class JobFilter {
  final JobOuterClass.JobFilter wire;

  private JobFilter(JobOuterClass.JobFilter wire) {
    this.wire = wire;
  }

  /** Begins with no parts. */
  public static Builder builder() {
    return new Builder();
  }

  /** Collects the parts. */
  public static final class Builder {
    private final JobOuterClass.JobFilter.Builder filter = JobOuterClass.JobFilter.newBuilder();

    private Builder() {}

    /** The job's tenant. The empty name stands for the jobs without one. */
    public Builder tenant(String name) {
      filter.setTenant(Values.nameOrEmpty("the tenant", name));
      return this;
    }

    /** The id that the job was added with begins with this, which must not be empty. */
    public Builder idPrefix(String prefix) {
      filter.setIdPrefix(Values.name("the prefix of the id", prefix));
      return this;
    }

    /** The reason of the job's last failure contains this, which must not be empty. */
    public Builder errorContains(String text) {
      filter.setErrorContains(Values.name("the text of the error", text));
      return this;
    }

    /** The builder can be used again. */
    public JobFilter build() {
      return new JobFilter(filter.build());
    }
  }
}
