// Encodes a command, and finds its slot and how it may be repeated.

package io.slotcast.internal;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A command that is ready to be sent. */
public record Command(String name, List<ByteString> argv, int slot, Safety safety, boolean blocks) {
  // The limits of nodes. An oversized frame would end the session of other commands too.
  private static final int ARGUMENT_BYTES_MAX = 16 << 20;
  private static final int BYTES_MAX = 32 << 20;
  private static final int ARGUMENTS_MAX = 1 << 20;
  /** They would change or end the session that all threads share. */
  private static final Set<String> STATEFUL = Set.of("AUTH", "HELLO", "SELECT", "RESET", "QUIT", "READONLY",
      "READWRITE", "ASKING", "MONITOR", "MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH", "SUBSCRIBE", "PSUBSCRIBE",
      "SSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE");

  public static Command of(Object... arguments) {
    List<ByteString> argv = encode(arguments);
    String name = word(argv.get(0));
    if (STATEFUL.contains(name)) {
      throw new IllegalArgumentException(
          name + " needs a connection of its own: use the builder, subscribe or a script instead");
    }
    CommandTable.Row row = CommandTable.row(name);
    int key = row.key();
    boolean blocks = row.blocks();
    for (int i = 1; key == CommandTable.STREAMS && i < argv.size(); i++) {
      String option = word(argv.get(i));
      if (option.equals("GROUP")) i += 2;
      if (option.equals("BLOCK")) blocks = true;
      if (option.equals("STREAMS")) key = i + 1;
    }
    boolean hasKey = key > 0 && key < argv.size() && !(row.counted() && word(argv.get(key - 1)).equals("0"));
    // Messages bypass the log that keeps the marks.
    Safety ofWrite = hasKey && !name.equals("SPUBLISH") ? Safety.MARKED : Safety.ONCE;
    int slot = hasKey ? Slots.of(argv.get(key)) : Slots.NONE;
    return new Command(name, argv, slot, row.reads() ? Safety.REPEATABLE : ofWrite, blocks);
  }

  /** Without a mark, it never waits behind other writes. */
  public Command repeatable() {
    return new Command(name, argv, slot, Safety.REPEATABLE, blocks);
  }

  private static String word(ByteString argument) {
    return argument.toStringUtf8().toUpperCase(Locale.ROOT);
  }

  private static List<ByteString> encode(Object[] arguments) {
    if (arguments.length == 0 || arguments.length >= ARGUMENTS_MAX) {
      throw new IllegalArgumentException("a command needs a name, and fewer than " + ARGUMENTS_MAX + " arguments");
    }
    List<ByteString> argv = new ArrayList<>(arguments.length);
    long size = 0;
    for (Object argument : arguments) {
      ByteString bytes = encode(argument, argv.size());
      if (bytes.size() > ARGUMENT_BYTES_MAX) {
        throw new IllegalArgumentException("a value of " + bytes.size() + " bytes exceeds the limit of 16 MiB");
      }
      size += bytes.size() + 5;
      if (size > BYTES_MAX) throw new IllegalArgumentException("the command exceeds the limit of 32 MiB");
      argv.add(bytes);
    }
    return argv;
  }

  private static ByteString encode(@Nullable Object argument, int position) {
    if (argument instanceof byte[] bytes) return ByteString.copyFrom(bytes);
    if (argument instanceof CharSequence text) {
      // Java would silently write a question mark.
      if (text.codePoints().anyMatch(point -> point >= Character.MIN_SURROGATE && point <= Character.MAX_SURROGATE)) {
        throw new IllegalArgumentException("argument " + position + " has half of a surrogate pair");
      }
      return ByteString.copyFromUtf8(text.toString());
    }
    if (argument instanceof Number) return ByteString.copyFromUtf8(argument.toString().replace("Infinity", "inf"));
    String type = argument == null ? "null" : "a " + argument.getClass().getName();
    throw new IllegalArgumentException("argument " + position + " is " + type + ", not a string, byte[] or number");
  }
}
