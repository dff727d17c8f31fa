// Rejects a job.

package io.slotcast.jobs;

/** A handler throws this to make its job a dead letter at once. */
public class UnrecoverableException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** The dead letter keeps the first 256 bytes of the reason. */
  public UnrecoverableException(String reason) {
    super(reason);
  }

  /** The cause is logged, and kept in the job's failure. */
  public UnrecoverableException(String reason, Throwable cause) {
    super(reason, cause);
  }
}
