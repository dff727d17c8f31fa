// The common part of two builders.

package io.slotcast.jobs;

import java.time.Duration;
import slotcast.v1.JobOuterClass;

/** The settings of a queue that both {@link QueueSettings} and {@link WorkOptions} have. */
public abstract class SettingsBuilder<B> {
  private final JobOuterClass.QueueSettings.Builder settings = JobOuterClass.QueueSettings.newBuilder();

  SettingsBuilder() {}

  abstract B self();

  JobOuterClass.QueueSettings.Builder settings() {
    return settings;
  }

  /** How long a dead worker's jobs wait for another. Default: 30 s. */
  public B lease(Duration lease) {
    settings.setLease(Values.wire(lease));
    return self();
  }

  /** A job that fails this often becomes a dead letter; 0: never. Default: 5. */
  public B maxDeliveries(int count) {
    settings.setMaxDeliveries(Values.atLeast(0, "maxDeliveries", count));
    return self();
  }

  /** The wait after a failure, which doubles each time. Default: from 1 s to 60 s. */
  public B backoff(Duration min, Duration max) {
    settings.getBackoffBuilder().setMin(Values.wire(min)).setMax(Values.wire(max));
    return self();
  }

  /** How many jobs all workers together begin in a period; two zeros lift the limit. Not with partitions. */
  public B rate(int count, Duration period) {
    settings.getRateBuilder().setCount(Values.atLeast(0, "the rate", count)).setPeriod(Values.wire(period));
    return self();
  }

  /** Finished jobs are deleted while the stream is longer than this; -1 keeps all. Default: 0. */
  public B keepFinished(long count) {
    settings.setKeepFinished(count);
    return self();
  }

  /** The time limit of jobs without their own, from a handler's start; zero: none. A worker's is only its group's. */
  public B timeout(Duration timeout) {
    settings.setTimeout(Values.wire(timeout));
    return self();
  }
}
