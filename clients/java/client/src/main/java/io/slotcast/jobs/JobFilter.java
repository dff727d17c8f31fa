// A choice among the jobs of a state.

package io.slotcast.jobs;

import slotcast.v1.JobOuterClass;

/**
 * A filter for the methods {@code list}, {@code retryAll} and {@code removeAll} of a {@link JobQueue}. A job must meet
 * all conditions of the filter, so an empty filter selects all jobs. Filters need cluster version 16.
 */
public final class JobFilter {
  final JobOuterClass.JobFilter wire;

  private JobFilter(JobOuterClass.JobFilter wire) {
    this.wire = wire;
  }

  /** Returns a builder that has no conditions yet. */
  public static Builder builder() {
    return new Builder();
  }

  /** A builder of a {@link JobFilter}. */
  public static final class Builder {
    private final JobOuterClass.JobFilter.Builder filter = JobOuterClass.JobFilter.newBuilder();

    private Builder() {}

    /** Selects the jobs of this tenant. The empty name stands for the jobs without a tenant. */
    public Builder tenant(String name) {
      filter.setTenant(Values.nameOrEmpty("the tenant", name));
      return this;
    }

    /** Selects the jobs whose id begins with this text, which must not be empty. */
    public Builder idPrefix(String prefix) {
      filter.setIdPrefix(Values.name("the prefix of the id", prefix));
      return this;
    }

    /** Selects the jobs whose last failure has a reason that contains this text, which must not be empty. */
    public Builder errorContains(String text) {
      filter.setErrorContains(Values.name("the text of the error", text));
      return this;
    }

    /**
     * Selects the jobs that are parked, or those that are not. Without this both fit, except that {@code removeAll}
     * leaves parked jobs alone. It needs cluster version 17.
     */
    public Builder parked(boolean isParked) {
      filter.setParked(isParked);
      return this;
    }

    /** Returns the filter. You can go on using the builder afterwards. */
    public JobFilter build() {
      return new JobFilter(filter.build());
    }
  }
}
