// Unreadable JSON.

package io.slotcast.jobs;

import io.slotcast.SlotcastException;
import org.jspecify.annotations.Nullable;

/** Stored data, or a result, is not JSON or does not fit the type that was asked for. */
public final class DataException extends SlotcastException {
  private static final long serialVersionUID = 1;

  DataException(String text, @Nullable Throwable cause) {
    super(text, cause);
  }
}
