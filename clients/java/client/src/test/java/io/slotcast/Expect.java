// Assertions that the tests share.

package io.slotcast;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.junit.jupiter.api.function.Executable;

public final class Expect {
  private Expect() {}

  public static <E extends Throwable> E fails(Class<E> kind, String text, Executable action) {
    E error = assertThrows(kind, action);
    assertTrue(error.getMessage().contains(text), () -> "expected \"" + text + "\" in: " + error.getMessage());
    return error;
  }

  public static void refuses(String text, Executable action) {
    fails(IllegalArgumentException.class, text, action);
  }
}
