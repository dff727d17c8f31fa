// A handler with a result.

package io.slotcast.jobs;

import org.jspecify.annotations.Nullable;

/** A {@link JobHandler} with a result. */
@FunctionalInterface
public interface JobFunction<T> {
  /**
   * Returns the result, or a future of it. If JSON cannot hold it in 1 MiB, the job is done without it. Even a
   * cancelled job runs until its future ends: see {@link Job#onCancel}.
   */
  @Nullable Object apply(Job<T> job) throws Exception;
}
