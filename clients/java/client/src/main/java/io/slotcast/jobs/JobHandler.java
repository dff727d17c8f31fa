// A handler without a result.

package io.slotcast.jobs;

/** Does jobs that have no result. */
@FunctionalInterface
public interface JobHandler<T> {
  /**
   * Returning acknowledges the job. After an exception it runs again, and at last becomes a dead letter.
   * A lambda's value is ignored, so a result or a future needs {@link JobQueue#serve}.
   *
   * @see RetryLaterException
   * @see UnrecoverableException
   */
  void handle(Job<T> job) throws Exception;
}
