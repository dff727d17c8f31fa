// Batching and backpressure of adds.

package io.slotcast.jobs;

import io.slotcast.ClosedException;
import io.slotcast.SlotcastException;
import io.slotcast.UnavailableException;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Completions;
import io.slotcast.internal.Errors;
import io.slotcast.internal.Outcome;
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

  /** Names a lane. The jobs of an order share one, whichever options their queue was opened with. */
  private record Key(String queue, String order, @Nullable JobServiceAddRequest options) {}

  /** Has one batch on its way at a time. */
  private static final class Lane {
    final Deque<Addition> waiting = new ArrayDeque<>();
    /** The newest job that has left {@code waiting} for a batch. */
    @Nullable Addition lastSent;
  }

  private final Cluster cluster;
  private final Router router;
  private final List<JobMiddleware> middleware;
  private final JobProducers producers = new JobProducers();
  private final Semaphore room = new Semaphore(ROOM, true);
  private final Map<Key, Lane> lanes = new HashMap<>();

  Adder(Cluster cluster, Router router, List<JobMiddleware> middleware) {
    this.middleware = middleware;
    this.cluster = cluster;
    this.router = router;
  }

  /** Returns a future of the job's entry, which a thread of gRPC may complete. */
  CompletableFuture<String> add(JobServiceAddRequest queue, Object data, JobOuterClass.NewJob job) {
    if (!middleware.isEmpty()) return addThroughMiddleware(queue, data, job);
    return add(new Addition(queue, job, null)).thenApply(AddedJob::entryId);
  }

  /** Returns a future for the user. Cancelling it takes the job back, unless that is in a batch already. */
  CompletableFuture<String> addAsync(JobServiceAddRequest queue, Object data, JobOuterClass.NewJob job) {
    if (!middleware.isEmpty()) return addThroughMiddleware(queue, data, job);
    var caller = new Outcome();
    add(new Addition(queue, job, caller));
    return caller;
  }

  private CompletableFuture<String> addThroughMiddleware(
      JobServiceAddRequest queue, Object data, JobOuterClass.NewJob job) {
    var chain = new AddChain(middleware, new OutgoingJob(queue.getQueue(), data, job));
    var stored = new Outcome();
    var addition = new Addition(queue, chain.prepare(), stored);
    var caller = new CompletableFuture<String>();
    // The callback is there before the job leaves, so a caller never has its answer before the middleware.
    stored.whenComplete((entry, error) -> {
      chain.settle(addition.added, error);
      if (error == null) caller.complete(entry);
      else caller.completeExceptionally(error);
    });
    caller.whenComplete((entry, error) -> stored.cancel(false));
    try {
      add(addition);
    } catch (RuntimeException error) {
      stored.completeExceptionally(error);
      throw error;
    }
    return caller;
  }

  private Addition add(Addition addition) {
    int weight = 1 + addition.job.getSerializedSize() / BYTES_PER_ROOM;
    try {
      room.acquire(weight);
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
      throw new SlotcastException("the thread was interrupted before the job was sent", interrupt);
    }
    addition.whenComplete((added, error) -> room.release(weight));
    String order = addition.job.getOrder();
    if (order.isEmpty() && router.slotOf(addition.queue) == Slots.EVERY) {
      // In a lane, a partition that is down would hold up the others.
      var batch = new Batch(cluster, router, false);
      batch.offer(addition);
      send(batch);
    } else {
      join(new Key(addition.queue.getQueue(), order, order.isEmpty() ? addition.queue : null), addition);
    }
    return addition;
  }

  private void join(Key key, Addition addition) {
    synchronized (lanes) {
      boolean isBusy = lanes.containsKey(key);
      lanes.computeIfAbsent(key, none -> new Lane()).waiting.add(addition);
      if (isBusy) return;
    }
    sendNext(key, null);
  }

  /** After a failure, the jobs that have waited for a whole deadline fail too. */
  private void sendNext(Key key, @Nullable RuntimeException failure) {
    Batch batch;
    var unsent = new ArrayList<Addition>();
    boolean isClosed = failure instanceof ClosedException;
    long since = Cluster.now() - TimeUnit.MILLISECONDS.convert(cluster.deadline());
    synchronized (lanes) {
      Lane lane = lanes.get(key);
      batch = new Batch(cluster, router, lane.lastSent != null && failure == null);
      for (Addition job = lane.waiting.peek(); job != null; job = lane.waiting.peek()) {
        boolean isLate = failure != null && (isClosed || job.since <= since);
        if (isLate || job.caller != null && job.caller.isDone()) unsent.add(job);
        else if (batch.offer(job)) lane.lastSent = job;
        else break;
        lane.waiting.remove();
      }
      if (batch.all.isEmpty()) lanes.remove(key);
    }
    if (!unsent.isEmpty()) {
      String why = failure == null ? "it was cancelled" : "an earlier one has failed: " + failure.getMessage();
      var error = isClosed ? failure : new UnavailableException("the job was not sent, because " + why, null);
      unsent.forEach(job -> job.error = error);
      complete(unsent);
    }
    if (batch.all.isEmpty()) return;
    send(batch).whenComplete((none, error) -> sendNext(key, error == null ? null : Errors.of(error)));
  }

  private CompletableFuture<Void> send(Batch batch) {
    var producer = producers.borrow(batch.queue().getQueue());
    return batch.store(producer).whenComplete((none, error) -> {
      producers.giveBack(producer);
      complete(batch.all);
    });
  }

  private void complete(List<Addition> jobs) {
    var callers = new ArrayList<Outcome>();
    for (Addition job : jobs) {
      if (job.added != null) job.complete(job.added);
      else job.completeExceptionally(job.error);
      if (job.caller == null) continue;
      job.caller.settle(job.added == null ? null : job.added.entryId(), job.error);
      callers.add(job.caller);
    }
    Completions.start(cluster, callers);
  }

  <T> List<AddedJob> addMany(
      JobServiceAddRequest queue, Iterable<NewJob<T>> jobs, Function<NewJob<T>, JobOuterClass.NewJob> encode) {
    var added = new LinkedHashMap<Integer, AddedJob>();
    var failed = new LinkedHashMap<Integer, RuntimeException>();
    var batch = new Batch(cluster, router, false);
    try {
      for (NewJob<T> job : jobs) {
        Addition next = prepare(queue, job.data(), encode.apply(job));
        if (batch.offer(next)) continue;
        store(batch, added, failed);
        batch = new Batch(cluster, router, true);
        batch.offer(next);
        if (!failed.isEmpty()) break;
      }
    } catch (RuntimeException invalid) {
      failed.put(added.size() + batch.all.size(), invalid);
    }
    if (!failed.isEmpty()) {
      var unsent = new SlotcastException("the job was not sent, because another one of addMany has failed");
      batch.all.forEach(job -> job.tellMiddleware(null, unsent));
    } else if (!batch.all.isEmpty()) {
      store(batch, added, failed);
    }
    if (!failed.isEmpty()) throw new AddManyException(added, failed, failed.keySet().iterator().next());
    return List.copyOf(added.values());
  }

  private Addition prepare(JobServiceAddRequest queue, Object data, JobOuterClass.NewJob job) {
    if (middleware.isEmpty()) return new Addition(queue, job, null);
    var chain = new AddChain(middleware, new OutgoingJob(queue.getQueue(), data, job));
    var addition = new Addition(queue, chain.prepare(), null);
    addition.chain = chain;
    return addition;
  }

  private void store(Batch batch, Map<Integer, AddedJob> added, Map<Integer, RuntimeException> failed) {
    CompletableFuture.allOf(predecessorsOf(batch)).whenComplete((none, error) -> send(batch));
    for (var job : batch.all) {
      int index = added.size() + failed.size();
      try {
        AddedJob result = Cluster.await(job);
        added.put(index, result);
        job.tellMiddleware(result, null);
      } catch (RuntimeException error) {
        failed.put(index, error);
        job.tellMiddleware(null, error);
      }
    }
  }

  /** Returns the jobs in lanes that the batch must not overtake, because they have one of its orders. */
  private CompletableFuture<?>[] predecessorsOf(Batch batch) {
    var jobs = new ArrayList<Addition>();
    synchronized (lanes) {
      for (String order : batch.orders) {
        Lane lane = lanes.get(new Key(batch.queue().getQueue(), order, null));
        if (lane == null) continue;
        if (lane.lastSent != null) jobs.add(lane.lastSent);
        jobs.addAll(lane.waiting);
      }
    }
    return jobs.toArray(CompletableFuture[]::new);
  }
}
