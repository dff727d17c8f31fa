// The rule for calling next.

package io.slotcast.jobs;

/** One call of a middleware. Its rule keeps jobs from being skipped, doubled or reordered. */
final class Turn {
  private final Thread thread = Thread.currentThread();
  private final JobMiddleware middleware;
  private boolean hasCalled;
  private boolean hasEnded;

  Turn(JobMiddleware middleware) {
    this.middleware = middleware;
  }

  /** Throws unless the middleware may call next now. */
  void callNext() {
    if (Thread.currentThread() != thread) throw misuse("has called next on another thread");
    if (hasCalled) throw misuse("has called next twice");
    if (hasEnded) throw misuse("has called next after its return");
    hasCalled = true;
  }

  void end() {
    hasEnded = true;
  }

  void requireCalled() {
    if (!hasCalled) throw misuse("has returned without calling next");
  }

  private IllegalStateException misuse(String text) {
    return new IllegalStateException(
        "the middleware " + middleware.getClass().getName() + " " + text + ": it must call it once, or throw");
  }
}
