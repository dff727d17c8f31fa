// A node whose answers to writes a test can hold back.

package io.slotcast;

import com.google.protobuf.ByteString;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import slotcast.v1.CommandServiceOuterClass.CallResult;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceAddResponse;

/** It answers appends, adds and messages while its gate is open. */
final class GatedNode implements AutoCloseable, JobServiceGrpc.AsyncService {
  private final FakeNode node = new FakeNode(this);
  private volatile CompletableFuture<Void> gate = CompletableFuture.completedFuture(null);

  GatedNode() throws IOException {
    node.onCommand = name -> {
      if (!name.equals("PING")) gate.join();
      var result = CallResult.newBuilder();
      ByteString id = ByteString.copyFromUtf8("1-0");
      if (!name.equals("XADDMANY")) {
        result.getReplyBuilder().setBulk(id);
        return result;
      }
      // The reply suits a batch of any size, since its surplus is never read.
      var runs = result.getReplyBuilder().getArrayBuilder();
      for (int i = 0; i < 512; i++) {
        runs.addItemsBuilder().setInteger(1);
        runs.addItemsBuilder().setBulk(id);
      }
      return result;
    };
  }

  /** Connects a client that knows the version of the cluster. */
  Slotcast connect(UnaryOperator<Slotcast.Builder> options) {
    Slotcast client = options.apply(FakeNode.clientOf(node.address())).connect();
    client.call("PING");
    return client;
  }

  void shut() {
    gate = new CompletableFuture<>();
  }

  void open() {
    gate.complete(null);
  }

  @Override
  public void addBatch(JobServiceAddRequest request, StreamObserver<JobServiceAddResponse> caller) {
    var response = JobServiceAddResponse.newBuilder();
    request.getJobsList().forEach(job -> response.addJobsBuilder().setEntry("1-0"));
    gate.thenRun(() -> FakeNode.answer(caller, response.build()));
  }

  @Override
  public void close() {
    open();
    node.close();
  }
}
