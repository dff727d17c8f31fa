// Wraps adding and handling.

package io.slotcast.jobs;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs around each add and each attempt of a client's jobs. Each method must call {@code next} once, on its own thread,
 * or throw. Otherwise the add or the attempt fails with an {@link IllegalStateException}.
 */
public interface JobMiddleware {
  /**
   * Runs in the caller's thread, for each job. The job is sent after all middleware has returned, and not at all if one
   * throws. So {@code next} returns a stage, which must not be waited for. Its callbacks get the result or the error
   * before the caller does, and cannot change them.
   */
  default void add(OutgoingJob job, Supplier<CompletionStage<AddedJob>> next) {
    next.get();
  }

  /**
   * Runs in the handler's thread, for each attempt. What it returns or throws counts as the handler's.
   *
   * @param next runs the handler, and waits for its future. If the job is cancelled meanwhile, it throws a
   *     {@link java.util.concurrent.CancellationException} that tells why. If the job parks, it throws a
   *     {@link ParkedException}, which is no failure
   */
  default @Nullable Object handle(Job<?> job, Callable<@Nullable Object> next) throws Exception {
    return next.call();
  }
}
