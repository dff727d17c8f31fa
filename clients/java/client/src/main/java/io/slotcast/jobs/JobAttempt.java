// A line of a job's history.

package io.slotcast.jobs;

import java.time.Instant;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobOuterClass;

/**
 * An attempt that has failed.
 *
 * @param started null if it is unknown
 * @param reason as in {@link JobStatus#error}
 */
public record JobAttempt(String worker, @Nullable Instant started, Instant ended, String reason) {
  static JobAttempt of(JobOuterClass.JobAttempt wire) {
    return new JobAttempt(wire.getWorker(), Values.instant(wire.getStartTime()).orElse(null),
        Values.instant(wire.getEndTime()).orElse(Instant.EPOCH), wire.getReason());
  }
}
