// When a marked write was sent.

package io.slotcast.internal;

import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Has both clocks, because the monotonic one stands still while the machine is suspended. */
public record SendTime(long monotonic, long wall) {
  /** A shard forgets a producer after 10 minutes, and would then apply its write again. */
  private static final long REMEMBERED_MS = 9 * 60_000;
  /** Tests replace it. */
  static volatile LongSupplier wallClock = System::currentTimeMillis;

  public static SendTime now() {
    return new SendTime(Cluster.now(), wallClock.getAsLong());
  }

  /** Whether the write must not be repeated. A shard may have applied it as soon as it was sent. */
  public boolean mayBeForgotten() {
    return Math.max(Cluster.now() - monotonic, wallClock.getAsLong() - wall) > REMEMBERED_MS;
  }

  /** The error of such a write, whose last attempt has ended with {@code last}. */
  public static RuntimeException forgotten(@Nullable RuntimeException last) {
    return Errors.expired(REMEMBERED_MS, last);
  }
}
