// Batching and backpressure of adds.

package io.slotcast.jobs;

import io.slotcast.ClosedException;
import io.slotcast.SlotcastException;
import io.slotcast.UnavailableException;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Errors;
import io.slotcast.internal.Safety;
import io.slotcast.internal.Slots;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobOuterClass;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;

/** Puts jobs into batches, and sends those in their order. */
final class Adder {
  /** Unanswered adds. A large job counts as several. */
  private static final int ROOM = 2048;
  private static final int BYTES_PER_ROOM = 32 << 10;

  /** Has one batch on its way at a time. */
  private record Lane(JobServiceAddRequest queue, String order) {}

  private final Cluster cluster;
  private final Router router;
  private final JobProducers producers = new JobProducers();
  private final Semaphore room = new Semaphore(ROOM, true);
  private final Map<Lane, Deque<Batch.Addition>> waiting = new HashMap<>();

  Adder(Cluster cluster, Router router) {
    this.cluster = cluster;
    this.router = router;
  }

  CompletableFuture<AddedJob> add(JobServiceAddRequest queue, JobOuterClass.NewJob job) {
    var addition = new Batch.Addition(job);
    int weight = 1 + job.getSerializedSize() / BYTES_PER_ROOM;
    try {
      room.acquire(weight);
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
      throw new SlotcastException("the thread was interrupted before the job was sent", interrupt);
    }
    addition.whenComplete((added, error) -> room.release(weight));
    if (job.getOrder().isEmpty() && router.slotOf(queue) == Slots.EVERY) {
      // In a lane, a partition that is down would hold up the others.
      var batch = new Batch(queue, router);
      batch.offer(addition);
      send(batch);
    } else {
      join(new Lane(queue, job.getOrder()), addition);
    }
    return addition;
  }

  private void join(Lane lane, Batch.Addition addition) {
    synchronized (waiting) {
      boolean isBusy = waiting.containsKey(lane);
      waiting.computeIfAbsent(lane, key -> new ArrayDeque<>()).add(addition);
      if (isBusy) return;
    }
    sendNext(lane, null);
  }

  /** After a failure, the jobs that have waited for a whole deadline fail too. */
  private void sendNext(Lane lane, @Nullable RuntimeException failure) {
    var batch = new Batch(lane.queue(), router);
    var unsent = new ArrayList<Batch.Addition>();
    boolean isClosed = failure instanceof ClosedException;
    long since = Cluster.now() - TimeUnit.MILLISECONDS.convert(cluster.deadline());
    synchronized (waiting) {
      Deque<Batch.Addition> jobs = waiting.get(lane);
      while (failure != null && !jobs.isEmpty() && (isClosed || jobs.peek().since <= since)) unsent.add(jobs.remove());
      while (!jobs.isEmpty() && batch.offer(jobs.peek())) jobs.remove();
      if (batch.all.isEmpty()) waiting.remove(lane);
    }
    for (var job : unsent) {
      String text = "the job was not sent, because an earlier one has failed: " + failure.getMessage();
      job.completeExceptionally(isClosed ? failure : new UnavailableException(text, null));
    }
    if (batch.all.isEmpty()) return;
    send(batch).whenComplete((none, error) -> sendNext(lane, error == null ? null : Errors.of(error)));
  }

  private CompletableFuture<Void> send(Batch batch) {
    var producer = producers.borrow(batch.queue.getQueue());
    return cluster
        .repeat(router.slotOf(batch.queue), Safety.MARKED, cluster.deadline(), node -> batch.attempt(node, producer))
        .whenComplete((none, error) -> {
          producers.giveBack(producer);
          batch.end(error);
        });
  }

  <J> List<AddedJob> addMany(JobServiceAddRequest queue, Iterable<J> jobs, Function<J, JobOuterClass.NewJob> encode) {
    var added = new LinkedHashMap<Integer, AddedJob>();
    var failed = new LinkedHashMap<Integer, RuntimeException>();
    var batch = new Batch(queue, router);
    try {
      for (J job : jobs) {
        var next = new Batch.Addition(encode.apply(job));
        if (batch.offer(next)) continue;
        store(batch, added, failed);
        if (!failed.isEmpty()) break;
        batch = new Batch(queue, router);
        batch.offer(next);
      }
    } catch (RuntimeException invalid) {
      failed.put(added.size() + batch.all.size(), invalid);
    }
    if (failed.isEmpty() && !batch.all.isEmpty()) store(batch, added, failed);
    if (!failed.isEmpty()) throw new AddManyException(added, failed, failed.keySet().iterator().next());
    return List.copyOf(added.values());
  }

  private void store(Batch batch, Map<Integer, AddedJob> added, Map<Integer, RuntimeException> failed) {
    send(batch);
    for (var job : batch.all) {
      int index = added.size() + failed.size();
      try {
        added.put(index, Cluster.await(job));
      } catch (RuntimeException error) {
        failed.put(index, error);
      }
    }
  }
}
