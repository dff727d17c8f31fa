// The entry to this package.

package io.slotcast.jobs;

import io.slotcast.ClosedException;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Mappers;
import java.lang.reflect.Type;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import slotcast.v1.Work.WorkOpen;

/** The queues and workers of a client. */
public final class Jobs {
  final Cluster cluster;
  final Json json;
  final Router router;
  final Adder adder;
  private final Set<Worker> workers = ConcurrentHashMap.newKeySet();
  private boolean closed;

  /** For the client. Applications call {@link io.slotcast.Slotcast#jobs}. */
  public Jobs(Cluster cluster, Mappers mappers) {
    this.cluster = cluster;
    json = new Json(mappers);
    router = new Router(cluster);
    adder = new Adder(cluster, router);
  }

  public <T> JobQueue<T> queue(String name, Class<T> type) {
    return queue(name, (Type) type);
  }

  public <T> JobQueue<T> queue(String name, Class<T> type, QueueOptions options) {
    return queue(name, (Type) type, options);
  }

  public <T> JobQueue<T> queue(String name, Type type) {
    return queue(name, type, QueueOptions.builder().build());
  }

  /** Sends nothing. */
  public <T> JobQueue<T> queue(String name, Type type, QueueOptions options) {
    var queue = options.wire().toBuilder().setQueue(Values.name("the name of the queue", name)).build();
    return new JobQueue<>(this, queue, json.typeOf(type));
  }

  /** Starts one worker on up to 64 queues. The jobs of earlier queues come first. */
  public <T> Worker work(List<JobQueue<T>> queues, JobHandler<T> handler, WorkOptions options) {
    Objects.requireNonNull(handler, "handler");
    return serve(queues, job -> {
      handler.handle(job);
      return null;
    }, options);
  }

  /** Like {@link #work}, for a handler with results. */
  public synchronized <T> Worker serve(List<JobQueue<T>> queues, JobFunction<T> handler, WorkOptions options) {
    Objects.requireNonNull(handler, "handler");
    if (closed) throw new ClosedException();
    if (queues.isEmpty()) throw new IllegalArgumentException("a worker needs a queue");
    WorkOpen.Builder open = options.wire().toBuilder();
    var tasks = new HashMap<String, Attempt.Task<?>>();
    for (JobQueue<T> each : queues) {
      if (each.jobs != this) throw new IllegalArgumentException("the queue " + each.name() + " has another client");
      open.addQueues(each.name()).addPartitions(each.queue.getPartitions());
      tasks.put(each.name(), new Attempt.Task<>(json, each.dataType, handler, options.onFailure()));
    }
    var worker = new Worker(cluster, open, tasks);
    workers.add(worker);
    worker.start(() -> workers.remove(worker));
    return worker;
  }

  /** Closes all workers gracefully, and starts no more. */
  public void close() {
    synchronized (this) {
      closed = true;
    }
    workers.forEach(Worker::closeAsync);
    workers.forEach(Worker::close);
  }
}
