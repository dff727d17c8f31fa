// Addresses and URLs.

package io.slotcast;

import static io.slotcast.Expect.fails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.grpc.Metadata;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TargetTest {
  private static String header(Target target, String name) {
    return target.headers().get(Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER));
  }

  @Test
  void addressesGetTheDefaultPort() {
    assertEquals(List.of("a:7101", "my_node:7102", "[::1]:7101"), new Target(" a, my_node:7102,[::1]").seeds);
    assertEquals(List.of("127.0.0.1:7101"), new Target("slotcast://").seeds);
  }

  @Test
  void aUrlGivesTheLoginAndTheDatabase() {
    var target = new Target("slotcast://ann:a+b%40:c@x,y:1/3");
    assertEquals(List.of("ann", "a+b@:c"), List.of(target.user, target.password));
    assertEquals(List.of("x:7101", "y:1"), target.seeds);
    assertEquals("3", header(target, "slotcast-database"));
    assertEquals("Basic ZGVmYXVsdDpwdw==", header(new Target("slotcast://:pw@a"), "authorization"));
    assertNull(header(new Target("a"), "authorization"));
  }

  @ParameterizedTest
  @CsvSource({
    "redis://u:secret@a, no Redis client",
    "http://u:secret@a, must begin with slotcast://",
    "u:secret@a, address 1",
    "slotcast://u:secret@a:65536, address 1",
    "slotcast://u:secret%@a, %25",
    "slotcast://a?password=secret, a query",
    "slotcast://u:secret@a/x, number of a database",
    "slotcast://u:secret@a/16, from 0 to 15",
  })
  void anErrorNamesTheFaultButNotThePassword(String url, String text) {
    var error = fails(IllegalArgumentException.class, text, () -> new Target(url).headers());
    assertFalse(error.getMessage().contains("secret"));
  }
}
