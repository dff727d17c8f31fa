// A cluster that does not answer.

package io.slotcast;

import org.jspecify.annotations.Nullable;

/** No node could be reached, or none has served the operation before its deadline. It is safe to repeat. */
public class UnavailableException extends SlotcastException {
  public UnavailableException(String message, @Nullable Throwable cause) {
    super(message, cause);
  }
}
