// Encodes a command, and finds its slot and how it may be repeated.

package io.slotcast.internal;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A command that is ready to be sent. The key is its first one, or empty. */
public record Command(String name, List<ByteString> argv, ByteString key, int slot, Safety safety, boolean blocks) {
  /** The most that a message adds to a word. */
  static final int WORD_FRAME_BYTES = 5;
  private static final ByteString XADD = ByteString.copyFromUtf8("XADD");
  private static final ByteString NEW_ID = ByteString.copyFromUtf8("*");
  // The limits of nodes. An oversized frame would end the session of other commands too.
  private static final int ARGUMENT_BYTES_MAX = 16 << 20;
  private static final int BYTES_MAX = 32 << 20;
  private static final int ARGUMENTS_MAX = 1 << 20;
  /** They would change or end the session that all threads share. */
  private static final Set<String> STATEFUL = Set.of("AUTH", "HELLO", "SELECT", "RESET", "QUIT", "READONLY",
      "READWRITE", "ASKING", "MONITOR", "MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH", "SUBSCRIBE", "PSUBSCRIBE",
      "SSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE");
  private static final int NAME_LENGTH_MAX = 128;
  /** The names of recent streams and fields, by their hashes. It needs no lock, since a name is immutable. */
  private static final @Nullable Name[] NAMES = new Name[256];

  private record Name(String text, ByteString bytes) {}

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
    ByteString first = hasKey ? argv.get(key) : ByteString.EMPTY;
    int slot = hasKey ? Slots.of(first) : Slots.NONE;
    return new Command(name, argv, first, slot, row.reads() ? Safety.REPEATABLE : ofWrite, blocks);
  }

  /** The words of the XADD for an entry. */
  static List<ByteString> xadd(String stream, Map<String, ?> fields) {
    List<ByteString> argv = new ArrayList<>(Append.HEAD_WORDS + 2 * fields.size());
    argv.add(XADD);
    argv.add(encodeName(stream, 1));
    argv.add(NEW_ID);
    fields.forEach((name, value) -> {
      argv.add(encodeName(name, argv.size()));
      argv.add(encode(value, argv.size()));
    });
    if (argv.size() == Append.HEAD_WORDS) throw new IllegalArgumentException("an entry needs a field");
    return checked(argv);
  }

  /** Without a mark, it never waits behind other writes. */
  public Command repeatable() {
    return new Command(name, argv, key, slot, Safety.REPEATABLE, blocks);
  }

  private static String word(ByteString argument) {
    return argument.toStringUtf8().toUpperCase(Locale.ROOT);
  }

  private static List<ByteString> encode(Object[] arguments) {
    List<ByteString> argv = new ArrayList<>(arguments.length);
    for (Object argument : arguments) argv.add(encode(argument, argv.size()));
    return checked(argv);
  }

  private static List<ByteString> checked(List<ByteString> argv) {
    if (argv.isEmpty() || argv.size() >= ARGUMENTS_MAX) {
      throw new IllegalArgumentException("a command needs a name, and fewer than " + ARGUMENTS_MAX + " arguments");
    }
    long size = 0;
    for (ByteString bytes : argv) {
      if (bytes.size() > ARGUMENT_BYTES_MAX) {
        throw new IllegalArgumentException("a value of " + bytes.size() + " bytes exceeds the limit of 16 MiB");
      }
      size += bytes.size() + WORD_FRAME_BYTES;
      if (size > BYTES_MAX) throw new IllegalArgumentException("the command exceeds the limit of 32 MiB");
    }
    return argv;
  }

  /** Most entries repeat their names, and copies of those would stay in memory until each is answered. */
  private static ByteString encodeName(@Nullable Object name, int position) {
    if (!(name instanceof String text) || text.length() > NAME_LENGTH_MAX) return encode(name, position);
    int place = text.hashCode() & (NAMES.length - 1);
    Name known = NAMES[place];
    if (known == null || !known.text.equals(text)) {
      known = new Name(text, encode(text, position));
      NAMES[place] = known;
    }
    return known.bytes;
  }

  private static ByteString encode(@Nullable Object argument, int position) {
    if (argument instanceof byte[] bytes) return ByteString.copyFrom(bytes);
    if (argument instanceof CharSequence) {
      String text = argument.toString();
      // Java would silently write a question mark.
      if (hasLoneSurrogate(text)) {
        throw new IllegalArgumentException("argument " + position + " has half of a surrogate pair");
      }
      return ByteString.copyFromUtf8(text);
    }
    if (argument instanceof Number) return ByteString.copyFromUtf8(argument.toString().replace("Infinity", "inf"));
    String type = argument == null ? "null" : "a " + argument.getClass().getName();
    throw new IllegalArgumentException("argument " + position + " is " + type + ", not a string, byte[] or number");
  }

  private static boolean hasLoneSurrogate(String text) {
    for (int i = 0; i < text.length(); i++) {
      if (Character.isSurrogate(text.charAt(i)) && Character.isBmpCodePoint(text.codePointAt(i++))) return true;
    }
    return false;
  }
}
