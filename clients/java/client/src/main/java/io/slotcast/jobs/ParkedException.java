// Stops the handler of a job that waits.

package io.slotcast.jobs;

/**
 * Thrown by a wait to end the handler of a job that parks. When the wait is over, the handler runs again from its first
 * line. This is not a failure, and the job parks even if the handler catches the exception, unless a step beside the
 * wait has failed. Middleware that lets a {@link RetryLaterException} pass also lets this one pass.
 */
public final class ParkedException extends RetryLaterException {
  private static final long serialVersionUID = 1;

  private final String waitsFor;

  /** Creates the exception for a test job. If a real handler throws one that it has created, the attempt fails. */
  public ParkedException(String waitsFor) {
    super("the job is parked, and waits for " + waitsFor);
    this.waitsFor = waitsFor;
  }

  /** Returns the name of the sleep, signal, children or step that the job waits for. */
  public String waitsFor() {
    return waitsFor;
  }
}
