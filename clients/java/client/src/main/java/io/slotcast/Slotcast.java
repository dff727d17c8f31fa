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
 * A connection to a Slotcast cluster. Create one for your application, and share it among all threads.
 *
 * <pre>{@code
 * try (var client = Slotcast.connect("127.0.0.1:7101")) {
 *   client.queue("mail", Mail.class).add(new Mail("ann@example.com"));
 * }
 * }</pre>
 *
 * <p>The client keeps working when a node fails. It repeats a call until it has an answer or its {@linkplain
 * Builder#deadline deadline} has passed, and a write to a key still takes effect only once. A call that fails throws a
 * {@link SlotcastException}. Methods block until the cluster has answered, except those whose names end in
 * {@code Async}.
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

  /**
   * Connects to a cluster with the default settings. To log in or to change a setting, use {@link #builder}.
   *
   * <pre>{@code
   * var client = Slotcast.connect("node-1:7101,node-2:7101");
   * }</pre>
   *
   * @param address the gRPC addresses of some nodes with commas between them, or a {@code slotcast://} URL
   * @throws UnavailableException if no node answers
   */
  public static Slotcast connect(String address) {
    return builder(address).connect();
  }

  /**
   * Returns a builder for a client with settings of your choice.
   *
   * <pre>{@code
   * var client = Slotcast.builder("node-1:7101").login("shop", "secret").deadline(Duration.ofSeconds(5)).connect();
   * }</pre>
   *
   * @param address gRPC addresses such as {@code a:7101,b:7101}, or a URL such as
   *     {@code slotcast://user:password@a,b:7102/0}. A URL that begins with {@code slotcasts://} turns on TLS
   */
  public static Builder builder(String address) {
    return new Builder(new Target(address));
  }

  /**
   * Returns the queue with this name, whose jobs have data of this class. The call sends nothing to the cluster.
   *
   * <pre>{@code
   * record Mail(String to) {}
   * JobQueue<Mail> queue = client.queue("mail", Mail.class);
   * }</pre>
   */
  public <T> JobQueue<T> queue(String name, Class<T> type) {
    return jobs.queue(name, type);
  }

  /** Returns the queue with this name, with options such as its number of partitions. */
  public <T> JobQueue<T> queue(String name, Class<T> type, QueueOptions options) {
    return jobs.queue(name, type, options);
  }

  /**
   * Returns the queue with this name, whose jobs have data of a generic type. Pass, for example,
   * {@code new TypeReference<List<Mail>>() {}.getType()}.
   */
  public <T> JobQueue<T> queue(String name, Type type) {
    return jobs.queue(name, type);
  }

  /** Returns the queue with this name, with data of a generic type and with options. */
  public <T> JobQueue<T> queue(String name, Type type, QueueOptions options) {
    return jobs.queue(name, type, options);
  }

  /** Returns the object with which you start one worker for several queues. */
  public Jobs jobs() {
    return jobs;
  }

  /**
   * Sends a Redis command to the leader of its key, and returns the reply.
   *
   * <pre>{@code
   * Object customer = client.call("HGETALL", "customer:7");
   * }</pre>
   *
   * <p>The arguments may be strings, byte arrays and numbers. Commands that change a connection, such as {@code MULTI},
   * are refused. A command without a key, such as {@code SCAN}, goes to a single node.
   *
   * @return null, a {@code String}, a {@code Long}, a {@code List} or a {@code Map}. An error inside a list or a map
   *     appears as a {@link ReplyException}
   */
  public @Nullable Object call(Object... arguments) {
    return Replies.decode(Cluster.await(appends.runInTurn(Command.of(arguments))), false);
  }

  /** Sends a command as {@link #call} does, but returns bulk strings as byte arrays, except for the keys of maps. */
  public @Nullable Object callBinary(Object... arguments) {
    return Replies.decode(Cluster.await(appends.runInTurn(Command.of(arguments))), true);
  }

  /**
   * Sends a command as {@link #call} does, without waiting for the reply. Commands that are under way together may run
   * in any order. Cancelling the future ends a blocking command.
   */
  public CompletableFuture<@Nullable Object> callAsync(Object... arguments) {
    return cluster.handOver(appends.runInTurn(Command.of(arguments)), reply -> Replies.decode(reply, false));
  }

  /**
   * Appends an entry to a stream exactly once, and returns its entry ID.
   *
   * <pre>{@code
   * String entryId = client.append("orders", Map.of("item", "book", "count", 2));
   * }</pre>
   *
   * <p>The values may be strings, byte arrays and numbers.
   */
  public String append(String stream, Map<String, ?> fields) {
    return Cluster.await(appends.add(Check.name(stream, "the stream"), fields, false));
  }

  /**
   * Appends an entry as {@link #append} does, without waiting until it is stored.
   *
   * <p>Appends to one stream are sent in batches, and are stored in the order of their calls. Below cluster version 15,
   * they may change places in a failover. The call blocks, at most until its deadline, while unanswered appends take 64
   * MiB of the client's memory, or while the callbacks of earlier futures are far behind.
   */
  public CompletableFuture<String> appendAsync(String stream, Map<String, ?> fields) {
    return appends.add(Check.name(stream, "the stream"), fields, true);
  }

  /**
   * Returns up to {@code count} entries of a stream, from the entry ID {@code first} to the entry ID {@code last}. As
   * in {@code XRANGE}, {@code -} and {@code +} stand for the two ends of the stream.
   */
  public List<Entry> range(String stream, String first, String last, int count) {
    Check.that(count > 0, "the count must be positive");
    return Entry.listOf(Cluster.await(commands.run(Command.of("XRANGE", stream, first, last, "COUNT", count))));
  }

  /**
   * Reads a stream without a group, and passes each entry to the handler once and in order. The reader continues after
   * a failover. If the handler throws, the reader ends, so that no entry is skipped.
   *
   * @param after the entry ID after which to read, {@code 0} for all entries, or {@code $} for those that are appended
   *     after {@link Subscription#ready} has completed
   */
  public Subscription tail(String stream, String after, Handler<Entry> handler) {
    return start(new Tail(cluster, commands, Check.name(stream, "the stream"), Check.position(after), handler));
  }

  /**
   * Starts a consumer of a group, which passes each entry that it receives to the handler.
   *
   * <pre>{@code
   * var options = ConsumeOptions.builder("orders", "billing", "billing-1").createFrom("0").build();
   * Subscription consumer = client.consume(options, delivery -> {
   *   System.out.println(delivery.entry().get("item"));
   *   delivery.ack();
   * });
   * }</pre>
   *
   * <p>The client renews an entry's lease only until the handler returns, so finish the entry before that. If the
   * handler throws, the entry is reported as failed, as by {@link Delivery#nack}.
   */
  public Subscription consume(ConsumeOptions options, Handler<Delivery> handler) {
    return start(new GroupConsumer(cluster, commands, options, handler));
  }

  /**
   * Publishes a message to the subscribers of a channel on all nodes, at most once. It returns the number of
   * subscribers on the node that the client has used.
   */
  public long publish(String channel, Object payload) {
    return Cluster.await(commands.run(Command.of("PUBLISH", channel, payload))).getInteger();
  }

  /** Publishes a message as {@link #publish} does, without waiting for the answer. */
  public CompletableFuture<Long> publishAsync(String channel, Object payload) {
    return cluster.handOver(commands.run(Command.of("PUBLISH", channel, payload)), Reply::getInteger);
  }

  /** Publishes a message to the subscribers of a sharded channel, at most once, and returns their number. */
  public long spublish(String channel, Object payload) {
    return Cluster.await(commands.run(Command.of("SPUBLISH", channel, payload))).getInteger();
  }

  /** Publishes a message as {@link #spublish} does, without waiting for the answer. */
  public CompletableFuture<Long> spublishAsync(String channel, Object payload) {
    return cluster.handOver(commands.run(Command.of("SPUBLISH", channel, payload)), Reply::getInteger);
  }

  /**
   * Subscribes to channels, and passes their messages to the handler one at a time.
   *
   * <pre>{@code
   * var options = SubscribeOptions.builder().channels("news").patterns("alerts.*").build();
   * Subscription subscription = client.subscribe(options, message -> System.out.println(message.text()));
   * subscription.ready().join();
   * }</pre>
   *
   * <p>The subscription resumes by itself after a failover, but misses the messages that were published meanwhile. An
   * exception of the handler is logged.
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

  /** Waits until a node has answered and has accepted the login. */
  public void ping() {
    Cluster.await(cluster.ping());
  }

  /** Returns a future that completes when a node has answered and has accepted the login. */
  public CompletableFuture<Void> pingAsync() {
    return cluster.handOver(cluster.ping());
  }

  /** Returns the number of times that a node has redirected this client to another node. */
  public long redirects() {
    return cluster.redirects();
  }

  /**
   * Waits until all adds and appends that began before this call are stored or have failed. It does not throw their
   * exceptions, because each of those calls reports its own.
   *
   * <p>It then waits for their callbacks, for at most the client's deadline, unless one of those callbacks is the
   * caller. Do not call it from middleware.
   */
  public void flush() {
    cluster.flush();
  }

  /**
   * Closes the client's workers and subscriptions, and then the client. It waits for running handlers, so do not call
   * it from a handler.
   *
   * <p>After that, the client refuses new calls, and ends those that are waiting. Adds and appends that have begun get
   * up to ten seconds to finish, and the log tells how many were given up.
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

  /** A builder of a {@link Slotcast} client. A setting that you make here overrides the same setting in a URL. */
  public static final class Builder {
    private final Target target;
    private final List<JobMiddleware> middleware = new ArrayList<>();
    private @Nullable Executor executor;
    private Mappers mappers = new Mappers(null, null, false);
    private Duration deadline = Duration.ofSeconds(10);

    private Builder(Target target) {
      this.target = target;
    }

    /**
     * Sets the user and the password. If {@code user} is null, the client uses the URL's user, or else {@code default}.
     */
    public Builder login(@Nullable String user, String password) {
      if (user != null) target.user = user;
      target.password = Objects.requireNonNull(password, "password");
      return this;
    }

    /** Turns on TLS with these certificates. By default, only a {@code slotcasts://} URL turns it on. */
    public Builder tls(Tls tls) {
      target.tls = Objects.requireNonNull(tls, "tls");
      return this;
    }

    /** Sets the number of the Redis database, from 0 to 15, in a cluster without slots. The default is 0. */
    public Builder database(int database) {
      target.database = database;
      return this;
    }

    /**
     * Sets the executor that runs your handlers. The client does not shut it down. By default, each running handler has
     * a thread from a pool.
     */
    public Builder executor(Executor executor) {
      this.executor = executor;
      return this;
    }

    /**
     * Sets the Jackson 2 mapper that converts the data, progress and results of jobs. The default mapper uses the
     * modules on the class path, ignores unknown properties, refuses a fraction for an integer, and writes times as ISO
     * 8601.
     */
    public Builder objectMapper(ObjectMapper mapper) {
      mappers = new Mappers(mapper, mappers.jackson3(), mapper == null && mappers.prefersJackson3());
      return this;
    }

    /**
     * Sets the Jackson 3 mapper that converts the data, progress and results of jobs. The client calls the supplier
     * when it first needs the mapper. A type with classes or annotations of only one version of Jackson gets that
     * version's mapper, and other types get the mapper that you have set last.
     */
    public Builder jsonMapper(Supplier<? extends JsonMapper> mapper) {
      mappers = new Mappers(mappers.jackson2(), Objects.requireNonNull(mapper, "mapper"), true);
      return this;
    }

    /** Adds middleware, which runs around each add and each attempt of a job. The first one is the outermost. */
    public Builder middleware(JobMiddleware... more) {
      middleware.addAll(List.of(more));
      return this;
    }

    /**
     * Sets how long each call may take, including its retries. The default is 10 seconds. The deadline also limits
     * blocking commands.
     */
    public Builder deadline(Duration deadline) {
      this.deadline = Check.positive(deadline, "the deadline");
      return this;
    }

    /**
     * Connects to the cluster, and returns the client as soon as one of the addresses has answered. A node that is
     * starting, or a proxy that answers with an error, is asked again until the deadline.
     *
     * @throws UnavailableException if all addresses have failed. The message gives the reason for each
     * @throws ReplyException if the login is refused
     */
    public Slotcast connect() {
      return build(Cluster::discover);
    }

    /**
     * Returns a client at once, even while the cluster is down. Each call then connects when it needs to, and keeps
     * trying until its deadline. Workers and subscriptions wait for a node without a limit, and log that they do.
     *
     * <p>A wrong address or password is therefore noticed only later. Call {@link Slotcast#ping} to check both.
     */
    public Slotcast connectLazily() {
      return build(_ -> {});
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
