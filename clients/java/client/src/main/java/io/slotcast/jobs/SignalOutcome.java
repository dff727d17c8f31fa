// The answer to a signal.

package io.slotcast.jobs;

/** What has become of a signal. */
public enum SignalOutcome {
  /** The job has this value. */
  ACCEPTED,
  /** The job keeps another value that came first. */
  DUPLICATE,
  /** The job's wait has timed out. */
  LATE
}
