// Unreadable JSON.

package io.slotcast.jobs;

import io.slotcast.SlotcastException;
import org.jspecify.annotations.Nullable;

/** Thrown if a stored value, such as a job's data or result, is not JSON or does not fit the requested type. */
public final class DataException extends SlotcastException {
  private static final long serialVersionUID = 1;

  /** Creates the exception, as a test job does. */
  public DataException(String text, @Nullable Throwable cause) {
    super(text, cause);
  }
}
