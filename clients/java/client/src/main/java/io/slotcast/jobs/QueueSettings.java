// A change of settings.

package io.slotcast.jobs;

import java.time.Duration;
import slotcast.v1.JobOuterClass;

/** What {@link JobQueue#configure} changes. Other settings stay as they are. */
public final class QueueSettings {
  private final JobOuterClass.QueueSettings wire;

  private QueueSettings(JobOuterClass.QueueSettings wire) {
    this.wire = wire;
  }

  /** Begins with no change. */
  public static Builder builder() {
    return new Builder();
  }

  JobOuterClass.QueueSettings wire() {
    return wire;
  }

  /** Collects the settings. */
  public static final class Builder extends SettingsBuilder<Builder> {
    private Builder() {}

    @Override
    Builder self() {
      return this;
    }

    /** Whether workers get no jobs. */
    public Builder paused(boolean paused) {
      settings().setPaused(paused);
      return this;
    }

    /** Finished jobs are kept until they are this old, for {@link JobQueue#seek}; zero: not by age. */
    public Builder retention(Duration age) {
      settings().setRetention(Values.wire(age));
      return this;
    }

    /** Further groups, each of which gets every job. Missing ones begin at the oldest job, and others stay. */
    public Builder groups(String... names) {
      for (String name : names) {
        settings().addGroups(Values.name("the name of a group", name));
      }
      return this;
    }

    /** How many jobs all workers together run at once; 0: no limit. Not with partitions. */
    public Builder maxRunning(int count) {
      settings().setMaxRunning(Values.atLeast(0, "maxRunning", count));
      return this;
    }

    /** The limits of each tenant that has none of its own. */
    public Builder tenants(TenantSettings limits) {
      settings().setTenants(limits.wire);
      return this;
    }

    /** The builder can be used again. */
    public QueueSettings build() {
      return new QueueSettings(settings().build());
    }
  }
}
