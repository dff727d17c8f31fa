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
 * A cluster on free ports of 127.0.0.1, with its data in a temporary folder. The program {@code slotcast} runs it, and
 * ends it when it is closed or the JVM dies.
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

  public List<TestNode> nodes() {
    return StreamSupport.stream(report.path("nodes").spliterator(), false).map(TestNode::of).toList();
  }

  /** The gRPC addresses with commas between them, for {@link Slotcast#builder} or {@code slotcast.address}. */
  public String address() {
    return nodes().stream().map(TestNode::grpcAddress).collect(Collectors.joining(","));
  }

  /** The {@code redis://} URL of the first node, with the password. */
  public String redisUrl() {
    return report.path("redisUrl").asText();
  }

  /** The folder with the nodes' data. It is deleted when the cluster stops. */
  public Path dataDir() {
    return Path.of(report.path("dataDir").asText());
  }

  /** Makes a client that is logged in, and is closed with the cluster. */
  public Slotcast connect() {
    return connect(builder -> {});
  }

  /** Makes such a client with further settings, such as a mapper. */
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
   * Kills the node that leads the shard of a key or queue with SIGKILL. It is started again a second later.
   *
   * @return that node, once the shard has a leader again
   */
  public TestNode killLeader(String key) {
    return kill("key", key);
  }

  public TestNode killLeader(byte[] key) {
    // Jackson writes bytes as Base64.
    return kill("keyBase64", key);
  }

  private TestNode kill(String field, Object key) {
    checkRunning();
    return TestNode.of(dev.ask(Map.of("command", "killLeader", field, Objects.requireNonNull(key, "key"))).get("node"));
  }

  /** Closes the clients of {@link #connect}, which waits for their handlers. Then it ends the nodes. */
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

  /** Calls {@link #stop}. */
  @Override
  public void close() {
    stop();
  }

  private synchronized void checkRunning() {
    if (isStopped) throw new IllegalStateException("the cluster is stopped");
  }
}
