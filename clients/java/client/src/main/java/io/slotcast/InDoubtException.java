// A write with an unknown outcome.

package io.slotcast;

/** The write or message may or may not have happened. The cause says why the client stopped trying. */
public final class InDoubtException extends SlotcastException {
  public InDoubtException(Throwable cause) {
    super("the outcome is unknown: " + cause.getMessage(), cause);
  }
}
