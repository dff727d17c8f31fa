// Writes in doubt after a pause of the process.

package io.slotcast.internal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.grpc.stub.StreamObserver;
import io.slotcast.FakeNode;
import io.slotcast.InDoubtException;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import slotcast.v1.CommandServiceOuterClass.CallResult;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceAddResponse;

class SendTimeTest implements JobServiceGrpc.AsyncService {
  private final AtomicLong clock = new AtomicLong();
  private final AtomicInteger writes = new AtomicInteger();

  @AfterEach
  void restoreClock() {
    SendTime.wallClock = System::currentTimeMillis;
  }

  /** An hour passes before the client hears that the outcome of a write is unknown. */
  private String pause() {
    writes.incrementAndGet();
    clock.addAndGet(3_600_000);
    return "INDOUBT";
  }

  @Override
  public void addBatch(JobServiceAddRequest request, StreamObserver<JobServiceAddResponse> caller) {
    var response = JobServiceAddResponse.newBuilder();
    response.addJobsBuilder().getErrorBuilder().setText(pause());
    FakeNode.answer(caller, response.build());
  }

  @Test
  void aWriteIsNotRepeatedOnceItsProducerMayBeForgotten() throws IOException {
    SendTime.wallClock = clock::get;
    try (var node = new FakeNode(this); var client = FakeNode.clientOf(node.address()).connect()) {
      client.call("PING");
      var success = node.onCommand;
      node.onCommand = name -> {
        var result = CallResult.newBuilder();
        result.getErrorBuilder().setText(pause());
        return result;
      };
      assertThrows(InDoubtException.class, () -> client.call("INCR", "a"));
      assertThrows(InDoubtException.class, () -> client.append("log", Map.of("a", 1)));
      assertThrows(InDoubtException.class, () -> client.queue("mail", Integer.class).add(1));
      assertEquals(3, writes.get());
      node.onCommand = success;
      assertEquals(node.address(), client.call("INCR", "a"));
    }
  }
}
