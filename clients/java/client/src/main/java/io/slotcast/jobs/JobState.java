// The states of a job, in the order of job.proto.

package io.slotcast.jobs;

/** Where a job stands. */
public enum JobState {
  /** It waits for its time, or for the backoff after a failure. */
  DELAYED,
  /** It waits for a worker, or for an earlier job of its order. */
  WAITING,
  /** A worker has it. */
  RUNNING,
  /** A worker has finished it. */
  DONE,
  /** It has failed for good, and is a dead letter. */
  DEAD
}
