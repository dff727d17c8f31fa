// Handlers that go on in another thread.

package io.slotcast.internal;

import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;

/**
 * Marks a handler that only hands its job to another executor, as a method with Spring's {@code @Async} does. The job
 * begins when that executor calls {@link Attempt#handleHere}.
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
     * Starts the job's time limit, runs the handler within the middleware, and lets a cancellation interrupt this
     * thread meanwhile.
     *
     * @return what the handler has returned, or with middleware a completed future of its result
     * @throws java.util.concurrent.CancellationException if the job is cancelled already
     */
    @Nullable Object handleHere(Callable<@Nullable Object> handler) throws Exception;

    /** Whether the job parks or fails, even if its handler returns. */
    boolean isStopped();

    /** Sets what runs around the function of each later step. */
    void aroundSteps(Around around);
  }

  /** Code that runs around other code, on the same thread. */
  interface Around {
    <E extends Throwable> @Nullable Object run(Work<E> work) throws E;
  }
}
