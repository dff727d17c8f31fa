// Batching and backpressure of adds.

package io.slotcast.jobs;

import io.slotcast.ClosedException;
import io.slotcast.SlotcastException;
import io.slotcast.UnavailableException;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Errors;
import io.slotcast.internal.Outcome;
import io.slotcast.internal.Slots;
import io.slotcast.internal.Writes;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobOuterClass;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;

/** Puts jobs into batches, and sends those in their order. */
final class Adder {
  /** Unanswered adds. A large job counts as several. */
  private static final int ROOM = 2048;
  private static final int BYTES_PER_ROOM = 32 << 10;

  /**
   * Names a lane. The jobs of an order share one, whichever options their queue was opened with.
   *
   * @param share tells the lanes of tenants apart, and is null for the others
   */
  record Key(String queue, String order, @Nullable JobServiceAddRequest options, @Nullable Long share) {}

  private record Tenant(String queue, String name) {}

  /** A tenant stays in its lane while it has jobs there, so that they keep their order. */
  private record Seat(Key lane, int jobs) {}

  /** Has one batch on its way at a time. */
  private static final class Lane {
    final Deque<Addition> waiting = new ArrayDeque<>();
    @Nullable Batch sent;
  }

  private final Cluster cluster;
  private final long deadlineMs;
  private final Router router;
  private final List<JobMiddleware> middleware;
  private final JobProducers producers = new JobProducers();
  private final Semaphore room = new Semaphore(ROOM, true);
  private final Map<Key, Lane> lanes = new HashMap<>();
  /** The lock of the lanes guards it. */
  private final Map<Tenant, Seat> seats = new HashMap<>();

  Adder(Cluster cluster, Router router, List<JobMiddleware> middleware) {
    this.middleware = middleware;
    this.cluster = cluster;
    this.router = router;
    deadlineMs = cluster.deadline().toMillis();
  }

  /** Blocks. It needs none of the threads of callbacks, so a callback may call it. */
  AddedJob add(JobServiceAddRequest queue, Object data, Supplier<JobOuterClass.NewJob> encode) {
    Addition addition = admit(Cluster.now(), queue, data, encode);
    try {
      expireInTime(addition);
      start(addition);
      return await(addition);
    } finally {
      addition.period.report();
    }
  }

  /** Returns a future for the user. Cancelling it takes the job back, unless that is in a batch already. */
  CompletableFuture<String> addAsync(JobServiceAddRequest queue, Object data, Supplier<JobOuterClass.NewJob> encode) {
    long since = Cluster.now();
    Addition addition;
    try {
      addition = admit(since, queue, data, encode);
    } catch (SlotcastException error) {
      if (Errors.failsFuture(error)) return CompletableFuture.failedFuture(error);
      throw error;
    }
    var caller = new Outcome<String>(cluster.callbacks, addition.period, since) {
      @Override
      protected void announce(@Nullable RuntimeException error) {
        addition.tellMiddleware(addition.added, error);
      }
    };
    addition.caller = caller;
    // Middleware also hears of a cancellation.
    if (!middleware.isEmpty()) caller.whenComplete((_, error) -> addition.tellMiddleware(null, error));
    start(addition);
    return cluster.callbacks.pace(caller);
  }

  /** Prepares a job, and takes room for it. If that fails, the call has ended. */
  private Addition admit(long since, JobServiceAddRequest queue, Object data, Supplier<JobOuterClass.NewJob> encode) {
    Writes.Period period = cluster.writes.begin(1);
    Addition addition = null;
    try {
      addition = prepare(queue, data, encode.get());
      addition.period = period;
      addition.dueAt = since + deadlineMs;
      addition.room = 1 + addition.job.getSerializedSize() / BYTES_PER_ROOM;
      cluster.takeRoom(room, addition.room, since);
      return addition;
    } catch (RuntimeException | Error error) {
      if (addition != null) addition.tellMiddleware(null, error);
      period.end(1);
      throw error;
    }
  }

  private Addition prepare(JobServiceAddRequest queue, Object data, JobOuterClass.NewJob job) {
    if (middleware.isEmpty()) return new Addition(queue, job, null);
    var chain = new AddChain(middleware, new OutgoingJob(cluster.server, queue.getQueue(), data, job));
    return new Addition(queue, chain.prepare(), chain);
  }

  /** Waits for a copy, since an interrupt cancels the future although the job goes on. */
  private static AddedJob await(Addition job) {
    try {
      AddedJob added = Cluster.await(job.copy());
      job.tellMiddleware(added, null);
      return added;
    } catch (RuntimeException error) {
      job.tellMiddleware(null, error);
      throw error;
    }
  }

