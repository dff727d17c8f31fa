// The queues that are known to have partitions.

package io.slotcast.jobs;

import io.slotcast.internal.Slots;
import java.util.LinkedHashMap;
import java.util.Map;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;

/** Chooses the node for a queue's calls. Any node serves them, but a plain queue's leader saves a hop. */
final class Router {
  private static final int QUEUES_MAX = 4096;

  private final Map<String, Boolean> partitioned = new LinkedHashMap<>(16, 0.75f, true);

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
}
