// Handlers that go on in another thread.

package io.slotcast.internal;

import org.jspecify.annotations.Nullable;

/**
 * Marks a handler that only hands its job to another executor, as a method with Spring's {@code @Async} does. The job
 * begins when that executor calls {@link Attempt#runHere}.
 */
public interface Handover {
  /** The code of a handler. */
  @FunctionalInterface
  interface Work<E extends Throwable> {
    @Nullable Object run() throws E;
  }

  /** Every job that a worker gives to a handler implements this. */
  interface Attempt {
    /**
     * Starts the job's time limit, and lets a cancellation interrupt this thread during the work.
     *
     * @throws java.util.concurrent.CancellationException if the job is cancelled already
     */
    <E extends Throwable> @Nullable Object runHere(Work<E> work) throws E;
  }
}
