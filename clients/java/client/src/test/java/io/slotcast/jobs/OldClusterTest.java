// Adds to a cluster that has no AddBatch.

package io.slotcast.jobs;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.grpc.stub.StreamObserver;
import io.slotcast.FakeNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceAddResponse;

/**
 * The commits of a real node depend on the speed of its disk. This one commits once it has a job of each order, so a
 * client in which one order holds up others gets no answer.
 */
class OldClusterTest implements JobServiceGrpc.AsyncService {
  private static final int ORDERS = 200;

  private final List<Runnable> answers = new ArrayList<>();
  private int uncommitted;
  private int commits;

  @Override
  public synchronized void add(JobServiceAddRequest request, StreamObserver<JobServiceAddResponse> caller) {
    var response = JobServiceAddResponse.newBuilder();
    request.getJobsList().forEach(job -> response.addJobsBuilder().setEntry(commits + "-0@0"));
    answers.add(() -> FakeNode.answer(caller, response.build()));
    uncommitted += request.getJobsCount();
    if (uncommitted < ORDERS) return;
    commits++;
    uncommitted = 0;
    answers.forEach(Runnable::run);
    answers.clear();
  }

  @Test
  void sixHundredOrderedAddsTakeThreeCommits() throws IOException {
    try (var node = new FakeNode(this); var client = FakeNode.clientOf(node.address()).connectLazily()) {
      var queue = client.queue("orders", Integer.class);
      var adds = IntStream.range(0, 3 * ORDERS)
          .mapToObj(n -> queue.addAsync(n, AddOptions.builder().order("k" + n / 3).build())).toList();
      assertEquals(IntStream.range(0, 3 * ORDERS).mapToObj(n -> n % 3 + "-0@0").toList(),
          adds.stream().map(CompletableFuture::join).toList());
    }
  }
}
