// The counts of one tenant.

package io.slotcast.jobs;

import java.time.Duration;
import slotcast.v1.JobOuterClass;

/**
 * How one tenant of a queue stands.
 *
 * @param name empty for the jobs without a tenant
 * @param waiting includes its backlog, and the jobs that wait for a retry
 * @param oldestWait zero if no job waits
 * @param settings the limits that apply to it
 */
public record TenantStatus(
    String name, long waiting, long running, long dead, Duration oldestWait, TenantLimits settings) {
  static TenantStatus of(JobOuterClass.TenantStatus t) {
    return new TenantStatus(t.getName(), t.getWaiting(), t.getRunning(), t.getDead(),
        Values.duration(t.getOldestWait()), TenantLimits.of(t.getSettings()));
  }
}
