// Counts and settings.

package io.slotcast.jobs;

import com.google.common.collect.MapMaker;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobOuterClass;
import slotcast.v1.JobOuterClass.JobCounts;
import slotcast.v1.JobServiceOuterClass.JobServiceDescribeResponse;

/**
 * How a queue stands.
 *
 * @param counts all zero if it does not exist
 * @param settings null until a worker or {@link JobQueue#configure} has set it up
 * @param partitions by their numbers; empty for a plain queue
 */
public record QueueDescription(Counts counts, @Nullable Settings settings, List<Partition> partitions) {
  /** By identity. A fourth component of the record would break the patterns that match it. */
  private static final Map<QueueDescription, Ids> IDS = new MapMaker().weakKeys().makeMap();

  /** The ids that the queue remembers. It is empty below cluster version 16. Equality ignores it. */
  public Optional<Ids> ids() {
    return Optional.ofNullable(IDS.get(this));
  }

  /**
   * How many ids a queue remembers, and what they cost on each replica.
   *
   * @param strings how many of them are strings, which take far more memory than the others. It may be an estimate
   */
  public record Ids(long count, long memoryBytes, long diskBytes, long strings) {}

  /** The numbers of jobs by state. {@code done} includes those that are forgotten. */
  public record Counts(long delayed, long waiting, long running, long done, long dead, long schedules) {}

  /** The key of a partition's stream, and its share of the counts. */
  public record Partition(String key, Counts counts) {}

  /** As in {@link QueueSettings.Builder}. */
  public record Settings(
      Duration lease, long maxDeliveries, Duration backoffMin, Duration backoffMax, int rateCount, Duration ratePeriod,
      long keepFinished, Duration timeout, boolean paused, Duration retention, List<String> groups) {
    /** By identity, for the settings that are no components. Equality ignores those. */
    private static final Map<Settings, JobOuterClass.QueueSettings> WIRES = new MapMaker().weakKeys().makeMap();

    /** It is 0 without a limit. */
    public int maxRunning() {
      return wire().getMaxRunning();
    }

    /** The limits of each tenant that has none of its own. */
    public TenantLimits tenants() {
      return TenantLimits.of(wire().getTenants());
    }

    private JobOuterClass.QueueSettings wire() {
      return WIRES.getOrDefault(this, JobOuterClass.QueueSettings.getDefaultInstance());
    }
  }

  static QueueDescription of(JobServiceDescribeResponse queue) {
    var description = new QueueDescription(
        countsOf(queue.getCounts()),
        queue.hasSettings() ? settingsOf(queue.getSettings()) : null,
        queue.getPartitionsList().stream().map(p -> new Partition(p.getKey(), countsOf(p.getCounts()))).toList());
    if (queue.hasIds()) IDS.put(description, idsOf(queue.getIds()));
    return description;
  }

  private static Ids idsOf(JobOuterClass.JobIds ids) {
    return new Ids(ids.getCount(), ids.getMemoryBytes(), ids.getDiskBytes(), ids.getStrings());
  }

  private static Counts countsOf(JobCounts n) {
    return new Counts(n.getDelayed(), n.getWaiting(), n.getRunning(), n.getDone(), n.getDead(), n.getSchedules());
  }

  private static Settings settingsOf(JobOuterClass.QueueSettings s) {
    var settings = new Settings(
        Values.duration(s.getLease()), Integer.toUnsignedLong(s.getMaxDeliveries()),
        Values.duration(s.getBackoff().getMin()), Values.duration(s.getBackoff().getMax()),
        s.getRate().getCount(), Values.duration(s.getRate().getPeriod()),
        s.getKeepFinished(), Values.duration(s.getTimeout()), s.getPaused(),
        Values.duration(s.getRetention()), List.copyOf(s.getGroupsList()));
    Settings.WIRES.put(settings, s);
    return settings;
  }
}
