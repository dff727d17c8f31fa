// What the client does with redirects and errors.

package io.slotcast;

import static io.slotcast.Expect.fails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import slotcast.v1.CommandServiceOuterClass.CallResult;

class RetriesTest {
  private static CallResult.Builder error(String text, String reason) {
    var result = CallResult.newBuilder();
    result.getErrorBuilder().setText(text).setReason(reason);
    return result;
  }

  @Test
  void aRedirectIsFollowedAndRemembered() throws IOException {
    try (var follower = new FakeNode(); var leader = new FakeNode();
        var client = FakeNode.clientOf(follower.address()).connect()) {
      var redirect = CallResult.newBuilder();
      redirect.getRedirectBuilder().getMovedBuilder().setSlot(12182).setShardId(3)
          .getLeaderBuilder().setHost("127.0.0.1").setPort(leader.port());
      follower.onCommand = name -> redirect;
      assertEquals(leader.address(), client.call("SET", "foo", 1));
      assertEquals(leader.address(), client.call("GET", "foo"));
      assertEquals(List.of("SET"), follower.commands);
    }
  }

  @Test
  void aRefusalIsThrownWithItsCodeAndReason() throws IOException {
    try (var node = new FakeNode(); var client = FakeNode.clientOf(node.address()).connect()) {
      node.onCommand = name -> error("ERR no such key", "NO_SUCH_KEY");
      var error = fails(ReplyException.class, "no such key", () -> client.call("RENAME", "a", "b"));
      assertEquals(List.of("ERR", "NO_SUCH_KEY"), List.of(error.code(), error.reason()));
      assertEquals(1, node.commands.size());
    }
  }

  @Test
  void aWriteInDoubtIsRepeatedOnlyIfItHasAMark() throws IOException {
    try (var node = new FakeNode(); var client = FakeNode.clientOf(node.address()).connect()) {
      Function<String, CallResult.Builder> success = node.onCommand;
      node.onCommand = name -> node.commands.size() % 2 == 1 ? error("INDOUBT", "") : success.apply(name);
      client.call("INCR", "a");
      assertThrows(InDoubtException.class, () -> client.publish("news", "hello"));
      assertEquals(List.of("INCR", "INCR", "PUBLISH"), node.commands);
    }
  }
}
