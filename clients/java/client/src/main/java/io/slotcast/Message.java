// A message of pub/sub.

package io.slotcast;

import com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * What was published.
 *
 * @param pattern the one that matched, if the subscription is to a pattern
 * @param sequence counts the channel's messages on the node {@code origin}, so a jump shows a loss
 */
public record Message(
    String channel, @Nullable String pattern, ByteString payload, boolean sharded, String origin, long sequence) {
  /** The payload as UTF-8. */
  public String text() {
    return payload.toStringUtf8();
  }
}
