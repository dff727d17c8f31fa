// The queues that are known to have partitions, and the call that adds to them.

package io.slotcast.jobs;

import io.slotcast.internal.Cluster;
import io.slotcast.internal.Node;
import io.slotcast.internal.Slots;
import java.util.LinkedHashMap;
import java.util.Map;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;

/** Chooses the node for a queue's calls. Any node serves them, but a plain queue's leader saves a hop. */
final class Router {
  private static final int QUEUES_MAX = 4096;
  private static final long ASK_EVERY_MS = 5000;

  private final Cluster cluster;
  private final Map<String, Boolean> partitioned = new LinkedHashMap<>(16, 0.75f, true);
  private long askAt = Cluster.now();

  Router(Cluster cluster) {
    this.cluster = cluster;
  }

  synchronized boolean isPartitioned(String queue) {
    return partitioned.get(queue) != null;
  }

  synchronized void learn(String queue, boolean hasPartitions) {
    if (hasPartitions) partitioned.put(queue, true);
    else partitioned.remove(queue);
    if (partitioned.size() > QUEUES_MAX) partitioned.remove(partitioned.keySet().iterator().next());
  }

  int slotOf(JobServiceAddRequest queue) {
    return queue.hasPartitions() || isPartitioned(queue.getQueue()) ? Slots.EVERY : Slots.of(queue.getQueue());
  }

  /**
   * Finds out whether the cluster has AddBatch, by a request without jobs. If the answer to one with jobs were lost,
   * they could be repeated neither by AddBatch in an older cluster, nor by Add.
   */
  void askForBatches(Node node, String queue) {
    synchronized (this) {
      if (Cluster.now() < askAt) return;
      askAt = Cluster.now() + ASK_EVERY_MS;
    }
    node.unary(JobServiceGrpc.getAddBatchMethod(), JobServiceAddRequest.newBuilder().setQueue(queue).build())
        .thenRun(() -> cluster.learnVersion(Cluster.BATCH_VERSION));
  }
}
