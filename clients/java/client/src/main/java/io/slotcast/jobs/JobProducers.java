// The producer sessions of adds.

package io.slotcast.jobs;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.UUID;

/** Lends each batch a producer of its own, so that no other writes push its replies out of a shard's memory. */
final class JobProducers {
  /** Beyond these, queues take over each other's producers, since a shard remembers only so many. */
  private static final int IDLE_KEPT = 256;

  /** The latest first. */
  private final Deque<Producer> idle = new ArrayDeque<>();

  static final class Producer {
    final String id = "java-" + UUID.randomUUID();
    long nextSequence = 1;
    private String queue = "";
  }

  /** Prefers the queue's last one, because consecutive sequences take the partitions in turn. */
  synchronized Producer borrow(String queue) {
    for (var all = idle.iterator(); all.hasNext(); ) {
      Producer each = all.next();
      if (each.queue.equals(queue)) {
        all.remove();
        return each;
      }
    }
    Producer producer = idle.size() < IDLE_KEPT ? new Producer() : idle.removeLast();
    producer.queue = queue;
    return producer;
  }

  synchronized void giveBack(Producer producer) {
    idle.addFirst(producer);
  }
}
