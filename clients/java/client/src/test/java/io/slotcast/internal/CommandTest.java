// The keys of commands, and how they may be repeated.

package io.slotcast.internal;

import static io.slotcast.Expect.refuses;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CommandTest {
  @ParameterizedTest
  @CsvSource({
    "get k, k, REPEATABLE, false",
    "SET k v, k, MARKED, false",
    "XREAD COUNT 1 STREAMS k 0, k, REPEATABLE, false",
    "XREADGROUP GROUP streams block STREAMS k >, k, MARKED, false",
    "XREADGROUP GROUP g c BLOCK 5 STREAMS k >, k, MARKED, true",
    "EVAL script 1 k, k, MARKED, false",
    "EVAL script 0 argument, '', ONCE, false",
    "SPUBLISH k hello, k, ONCE, false",
  })
  void itFindsTheKeyAndTheSafety(String words, String key, Safety safety, boolean blocks) {
    var command = Command.of((Object[]) words.split(" "));
    assertEquals(List.of(key, key.isEmpty() ? Slots.NONE : Slots.of(key), safety, blocks),
        List.of(command.key().toStringUtf8(), command.slot(), command.safety(), command.blocks()));
  }

  @Test
  void numbersAndBytesBecomeWords() {
    var argv = Command.of("ECHO", 7L, 1.5, Double.NEGATIVE_INFINITY, new byte[] {'a'}).argv();
    assertEquals(List.of("ECHO", "7", "1.5", "-inf", "a"), argv.stream().map(ByteString::toStringUtf8).toList());
  }

  @Test
  void namesWithTheSameHashStayApart() {
    assertEquals("Aa".hashCode(), "BB".hashCode());
    for (var names : List.of(List.of("Aa", "BB"), List.of("BB", "BB"), List.of("é", "n".repeat(200)))) {
      var argv = Command.xadd(names.get(0), Map.of(names.get(1), "v"));
      assertEquals(List.of("XADD", names.get(0), "*", names.get(1), "v"),
          argv.stream().map(ByteString::toStringUtf8).toList());
    }
    refuses("argument 3 has half of a surrogate pair", () -> Command.xadd("k", Map.of("\ud83c", "v")));
  }

  @Test
  void itRefusesWhatWouldHarmTheSharedSessionOrChangeData() {
    refuses("MULTI needs a connection of its own", () -> Command.of("multi"));
    refuses("needs a name", Command::of);
    refuses("argument 2 is null", () -> Command.of("SET", "k", null));
    refuses("half of a surrogate pair", () -> Command.of("GET", "\ud83c"));
    refuses("16 MiB", () -> Command.of("SET", "k", new byte[(16 << 20) + 1]));
    refuses("needs a field", () -> Command.xadd("k", Map.of()));
  }
}