  private static Key keyOf(Addition addition) {
    String order = addition.order();
    return new Key(addition.queue.getQueue(), order, order.isEmpty() ? addition.queue : null, null);
  }

  private static Tenant tenantOf(Addition addition) {
    return new Tenant(addition.queue.getQueue(), addition.tenant());
  }

  /** Tenants share a lane, and so its batches, unless they may be in different partitions. */
  private Key sharedKeyOf(Addition addition) {
    var hash = new CRC32();
    if (router.slotOf(addition.queue) == Slots.EVERY) hash.update(addition.tenant().getBytes(StandardCharsets.UTF_8));
    int partitions = addition.queue.getPartitions();
    long share = partitions > 0 ? hash.getValue() % partitions : hash.getValue();
    return new Key(addition.queue.getQueue(), "", addition.queue, share);
  }

  private void leaveSeat(Addition addition) {
    synchronized (lanes) {
      seats.compute(tenantOf(addition), (_, seat) -> seat.jobs == 1 ? null : new Seat(seat.lane, seat.jobs - 1));
    }
  }

  private void start(Addition addition) {
    boolean hasTenant = !addition.tenant().isEmpty();
    if (!hasTenant && addition.order().isEmpty() && router.slotOf(addition.queue) == Slots.EVERY) {
      // In a lane, a partition that is down would hold up the others.
      var batch = new Batch(cluster, router, false);
      batch.offer(addition);
      send(batch);
      return;
    }
    Key key = hasTenant ? sharedKeyOf(addition) : keyOf(addition);
    synchronized (lanes) {
      if (hasTenant) {
        key = seats.merge(tenantOf(addition), new Seat(key, 1), (old, _) -> new Seat(old.lane, old.jobs + 1)).lane;
      }
      addition.lane = key;
      boolean isBusy = lanes.containsKey(key);
      lanes.computeIfAbsent(key, _ -> new Lane()).waiting.add(addition);
      if (isBusy) return;
    }
    sendNext(key, null);
  }

  /**
   * After a failure, the jobs whose deadlines have passed fail too. After a success, the deadlines of asynchronous adds
   * begin anew, so that a quota only slows their producer down.
   */
  private void sendNext(Key key, @Nullable RuntimeException failure) {
    Batch batch;
    var unsent = new ArrayList<Addition>();
    boolean isClosed = failure instanceof ClosedException;
    long now = Cluster.now();
    synchronized (lanes) {
      Lane lane = lanes.get(key);
      boolean followsSuccess = lane.sent != null && failure == null;
      batch = new Batch(cluster, router, followsSuccess);
      for (Addition job = lane.waiting.peek(); job != null; job = lane.waiting.peek()) {
        if (followsSuccess && job.caller != null) job.dueAt = now + deadlineMs;
        if (isClosed || job.dueAt <= now || job.caller != null && job.caller.isDone()) unsent.add(job);
        else if (!batch.offer(job)) break;
        lane.waiting.remove();
      }
      lane.sent = batch;
      if (batch.all.isEmpty()) lanes.remove(key);
    }
    for (Addition job : unsent) {
      if (isClosed) job.error = failure;
      else job.error = job.dueAt > now ? new CancellationException() : lateBehind(failure);
    }
    complete(unsent);
    if (batch.all.isEmpty()) return;
    if (failure != null) batch.all.stream().filter(job -> job.caller != null).forEach(this::expireInTime);
    send(batch).whenComplete((_, error) -> sendNext(key, error == null ? null : Errors.of(error)));
  }

  private RuntimeException lateBehind(@Nullable RuntimeException failure) {
    if (failure == null) return Errors.expired(deadlineMs, null);
    String why = "an earlier one has failed: " + failure.getMessage();
    return new UnavailableException("the job was not sent, because " + why, null);
  }

  /** A batch lasts until the latest deadline of its jobs, so a job that may have an earlier one needs a timer. */
  private void expireInTime(Addition job) {
    Future<?> timer = cluster.after(job.dueAt - Cluster.now(), () -> expire(job));
    job.whenComplete((_, _) -> timer.cancel(false));
  }

  private void expire(Addition job) {
    Batch sent;
    boolean wasWaiting;
    synchronized (lanes) {
      Lane lane = lanes.get(job.lane);
      sent = lane == null ? null : lane.sent;
      if (sent == null) return;
      wasWaiting = lane.waiting.remove(job);
    }
    if (wasWaiting) job.error = sent.expired();
    else if (sent.all.contains(job)) sent.expire(job);
    else return;
    complete(List.of(job));
  }

