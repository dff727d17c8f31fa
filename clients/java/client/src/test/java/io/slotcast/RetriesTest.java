// What the client does with redirects and errors.

package io.slotcast;

import static io.slotcast.Expect.fails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.protobuf.ByteString;
import io.grpc.stub.StreamObserver;
import io.slotcast.jobs.JobState;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import slotcast.v1.CommandServiceOuterClass.CallResult;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.JobServiceOuterClass.JobServiceWaitRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceWaitResponse;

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
  void connectWaitsForAProxyWithoutARouteAndThenNamesIt() throws IOException {
    try (var node = new FakeNode()) {
      node.unrouted.set(3);
      FakeNode.clientOf(node.address()).connect().close();
      assertEquals(-1, node.unrouted.get());
      node.unrouted.set(Integer.MAX_VALUE);
      var hasty = Slotcast.builder(node.address()).deadline(Duration.ofSeconds(1));
      fails(UnavailableException.class, node.address() + ": UNIMPLEMENTED", hasty::connect);
    }
  }

  @Test
  void aTailOutlastsAProxyWithoutARoute() throws IOException {
    try (var node = new FakeNode(); var client = FakeNode.clientOf(node.address()).connect()) {
      node.unrouted.set(3);
      try (var tail = client.tail("orders", "$", _ -> {})) {
        tail.ready().join();
      }
    }
  }

  @Test
  void aWaitOutlastsTheDeadlineOfItsClient() throws IOException {
    var attempts = new AtomicInteger();
    var jobs = new JobServiceGrpc.AsyncService() {
      @Override
      public void wait(JobServiceWaitRequest request, StreamObserver<JobServiceWaitResponse> caller) {
        // The first attempt gets no answer, so its slice runs out of time.
        if (attempts.incrementAndGet() == 1) return;
        var response = JobServiceWaitResponse.newBuilder();
        response.getJobBuilder().setStateValue(JobState.DONE.ordinal() + 1).setResult(ByteString.copyFromUtf8("7"));
        FakeNode.answer(caller, response.build());
      }
    };
    try (var node = new FakeNode(jobs);
        var client = Slotcast.builder(node.address()).deadline(Duration.ofMillis(100)).connectLazily()) {
      assertEquals(7, client.queue("q", Integer.class).await("a", Integer.class, Duration.ofMinutes(1)));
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
