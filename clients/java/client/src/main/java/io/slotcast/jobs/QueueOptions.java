// How a queue is opened.

package io.slotcast.jobs;

import java.time.Duration;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;

/** The options of a {@link JobQueue}. */
public final class QueueOptions {
  private static final Duration DAY = Duration.ofDays(1);

  private final JobServiceAddRequest wire;
  final String outboxTable;

  private QueueOptions(JobServiceAddRequest wire, String outboxTable) {
    this.wire = wire;
    this.outboxTable = outboxTable;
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
    private String outboxTable = "slotcast_outbox";

    private Builder() {}

    /** The first call creates the queue with so many partitions, or fails. Others then need only the name. */
    public Builder partitions(int count) {
      request.setPartitions(Values.atLeast(1, "the number of partitions", count));
      return this;
    }

    /**
     * How long after its add an id makes other adds duplicates, and how long a finished job's state is kept. The
     * default is one day, counted from when the job is due.
     */
    public Builder rememberIds(Duration time) {
      // A node takes one day and a millisecond for the default.
      boolean meansDefault = time.compareTo(DAY) > 0 && time.compareTo(DAY.plusMillis(2)) < 0;
      request.setRemember(Values.wire(meansDefault ? DAY : time));
      return this;
    }

    /** The table of {@link JobQueue#addInTransaction}, as NAME or SCHEMA.NAME. The default is slotcast_outbox. */
    public Builder outboxTable(String name) {
      if (!name.matches("([\\w-]{1,63}\\.)?[\\w-]{1,50}")) {
        throw new IllegalArgumentException(
            "the outbox table must be NAME or SCHEMA.NAME, of letters, digits, _ and -, with at most 50 in NAME");
      }
      outboxTable = name;
      return this;
    }

    /** The builder can be used again. */
    public QueueOptions build() {
      return new QueueOptions(request.build(), outboxTable);
    }
  }
}
