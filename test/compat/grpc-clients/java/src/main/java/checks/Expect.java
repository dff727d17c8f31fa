// The assertions of the programs that check queues.

package checks;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

public final class Expect {
  public static final Duration WAIT = Duration.ofSeconds(30);

  private Expect() {}

  public static void same(Object expected, Object actual) {
    if (!Objects.equals(expected, actual)) throw new AssertionError("expected " + expected + ", and got " + actual);
  }

  public static <E> E fails(Class<E> kind, String text, Runnable action) {
    try {
      action.run();
    } catch (RuntimeException error) {
      if (kind.isInstance(error) && error.getMessage().contains(text)) return kind.cast(error);
      throw new AssertionError("expected " + text, error);
    }
    throw new AssertionError("expected an error with " + text);
  }

  public static void until(String what, BooleanSupplier condition) {
    long endsAt = System.nanoTime() + WAIT.toNanos();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - endsAt > 0) throw new AssertionError("it has not happened in time: " + what);
      LockSupport.parkNanos(20_000_000);
    }
  }
}
