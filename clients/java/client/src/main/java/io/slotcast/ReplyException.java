// An error reply.

package io.slotcast;

import java.time.Duration;

/** A node has refused. docs/reference/errors.md lists the codes. */
public final class ReplyException extends SlotcastException {
  private final Duration retryDelay;

  public ReplyException(String text) {
    this(text, Duration.ZERO);
  }

  public ReplyException(String text, Duration retryDelay) {
    super(text);
    this.retryDelay = retryDelay;
  }

  /** The first word of the message, such as WRONGTYPE. */
  public String code() {
    return getMessage().split(" ", 2)[0];
  }

  /** When another attempt may succeed. Zero if waiting does not help. */
  public Duration retryDelay() {
    return retryDelay;
  }
}
