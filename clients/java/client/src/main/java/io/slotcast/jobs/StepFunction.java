// The code of a step with a result.

package io.slotcast.jobs;

import org.jspecify.annotations.Nullable;

/** What {@link Job#step} runs. The step declares only the checked exception that this throws. */
@FunctionalInterface
public interface StepFunction<R extends @Nullable Object, E extends Exception> {
  R run() throws E;
}
