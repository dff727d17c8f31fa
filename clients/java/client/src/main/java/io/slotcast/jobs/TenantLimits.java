// The limits of a tenant, as a queue has them.

package io.slotcast.jobs;

import java.time.Duration;
import slotcast.v1.JobOuterClass;

/**
 * As in {@link TenantSettings.Builder}.
 *
 * @param pausedFor the rest of a pause for a time, or zero
 */
public record TenantLimits(
    int concurrency, int rateCount, Duration ratePeriod, int weight, boolean paused, Duration pausedFor) {
  static TenantLimits of(JobOuterClass.TenantSettings s) {
    return new TenantLimits(
        s.getConcurrency(), s.getRate().getCount(), Values.duration(s.getRate().getPeriod()),
        Math.max(1, s.getWeight()), s.getPaused(), Values.duration(s.getPausedFor()));
  }
}
