// The client, and how it is set up.

package io.slotcast;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.slotcast.internal.Appends;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Command;
import io.slotcast.internal.Commands;
import io.slotcast.internal.Mappers;
import io.slotcast.jobs.JobMiddleware;
import io.slotcast.jobs.JobQueue;
import io.slotcast.jobs.Jobs;
import io.slotcast.jobs.QueueOptions;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import slotcast.v1.ReplyOuterClass.Reply;
import tools.jackson.databind.json.JsonMapper;

/**
 * The connection to a cluster. It follows leaders and slots, and any number of threads may share it.
 *
 * <p>An operation is repeated until it has an answer or its {@linkplain Builder#deadline deadline} has passed, and a
 * write to a key is still applied only once. Failures are {@link SlotcastException}s.
 */
public final class Slotcast implements AutoCloseable {
  private final Cluster cluster;
  private final Commands commands;
  private final Appends appends;
  private final Jobs jobs;
  private final Set<Subscription> subscriptions = ConcurrentHashMap.newKeySet();
  private boolean closing;

  private Slotcast(Cluster cluster, Mappers mappers, List<JobMiddleware> middleware) {
    this.cluster = cluster;
    commands = new Commands(cluster);
    appends = new Appends(cluster, commands);
    jobs = new Jobs(cluster, commands, mappers, middleware);
  }

  /** Connects with the defaults of {@link #builder}. */
  public static Slotcast connect(String address) {
    return builder(address).connect();
  }

  /**
   * Takes gRPC addresses such as {@code a:7101,b:7101}, or a URL such as {@code slotcast://user:password@a,b:7102/0},
   * with {@code slotcasts://} for TLS.
   */
  public static Builder builder(String address) {
    return new Builder(new Target(address));
  }

  /** The queue of this name, whose jobs have data of this class. */
  public <T> JobQueue<T> queue(String name, Class<T> type) {
    return jobs.queue(name, type);
  }

  public <T> JobQueue<T> queue(String name, Class<T> type, QueueOptions options) {
    return jobs.queue(name, type, options);
  }

  /** The queue of this name, whose jobs have data of a generic type. */
  public <T> JobQueue<T> queue(String name, Type type) {
    return jobs.queue(name, type);
  }

  public <T> JobQueue<T> queue(String name, Type type, QueueOptions options) {
    return jobs.queue(name, type, options);
  }

  /** What concerns several queues. */
  public Jobs jobs() {
    return jobs;
  }

  /**
   * Runs a command at the leader of its key. Arguments are strings, byte arrays and numbers. Commands that change a
   * connection, such as MULTI, are refused. One without a key, such as SCAN, goes to one node.
   *
   * @return null, a String, a Long, a List or a Map, with a {@link ReplyException} for an error within it
   */
  public @Nullable Object call(Object... arguments) {
    return Replies.decode(Cluster.await(appends.runInTurn(Command.of(arguments))), false);
  }

  /** Is {@link #call}, with byte arrays in place of bulk strings, except for the keys of maps. */
  public @Nullable Object callBinary(Object... arguments) {
    return Replies.decode(Cluster.await(appends.runInTurn(Command.of(arguments))), true);
  }

  /** Commands that are under way together have no order. Cancelling the future ends a blocking command. */
  public CompletableFuture<@Nullable Object> callAsync(Object... arguments) {
    return cluster.handOver(appends.runInTurn(Command.of(arguments)), reply -> Replies.decode(reply, false));
  }

  /** Appends an entry exactly once, and returns its ID. Values are strings, byte arrays and numbers. */
  public String append(String stream, Map<String, ?> fields) {
    return Cluster.await(appends.add(Check.name(stream, "the stream"), fields, false));
  }

  /**
   * Appends to one stream share batches, and are stored in the order of their calls. Below cluster version 15 they may
   * change places in a failover. The call blocks, at most until its deadline, while unanswered appends take 64 MiB of
   * the client's memory, or while callbacks lag.
   */
  public CompletableFuture<String> appendAsync(String stream, Map<String, ?> fields) {
    return appends.add(Check.name(stream, "the stream"), fields, true);
  }

  /** Up to {@code count} entries between two IDs, as in XRANGE: {@code -} and {@code +} are the ends of the stream. */
  public List<Entry> range(String stream, String first, String last, int count) {
    Check.that(count > 0, "the count must be positive");
    return Entry.listOf(Cluster.await(commands.run(Command.of("XRANGE", stream, first, last, "COUNT", count))));
  }

  /**
   * Reads a stream without a group: each entry once and in order, through failovers. An exception of the handler ends
   * the subscription, so that no entry is skipped.
   *
   * @param after an ID, {@code 0} for all entries, or {@code $} for those that follow {@link Subscription#ready}
   */
  public Subscription tail(String stream, String after, Handler<Entry> handler) {
    return start(new Tail(cluster, commands, Check.name(stream, "the stream"), Check.position(after), handler));
  }

  /**
   * Reads a stream as a consumer of a group. An entry's lease is renewed until the handler returns, so the handler must
   * settle the entry before that. If it throws, the entry is nacked.
   */
  public Subscription consume(ConsumeOptions options, Handler<Delivery> handler) {
    return start(new GroupConsumer(cluster, commands, options, handler));
  }

  /** Sends a message to the subscribers on all nodes, at most once. It counts those on the node that it used. */
  public long publish(String channel, Object payload) {
    return Cluster.await(commands.run(Command.of("PUBLISH", channel, payload))).getInteger();
  }

