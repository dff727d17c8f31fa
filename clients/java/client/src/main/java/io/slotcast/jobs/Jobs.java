// The entry to this package.

package io.slotcast.jobs;

import io.slotcast.ClosedException;
import io.slotcast.ReplyException;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Command;
import io.slotcast.internal.Commands;
import io.slotcast.internal.Errors;
import io.slotcast.internal.Log;
import io.slotcast.internal.Mappers;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import slotcast.v1.ReplyOuterClass.Reply;
import slotcast.v1.Work.WorkOpen;

/**
 * The queues and workers of a client, which {@link io.slotcast.Slotcast#jobs} returns. Use it to start one worker for
 * several queues.
 */
public final class Jobs {
  static final int TENANTS_VERSION = 16;
  static final int JOURNAL_VERSION = 16;
  private static final Log LOG = new Log(Jobs.class);
  private static final int HINTS_MAX = 1000;

  final Cluster cluster;
  final Json json;
  final Router router;
  final Adder adder;
  final Commands commands;
  final List<JobMiddleware> middleware;
  private final Set<String> hinted = ConcurrentHashMap.newKeySet();
  private final Set<Worker> workers = ConcurrentHashMap.newKeySet();
  private boolean closed;

  /** This constructor is for the library itself. Applications call {@link io.slotcast.Slotcast#jobs}. */
  public Jobs(Cluster cluster, Mappers mappers) {
    this(cluster, new Commands(cluster), mappers, List.of());
  }

  /** This constructor is for the library itself. Applications call {@link io.slotcast.Slotcast#jobs}. */
  public Jobs(Cluster cluster, Commands commands, Mappers mappers, List<JobMiddleware> middleware) {
    this.cluster = cluster;
    this.commands = commands;
    this.middleware = middleware;
    json = new Json(mappers);
    router = new Router(cluster);
    adder = new Adder(cluster, router, middleware);
  }

  /** Returns the queue with this name, as {@link io.slotcast.Slotcast#queue(String, Class)} does. */
  public <T> JobQueue<T> queue(String name, Class<T> type) {
    return queue(name, (Type) type);
  }

  /** Returns the queue with this name, with options such as its number of partitions. */
  public <T> JobQueue<T> queue(String name, Class<T> type, QueueOptions options) {
    return queue(name, (Type) type, options);
  }

  /** Returns the queue with this name, whose jobs have data of a generic type. */
  public <T> JobQueue<T> queue(String name, Type type) {
    return queue(name, type, QueueOptions.builder().build());
  }

  /** Returns the queue with this name, with data of a generic type and with options. */
  public <T> JobQueue<T> queue(String name, Type type, QueueOptions options) {
    var queue = options.wire().toBuilder().setQueue(Values.name("the name of the queue", name)).setUseTable(true);
    return new JobQueue<>(this, queue.build(), json.typeOf(type), options.outboxTable);
  }

  /**
   * Starts one worker for up to 64 queues. The worker prefers the jobs of queues that come earlier in the list.
   *
   * <pre>{@code
   * var queues = List.of(client.queue("urgent-mail", Mail.class), client.queue("mail", Mail.class));
   * Worker worker = client.jobs().work(queues, job -> System.out.println(job.data()), WorkOptions.builder().build());
   * }</pre>
   */
  public <T> Worker work(List<JobQueue<T>> queues, JobHandler<T> handler, WorkOptions options) {
    Objects.requireNonNull(handler, "handler");
    return serve(queues, job -> {
      handler.handle(job);
      var attempt = (Attempt<T>) job;
      if (attempt.keepsResult() && !attempt.isStopped()) {
        hint(job.queue(), "A job of {} is done without the result that its producer has asked for, because work "
            + "ignores what a handler returns. To return results, start the worker with serve");
      }
      return null;
    }, options);
  }

  /** Starts one worker for several queues as {@link #work} does, for a handler that returns a result or a future. */
  public synchronized <T> Worker serve(List<JobQueue<T>> queues, JobFunction<T> handler, WorkOptions options) {
    Objects.requireNonNull(handler, "handler");
    if (closed) throw new ClosedException();
    if (queues.isEmpty()) throw new IllegalArgumentException("a worker needs a queue");
    WorkOpen.Builder open = options.wire().toBuilder();
    String group = Values.text(open.getGroup()).orElse(JobGroup.WORKERS);
    var tasks = new HashMap<String, Attempt.Task<?>>();
    for (JobQueue<T> each : queues) {
      if (each.jobs != this) throw new IllegalArgumentException("the queue " + each.name() + " has another client");
      open.addQueues(each.name()).addPartitions(each.queue.getPartitions());
      tasks.put(each.name(),
          new Attempt.Task<>(json, each.dataType, group, cluster.server, middleware, handler, options.onFailure()));
    }
    var worker = new Worker(cluster, open, tasks);
    workers.add(worker);
    worker.start(() -> workers.remove(worker));
    return worker;
  }

  /** Logs a likely mistake, once for each queue. The format has a place for the queue's name. */
  void hint(String queue, String format) {
    if (hinted.size() < HINTS_MAX && hinted.add(format + queue)) LOG.warn(format, queue);
  }

  /** Throws below this cluster version, where a node may ignore a part of a request instead of refusing it. */
  void requireVersion(int version, String feature) {
    if (hasVersion(version)) return;
    String text = "ERR " + feature + " needs cluster version " + version + ": upgrade all nodes first";
    throw new ReplyException(text, Duration.ZERO, "NOT_UPGRADED");
  }

  /** Returns the name, which is empty for the jobs without a tenant. */
  String requireTenant(String name) {
    if (!Values.nameOrEmpty("the tenant", name).isEmpty()) requireVersion(TENANTS_VERSION, "a tenant");
    return name;
  }

  boolean hasVersion(int version) {
    if (cluster.hasVersion(version)) return true;
    // Any answer in a session tells the version, even a refusal.
    Cluster.await(commands.run(Command.of("PING")).exceptionally(Jobs::unlessRefused));
    return cluster.hasVersion(version);
  }

  private static Reply unlessRefused(Throwable error) {
    if (!Errors.hasCode(Errors.of(error), "NOPERM")) throw Errors.of(error);
    return Reply.getDefaultInstance();
  }

  /** Closes all workers of the client, waits for their running jobs, and refuses to start new workers. */
  public void close() {
    synchronized (this) {
      closed = true;
    }
    workers.forEach(Worker::closeAsync);
    workers.forEach(Worker::close);
  }
}
