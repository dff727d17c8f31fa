// The client, and how it is set up.

package io.slotcast;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import io.slotcast.internal.Cluster;
import io.slotcast.jobs.JobQueue;
import io.slotcast.jobs.Jobs;
import io.slotcast.jobs.QueueOptions;
import java.lang.reflect.Type;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * The connection to a cluster. It follows leaders and slots, and any number of threads may share it.
 *
 * <p>An operation is repeated until it has an answer or its {@linkplain Builder#deadline deadline} has passed, and a
 * write to a key is still applied only once. Failures are {@link SlotcastException}s.
 */
public final class Slotcast implements AutoCloseable {
  private final Cluster cluster;
  private final Jobs jobs;

  private Slotcast(Cluster cluster, ObjectMapper mapper) {
    this.cluster = cluster;
    jobs = new Jobs(cluster, mapper);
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
   * Shuts workers and consumers down, waits for their handlers, and disconnects. So a handler must not call it.
   * Operations that still wait fail.
   */
  @Override
  public void close() {
    try {
      jobs.close();
    } finally {
      cluster.close();
    }
  }

  /** The settings of a client. Each takes precedence over its part of a URL. */
  public static final class Builder {
    private final Target target;
    private @Nullable Executor executor;
    private @Nullable ObjectMapper mapper;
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
     * Converts the data and results of jobs. The default has the modules on the class path, ignores unknown
     * properties, does not cut fractions off, and writes times as ISO 8601.
     */
    public Builder objectMapper(ObjectMapper mapper) {
      this.mapper = mapper;
      return this;
    }

    /** How long an operation keeps trying: 10 seconds by default. The time that a command may block is added. */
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
      var cluster = new Cluster(target.seeds, target.credentials(), target.headers(), executor, deadline);
      try {
        cluster.discover();
        return new Slotcast(cluster, mapper == null ? defaultMapper() : mapper);
      } catch (RuntimeException error) {
        cluster.close();
        throw error;
      }
    }

    private static ObjectMapper defaultMapper() {
      return new ObjectMapper()
          .findAndRegisterModules()
          .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, DeserializationFeature.ACCEPT_FLOAT_AS_INT)
          .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS, SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS);
    }
  }
}
