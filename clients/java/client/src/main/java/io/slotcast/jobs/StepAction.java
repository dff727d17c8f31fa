// The code of a step without a result.

package io.slotcast.jobs;

/** Like {@link StepFunction}, for a step that returns nothing. */
@FunctionalInterface
public interface StepAction<E extends Exception> {
  void run() throws E;
}
