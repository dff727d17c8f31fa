// The use of a closed client.

package io.slotcast;

/** The client was closed before the operation ended. */
public final class ClosedException extends SlotcastException {
  public ClosedException() {
    super("the client is closed");
  }
}
