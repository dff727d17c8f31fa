// How a queue is opened.

package io.slotcast.jobs;

import java.time.Duration;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;

/** The options of a {@link JobQueue}. */
public final class QueueOptions {
  private final JobServiceAddRequest wire;

  private QueueOptions(JobServiceAddRequest wire) {
    this.wire = wire;
  }

  /** Begins with the defaults. */
  public static Builder builder() {
    return new Builder();
  }

  JobServiceAddRequest wire() {
    return wire;
  }

  /** Collects the options. */
  public static final class Builder {
    private final JobServiceAddRequest.Builder request = JobServiceAddRequest.newBuilder();

    private Builder() {}

    /** The first call creates the queue with so many partitions, or fails. Others then need only the name. */
    public Builder partitions(int count) {
      request.setPartitions(Values.atLeast(1, "the number of partitions", count));
      return this;
    }

    /** How long an id is remembered after its first add, and a state after its last change. Default: one day. */
    public Builder rememberIds(Duration time) {
      request.setRemember(Values.wire(time));
      return this;
    }

    /** The builder can be used again. */
    public QueueOptions build() {
      return new QueueOptions(request.build());
    }
  }
}
