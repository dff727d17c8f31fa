// Stops the handler of a job that waits.

package io.slotcast.jobs;

/**
 * The job must wait, and its handler runs again from its first line afterwards. This is no failure, and the job parks
 * even if its handler catches it. Middleware that lets a {@link RetryLaterException} pass also lets this one pass.
 */
public final class ParkedException extends RetryLaterException {
  private static final long serialVersionUID = 1;

  private final String waitsFor;

  /** For jobs of tests. A handler that throws its own does not park, but fails. */
  public ParkedException(String waitsFor) {
    super("the job is parked, and waits for " + waitsFor);
    this.waitsFor = waitsFor;
  }

  /** The name of the sleep, the signal, the children or the step. */
  public String waitsFor() {
    return waitsFor;
  }
}