  private CompletableFuture<Void> send(Batch batch) {
    var producer = producers.borrow(batch.queue().getQueue());
    return batch.store(producer).whenComplete((_, _) -> {
      producers.giveBack(producer);
      complete(batch.all);
    });
  }

  private void complete(List<Addition> jobs) {
    var callers = new ArrayList<Outcome<String>>();
    int freed = 0;
    for (Addition job : jobs) {
      boolean isFirst = job.added != null ? job.complete(job.added) : job.completeExceptionally(job.error);
      if (!isFirst || job.period == null) continue;
      if (!job.tenant().isEmpty()) leaveSeat(job);
      freed += job.room;
      job.period.settle(1);
      if (job.caller == null) continue;
      job.caller.settle(job.added == null ? null : job.added.entryId(), job.error);
      callers.add(job.caller);
    }
    // A release for each job would wake a waiting producer as often.
    room.release(freed);
    if (!callers.isEmpty()) cluster.callbacks.deliver(callers);
  }

  <T> List<AddedJob> addMany(
      JobServiceAddRequest queue, Iterable<NewJob<T>> jobs, Function<NewJob<T>, JobOuterClass.NewJob> encode) {
    var many = new Many(jobs instanceof Collection<?> all ? all.size() : 1);
    try {
      for (NewJob<T> job : jobs) {
        if (!many.take(prepare(queue, job.data(), encode.apply(job)))) break;
      }
      many.store();
    } catch (RuntimeException invalid) {
      many.store();
      many.failed.put(many.added.size() + many.failed.size(), invalid);
    } finally {
      many.period.end(many.unsettled);
    }
    if (many.failed.isEmpty()) return List.copyOf(many.added.values());
    throw new AddManyException(many.added, many.failed, many.failed.keySet().iterator().next());
  }

  /** One call of addMany, which stores a batch at a time. */
  private final class Many {
    final Map<Integer, AddedJob> added = new LinkedHashMap<>();
    final Map<Integer, RuntimeException> failed = new LinkedHashMap<>();
    final Writes.Period period;
    int unsettled;
    private Batch batch = new Batch(cluster, router, false);

    /** @param count how many jobs a close would give up, as far as that is known */
    Many(int count) {
      unsettled = Math.max(1, count);
      try {
        period = cluster.writes.begin(unsettled);
      } catch (ClosedException closed) {
        throw new AddManyException(added, Map.of(0, closed), 0);
      }
    }

    /** False: a job has failed, and no later one is sent. */
    boolean take(Addition job) {
      if (!batch.offer(job)) {
        store();
        if (!failed.isEmpty()) {
          String text = "the job was not sent, because another one of addMany has failed";
          job.tellMiddleware(null, new SlotcastException(text));
          return false;
        }
        batch.offer(job);
      }
      // A node would refuse an invalid job and store the later ones of its batch.
      if (AddOptions.mayBeInvalid(job.job)) store();
      return failed.isEmpty();
    }

    void store() {
      Batch full = batch;
      if (full.all.isEmpty()) return;
      batch = new Batch(cluster, router, true);
      CompletableFuture.allOf(predecessorsOf(full)).whenComplete((_, _) -> {
        long dueAt = Cluster.now() + deadlineMs;
        full.all.forEach(job -> job.dueAt = dueAt);
        send(full);
      });
      for (Addition job : full.all) {
        int index = added.size() + failed.size();
        try {
          added.put(index, await(job));
        } catch (RuntimeException error) {
          failed.put(index, error);
        }
      }
      // One stays until the end, since more jobs may follow.
      int count = Math.min(full.all.size(), unsettled - 1);
      unsettled -= count;
      period.settle(count);
    }
  }

  /** Returns the jobs in lanes that the batch must not overtake, because they have one of its orders or tenants. */
  private CompletableFuture<?>[] predecessorsOf(Batch batch) {
    var jobs = new ArrayList<Addition>();
    synchronized (lanes) {
      var keys = new HashSet<Key>();
      for (Addition job : batch.all) {
        Seat seat = seats.isEmpty() ? null : seats.get(tenantOf(job));
        if (seat != null) keys.add(seat.lane);
        else if (job.tenant().isEmpty() && !job.order().isEmpty()) keys.add(keyOf(job));
      }
      for (Key key : keys) {
        Lane lane = lanes.get(key);
        if (lane == null) continue;
        if (lane.sent != null) jobs.addAll(lane.sent.all);
        jobs.addAll(lane.waiting);
      }
    }
    return jobs.toArray(CompletableFuture[]::new);
  }
}
