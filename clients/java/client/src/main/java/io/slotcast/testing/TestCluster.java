// A real cluster for the tests of an application.

package io.slotcast.testing;

import com.fasterxml.jackson.databind.JsonNode;
import io.slotcast.Slotcast;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.StreamSupport;

/**
 * A temporary cluster of real nodes for a test, on free ports of 127.0.0.1.
 *
 * <pre>{@code
 * try (var cluster = TestCluster.start(ClusterOptions.builder().nodes(1).build())) {
 *   var squares = cluster.connect().queue("squares", Integer.class);
 *   squares.serve(job -> job.data() * job.data());
 *   assertEquals(49, squares.run(7, Integer.class, Duration.ofSeconds(30)));
 * }
 * }</pre>
 *
 * <p>The program {@code slotcast} must be installed, because it runs the nodes. The cluster stops and deletes its data
 * when you close it, or when the JVM dies.
 */
public final class TestCluster implements AutoCloseable {
  private final DevProcess dev;
  private final ClusterOptions options;
  private final JsonNode report;
  private final List<Slotcast> clients = new ArrayList<>();
  private boolean isStopped;

  private TestCluster(DevProcess dev, ClusterOptions options, JsonNode report) {
    this.dev = dev;
    this.options = options;
    this.report = report;
  }

  /** Starts three nodes, and waits until they are ready. */
  public static TestCluster start() {
    return start(ClusterOptions.builder().build());
  }

  /**
   * Starts a cluster, and waits until it is ready.
   *
   * @throws IllegalArgumentException if an option is wrong
   * @throws io.slotcast.SlotcastException if the program is missing, or the cluster does not start
   */
  public static TestCluster start(ClusterOptions options) {
    var dev = new DevProcess(Program.find(options.program, System.getenv(), Path.of("")), options.timeoutMs());
    try {
      return new TestCluster(dev, options, dev.ask(options.wire));
    } catch (RuntimeException error) {
      dev.stop();
      throw error;
    }
  }

  /** Returns the nodes of the cluster. */
  public List<TestNode> nodes() {
    return StreamSupport.stream(report.path("nodes").spliterator(), false).map(TestNode::of).toList();
  }

  /**
   * Returns the gRPC addresses of the nodes with commas between them. Pass them to {@link Slotcast#builder}, or put
   * them into the Spring property {@code slotcast.address}.
   */
  public String address() {
    return nodes().stream().map(TestNode::grpcAddress).collect(Collectors.joining(","));
  }

  /** Returns the URL of the first node for Redis clients, including the password. */
  public String redisUrl() {
    return report.path("redisUrl").asText();
  }

  /** Returns the temporary folder with the nodes' data, which is deleted when the cluster stops. */
  public Path dataDir() {
    return Path.of(report.path("dataDir").asText());
  }

  /** Returns a new client that is logged in. Stopping the cluster closes the client. */
  public Slotcast connect() {
    return connect(_ -> {});
  }

  /** Returns a new client as {@link #connect()} does, after your function has changed its settings. */
  public synchronized Slotcast connect(Consumer<Slotcast.Builder> settings) {
    checkRunning();
    Slotcast.Builder builder = Slotcast.builder(address());
    if (options.password() != null) builder.login(null, options.password());
    settings.accept(builder);
    Slotcast client = builder.connect();
    clients.add(client);
    return client;
  }

  /**
   * Kills the node that leads the shard of a key or queue with SIGKILL. The node restarts a second later.
   *
   * @return the node that was killed, once the shard has a leader again
   */
  public TestNode killLeader(String key) {
    return kill("key", key);
  }

  /** Kills the leader of a binary key's shard, as {@link #killLeader(String)} does. */
  public TestNode killLeader(byte[] key) {
    // Jackson writes bytes as Base64.
    return kill("keyBase64", key);
  }

  private TestNode kill(String field, Object key) {
    checkRunning();
    return TestNode.of(dev.ask(Map.of("command", "killLeader", field, Objects.requireNonNull(key, "key"))).get("node"));
  }

  /**
   * Closes the clients of {@link #connect}, which waits for their handlers. Then it ends the nodes and deletes their
   * data.
   */
  public void stop() {
    synchronized (this) {
      isStopped = true;
    }
    try {
      clients.forEach(Slotcast::close);
    } finally {
      dev.stop();
    }
  }

  /** Stops the cluster, as {@link #stop} does. */
  @Override
  public void close() {
    stop();
  }

  private synchronized void checkRunning() {
    if (isStopped) throw new IllegalStateException("the cluster is stopped");
  }
}
