// A client that is made before a node is there.

package io.slotcast;

import static io.slotcast.Expect.fails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.grpc.InsecureServerCredentials;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.logging.Logger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.TopologyOuterClass.Topology;
import slotcast.v1.Work.JobServiceWorkRequest;
import slotcast.v1.Work.JobServiceWorkResponse;

class LazyConnectionTest {
  /** It holds a port without listening, so that dials are refused. */
  private final Socket placeholder = new Socket();
  private final String absent;

  LazyConnectionTest() throws IOException {
    placeholder.bind(new InetSocketAddress("127.0.0.1", 0));
    absent = "127.0.0.1:" + placeholder.getLocalPort();
  }

  @AfterEach
  void freePort() throws IOException {
    placeholder.close();
  }

  @Test
  void callsFailAtTheirDeadlineWhereConnectFailsAtOnce() {
    fails(UnavailableException.class, "no cluster answers: " + absent, () -> Slotcast.connect(absent));
    try (var client = Slotcast.builder(absent).deadline(Duration.ofMillis(100)).connectLazily()) {
      fails(UnavailableException.class, "the deadline of 100 ms has passed", client::ping);
      fails(UnavailableException.class, "the deadline of 100 ms", () -> client.queue("mail", String.class).describe());
    }
  }

  @Test
  void workersAndCallsWaitForTheNodeAndTheLogSaysSo() throws Exception {
    var warning = new CompletableFuture<String>();
    var data = new CompletableFuture<String>();
    var log = Logger.getLogger("io.slotcast.internal.Unreached");
    log.setFilter(line -> warning.complete(line.getMessage()));
    try (var client = FakeNode.clientOf(absent).connectLazily()) {
      var worker = client.queue("mail", String.class).work(job -> data.complete(job.data()));
      var reply = client.callAsync("GET", "a");
      assertTrue(warning.get().matches("Cannot reach " + absent + ": .*keeps trying.*"), warning.get());
      assertFalse(worker.ready().isDone());
      int port = placeholder.getLocalPort();
      placeholder.close();
      try (var node = new FakeNode(port, InsecureServerCredentials.create(), new OneJob())) {
        assertEquals("ann", data.get());
        assertEquals(node.address(), reply.get());
        worker.close();
      }
    } finally {
      log.setFilter(null);
    }
  }

  @Test
  void theFirstNodeThatAnswersGivesTheSlotMap() throws Exception {
    try (var seed = new FakeNode(); var leader = new FakeNode();
        var client = FakeNode.clientOf(absent + "," + seed.address()).connectLazily()) {
      var topology = Topology.newBuilder();
      topology.addNodesBuilder().setNodeId("2").getGrpcBuilder().setHost("127.0.0.1").setPort(leader.port());
      topology.addShardsBuilder().setShardId(1).setLeaderNodeId("2").addRangesBuilder().setLast(16383);
      seed.topology = topology.build();
      assertEquals(seed.address(), client.call("GET", "a"));
      while (!client.call("GET", "a").equals(leader.address())) Thread.sleep(5);
      assertEquals(0, client.redirects());
    }
  }

  private static final class OneJob implements JobServiceGrpc.AsyncService {
    private volatile boolean isDone;

    @Override
    public StreamObserver<JobServiceWorkRequest> work(StreamObserver<JobServiceWorkResponse> worker) {
      return FakeNode.onFrames(frame -> {
        var response = JobServiceWorkResponse.newBuilder().setReady(frame.hasOpen());
        if (frame.hasOpen()) {
          response.addJobsBuilder().setToken("t").setQueue("mail").setData(ByteString.copyFromUtf8("\"ann\""));
        }
        frame.getOutcomesList().forEach(outcome -> response.addConfirmed(outcome.getToken()));
        worker.onNext(response.build());
        isDone |= frame.getOutcomesCount() > 0;
        if (frame.getDrain() && isDone) worker.onCompleted();
      });
    }
  }
}
