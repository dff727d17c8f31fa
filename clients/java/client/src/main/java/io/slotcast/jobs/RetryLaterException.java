// Postpones a job.

package io.slotcast.jobs;

import java.time.Duration;
import java.util.Collections;
import java.util.List;

/** A handler throws this to run its job again later. The attempt does not count. */
public final class RetryLaterException extends RuntimeException {
  private static final long serialVersionUID = 1;
  private static final Duration DELAY_MAX = Duration.ofDays(100 * 365);

  private final Duration delay;

  /** A negative delay means at once. The longest one is 100 years. */
  public RetryLaterException(Duration delay) {
    super("retry in " + delay, null, false, false);
    this.delay = delay.isNegative() ? Duration.ZERO : Collections.min(List.of(delay, DELAY_MAX));
  }

  /** How long the job waits. */
  public Duration delay() {
    return delay;
  }
}
