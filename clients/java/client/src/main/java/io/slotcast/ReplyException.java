// An error reply.

package io.slotcast;

import java.time.Duration;

/** A node has refused. docs/reference/errors.md lists the codes and reasons. */
public final class ReplyException extends SlotcastException {
  private final Duration retryDelay;
  private final String reason;

  public ReplyException(String text) {
    this(text, Duration.ZERO);
  }

  public ReplyException(String text, Duration retryDelay) {
    this(text, retryDelay, "");
  }

  public ReplyException(String text, Duration retryDelay, String reason) {
    super(text);
    this.retryDelay = retryDelay;
    this.reason = reason;
  }

  /** The first word of the message, such as WRONGTYPE. */
  public String code() {
    return getMessage().split(" ", 2)[0];
  }

  /**
   * What has happened, for programs, such as QUOTA. It tells apart errors that share a {@link #code}. It may be empty
   * if the node is older than 0.5.
   */
  public String reason() {
    return reason;
  }

  /** When another attempt may succeed. Zero if waiting does not help. */
  public Duration retryDelay() {
    return retryDelay;
  }
}
