// The exit status of a program whose worker has failed.

package io.slotcast.jobs;

import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;

/**
 * A JVM whose main method has returned exits with 0, even if its last thread has failed. So the thread of a failed
 * worker stays until it is the last one, and then exits with 1. It never ends a JVM that would have gone on.
 */
final class ExitStatus {
  private static final String WATCHER = "slotcast-exit-status";
  /** The launcher waits under this name for the other threads, once the main method has returned. */
  private static final String LAUNCHER = "DestroyJavaVM";
  private static final long POLL_MS = 200;
  private static final AtomicBoolean IS_WATCHED = new AtomicBoolean();

  private ExitStatus() {}

  /** Blocks until the program has taken over the error, or has ended. One thread is enough for all workers. */
  static void failUnless(BooleanSupplier isHandled, Thread starter) {
    if (isHandled.getAsBoolean() || IS_WATCHED.getAndSet(true)) return;
    Thread.currentThread().setName(WATCHER);
    try {
      while (!isHandled.getAsBoolean()) {
        boolean hasStarterEnded = !starter.isAlive();
        Thread.sleep(POLL_MS);
        List<String> others = otherThreads();
        if (others.equals(List.of(LAUNCHER)) && !isHandled.getAsBoolean()) System.exit(1);
        // A host such as Maven's exec:java waits for the program's threads, and so for this one.
        if (hasStarterEnded && !others.contains(LAUNCHER)) return;
      }
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
    } finally {
      IS_WATCHED.set(false);
    }
  }

  /** Names the threads that keep the JVM alive, without the watcher of any copy of this library. */
  private static List<String> otherThreads() {
    ThreadGroup root = Thread.currentThread().getThreadGroup();
    while (root.getParent() != null) root = root.getParent();
    var all = new Thread[2 * root.activeCount() + 64];
    return Arrays.stream(all, 0, root.enumerate(all))
        .filter(thread -> !thread.isDaemon()).map(Thread::getName).filter(name -> !name.equals(WATCHER)).toList();
  }
}
