// An entry in the hands of a handler.

package io.slotcast;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import slotcast.v1.Consume.ConsumedEntry;

/** An entry that a consumer holds. Settling it returns false if the consumer no longer had it. */
public final class Delivery {
  // These need the lock of the leases.
  /** The deliveries by now, as the entry can arrive again while its handler runs. */
  long counted;
  int arrivals;
  @Nullable CompletableFuture<?> settling;

  volatile boolean lost;
  volatile boolean begun;

  private final Leases leases;
  private final Entry entry;
  private final long deliveries;
  private final boolean redelivered;

  Delivery(Leases leases, ConsumedEntry found) {
    this.leases = leases;
    entry = Entry.of(found);
    // A rejected entry of a plain group has the highest count.
    deliveries = Math.min(found.getDeliveriesBefore(), Long.MAX_VALUE - 1) + 1;
    counted = deliveries;
    redelivered = found.getRedelivered();
  }

  public Entry entry() {
    return entry;
  }

  /** 1 at first. Only managed groups and {@code claimMinIdle} count them. */
  public long deliveries() {
    return deliveries;
  }

  /** Whether this consumer or another may have had it before. */
  public boolean redelivered() {
    return redelivered;
  }

  /** Whether the lease is lost, so that another consumer may have the entry. A long handler should then give up. */
  public boolean isLost() {
    return lost;
  }

  /** Finishes the entry. It counts even after the lease was lost. */
  public boolean ack() {
    return leases.ack(this);
  }

  /**
   * Reports a failure. A managed group delivers the entry again after its backoff, or makes it a dead letter with the
   * first 256 bytes of the reason.
   */
  public boolean nack(String reason) {
    return leases.nack(this, "FAIL", reason);
  }

  /** Makes the entry a dead letter of its managed group at once. */
  public boolean reject(String reason) {
    return leases.nack(this, "FATAL", reason);
  }
}
