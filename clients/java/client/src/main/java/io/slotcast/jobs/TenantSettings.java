// A change of the limits of tenants.

package io.slotcast.jobs;

import java.time.Duration;
import slotcast.v1.JobOuterClass;

/** For {@link QueueSettings.Builder#tenants} and {@link JobQueue#configureTenant}. Other limits stay as they are. */
public final class TenantSettings {
  final JobOuterClass.TenantSettings wire;

  private TenantSettings(JobOuterClass.TenantSettings wire) {
    this.wire = wire;
  }

  /** Begins with no change. */
  public static Builder builder() {
    return new Builder();
  }

  /** Collects the settings. */
  public static final class Builder {
    private final JobOuterClass.TenantSettings.Builder settings = JobOuterClass.TenantSettings.newBuilder();

    private Builder() {}

    /** How many of a tenant's jobs run at once; 0: no limit, which is the default. */
    public Builder concurrency(int count) {
      settings.setConcurrency(Values.atLeast(0, "the concurrency of a tenant", count));
      return this;
    }

    /** How many of a tenant's attempts begin in a period; two zeros lift the limit. */
    public Builder rate(int count, Duration period) {
      settings.getRateBuilder().setCount(Values.atLeast(0, "the rate", count)).setPeriod(Values.wire(period));
      return this;
    }

    /** A tenant's share of the workers beside other busy tenants, from 1 to 1,000. Default: 1. */
    public Builder weight(int weight) {
      settings.setWeight(Values.atLeast(1, "the weight of a tenant", weight));
      return this;
    }

    /** Whether workers get none of a tenant's jobs. */
    public Builder paused(boolean paused) {
      settings.setPaused(paused);
      return this;
    }

    /** Pauses a single tenant for this time. */
    public Builder pausedFor(Duration time) {
      settings.setPausedFor(Values.wire(time));
      return this;
    }

    /** Forgets the earlier settings first, so that a single tenant has the queue's limits again. */
    public Builder reset(boolean resets) {
      settings.setReset(resets);
      return this;
    }

    /** The builder can be used again. */
    public TenantSettings build() {
      return new TenantSettings(settings.build());
    }
  }
}
