// Postpones a job.

package io.slotcast.jobs;

import java.time.Duration;
import java.util.Collections;
import java.util.List;

/** A handler throws this to run its job again later. The attempt does not count. */
public sealed class RetryLaterException extends RuntimeException permits ParkedException {
  private static final long serialVersionUID = 1;
  private static final Duration DELAY_MAX = Duration.ofDays(100 * 365);

  private final Duration delay;

  /** A negative delay means at once. The longest one is 100 years. */
  public RetryLaterException(Duration delay) {
    super("retry in " + delay, null, false, false);
    this.delay = delay.isNegative() ? Duration.ZERO : Collections.min(List.of(delay, DELAY_MAX));
  }

  RetryLaterException(String message) {
    super(message, null, false, false);
    delay = Duration.ZERO;
  }

  /** How long the job waits. It is zero for a parked job, whose time only the broker knows. */
  public Duration delay() {
    return delay;
  }
}
