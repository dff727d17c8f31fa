// What the two versions of Jackson have in common.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.JavaType;
import java.io.IOException;
import java.io.OutputStream;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes JSON with the user's mapper, but refuses what Jackson would silently change. Types are described in
 * the classes of Jackson 2, which is always there.
 */
interface Codec {
  /** JavaScript sends large numbers as text, and Jackson takes characters for integers. */
  List<Class<?>> READ_FROM_TEXT =
      List.of(long.class, Long.class, BigInteger.class, BigDecimal.class, char.class, Character.class);
  int PATH_STEPS_MAX = 8;

  /** @param type null for the class of the value */
  void write(OutputStream output, @Nullable Object value, @Nullable JavaType type) throws IOException;

  <T> @Nullable T read(String json, JavaType type) throws IOException;

  /** Whether an error of {@link #read} means that the text is not JSON. */
  boolean isMalformed(Exception error);

  /** Describes an error. The path comes first, since a dead letter keeps only the beginning. */
  String textOf(Exception error);

  /** Whether a number has the value of its text. Only a fraction may become its nearest double. */
  static boolean isExact(Number value, String text, boolean isInteger) {
    double read = value.doubleValue();
    if (!Double.isFinite(read)) return false;
    if (read != 0 && !isInteger) return true;
    var written = new BigDecimal(text);
    return written.compareTo(new BigDecimal(read)) == 0 || written.compareTo(new BigDecimal(value.toString())) == 0;
  }

  /** A codec has met a class that needs the other version of Jackson. */
  final class ForeignClassException extends RuntimeException {
    private static final long serialVersionUID = 1;

    final transient JacksonNeeds needs;

    ForeignClassException(Class<?> type) {
      super(type.getName() + " needs another version of Jackson than the data around it");
      needs = JacksonNeeds.of(type);
    }
  }
}