  public CompletableFuture<Long> publishAsync(String channel, Object payload) {
    return cluster.handOver(commands.run(Command.of("PUBLISH", channel, payload)), Reply::getInteger);
  }

  /** Sends a message to the subscribers of a sharded channel, at most once, and counts them. */
  public long spublish(String channel, Object payload) {
    return Cluster.await(commands.run(Command.of("SPUBLISH", channel, payload))).getInteger();
  }

  public CompletableFuture<Long> spublishAsync(String channel, Object payload) {
    return cluster.handOver(commands.run(Command.of("SPUBLISH", channel, payload)), Reply::getInteger);
  }

  /**
   * Handles one message at a time, and subscribes again after a failover. Messages in between are lost. Exceptions of
   * the handler are logged.
   */
  public Subscription subscribe(SubscribeOptions options, Handler<Message> handler) {
    return start(new Subscriber(cluster, options, handler));
  }

  private Subscription start(Subscription subscription) {
    synchronized (subscriptions) {
      if (closing) throw new ClosedException();
      subscriptions.add(subscription);
    }
    subscription.start(() -> subscriptions.remove(subscription));
    return subscription;
  }

  /** Returns once a node has answered and accepted the login. */
  public void ping() {
    Cluster.await(cluster.ping());
  }

  public CompletableFuture<Void> pingAsync() {
    return cluster.handOver(cluster.ping());
  }

  /** How often a node has named another one as the leader. */
  public long redirects() {
    return cluster.redirects();
  }

  /**
   * Returns when every add and append that began before it is stored or has failed. Each reports its own failure. It
   * also waits for their callbacks, for at most the deadline, unless one of them is the caller. Middleware must not
   * call it.
   */
  public void flush() {
    cluster.flush();
  }

  /**
   * Shuts workers and consumers down, and waits for their handlers. So a handler must not call it. Then it refuses new
   * calls, and ends those that wait. Adds and appends that have begun get ten seconds, and the log tells how many were
   * given up.
   */
  @Override
  public void close() {
    synchronized (subscriptions) {
      closing = true;
    }
    try {
      subscriptions.forEach(Subscription::stop);
      jobs.close();
      subscriptions.forEach(Subscription::close);
    } finally {
      cluster.close();
    }
  }

  /** The settings of a client. Each takes precedence over its part of a URL. */
  public static final class Builder {
    private final Target target;
    private final List<JobMiddleware> middleware = new ArrayList<>();
    private @Nullable Executor executor;
    private Mappers mappers = new Mappers(null, null, false);
    private Duration deadline = Duration.ofSeconds(10);

    private Builder(Target target) {
      this.target = target;
    }

    /** Without a user, it is that of the URL, or {@code default}. */
    public Builder login(@Nullable String user, String password) {
      if (user != null) target.user = user;
      target.password = Objects.requireNonNull(password, "password");
      return this;
    }

    public Builder tls(Tls tls) {
      target.tls = Objects.requireNonNull(tls, "tls");
      return this;
    }

    /** From 0 to 15, in a cluster without slots. */
    public Builder database(int database) {
      target.database = database;
      return this;
    }

    /** Runs handlers. The client does not shut it down. By default, each running handler has a thread of a pool. */
    public Builder executor(Executor executor) {
      this.executor = executor;
      return this;
    }

    /**
     * Converts the data, progress and results of jobs with Jackson 2. The default has the modules on the class path,
     * ignores unknown properties, does not cut fractions off, and writes times as ISO 8601.
     */
    public Builder objectMapper(ObjectMapper mapper) {
      mappers = new Mappers(mapper, mappers.jackson3(), mapper == null && mappers.prefersJackson3());
      return this;
    }

    /**
     * Converts them with Jackson 3, whose mapper is fetched at its first use. A type with classes or annotations of
     * only one version gets that version's mapper. Other types get the mapper that was set last.
     */
    public Builder jsonMapper(Supplier<? extends JsonMapper> mapper) {
      mappers = new Mappers(mappers.jackson2(), Objects.requireNonNull(mapper, "mapper"), true);
      return this;
    }

    /** Adds middleware around each add and each attempt of a job. The first one is the outermost. */
    public Builder middleware(JobMiddleware... more) {
      middleware.addAll(List.of(more));
      return this;
    }

    /** How long an operation keeps trying: 10 seconds by default. That includes blocking commands. */
    public Builder deadline(Duration deadline) {
      this.deadline = Check.positive(deadline, "the deadline");
      return this;
    }

    /**
     * Asks all addresses, and returns when one has answered.
     *
     * @throws UnavailableException as soon as all have failed, with the reason for each
     * @throws ReplyException if the login is refused
     */
    public Slotcast connect() {
      return build(Cluster::discover);
    }

    /**
     * Returns at once, without reaching for a node. Each call connects when it needs to, and keeps trying until its
     * deadline. Workers and subscriptions wait for a node without a limit, and the log says so. A wrong address or
     * login therefore shows only later: {@link Slotcast#ping} checks both.
     */
    public Slotcast connectLazily() {
      return build(cluster -> {});
    }

    private Slotcast build(Consumer<Cluster> start) {
      var cluster = new Cluster(target.seeds, target.credentials(), target.headers(), executor, deadline);
      try {
        start.accept(cluster);
        return new Slotcast(cluster, mappers, List.copyOf(middleware));
      } catch (RuntimeException error) {
        cluster.close();
        throw error;
      }
    }
  }
}
