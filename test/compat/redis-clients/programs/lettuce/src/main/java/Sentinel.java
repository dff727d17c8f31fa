// Lettuce's Sentinel connections and its MasterReplica connection, as sentinel.test.ts describes.
//
//     java -jar program.jar HOST:PORT[,HOST:PORT...] NAME
//
// For the line `without PORT` it waits until MasterReplica has dropped the node with that port, and reads at a replica.

import io.lettuce.core.ClientOptions;
import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.SslOptions;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import io.lettuce.core.models.role.RedisNodeDescription;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import java.io.BufferedReader;
import java.io.File;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

public final class Sentinel {
  private static final long PAUSE_NS = 20_000_000;
  /** A TLS handshake of a new JVM on a busy machine. */
  private static final Duration TIMEOUT = Duration.ofSeconds(20);
  private static final String WITHOUT = "without ";

  /** Reads from replicas, and remembers which nodes Lettuce has offered. */
  private static final class Replicas extends ReadFrom {
    volatile List<Integer> ports = List.of();

    @Override
    public List<RedisNodeDescription> select(Nodes nodes) {
      ports = nodes.getNodes().stream().map(node -> node.getUri().getPort()).toList();
      return ReadFrom.REPLICA.select(nodes);
    }
  }

  public static void main(String[] args) throws Exception {
    var name = args[1];
    var uri = uriOf(args[0]);
    var client = RedisClient.create();
    var trust = SslOptions.builder().trustManager(new File(System.getenv("SLOTCAST_CACERT"))).build();
    client.setOptions(ClientOptions.builder().sslOptions(trust).build());
    var leader = client.connect(uri).sync();
    var reader = client.connect(uri).sync();
    var subscriber = client.connectPubSub(uri);
    var replicas = new Replicas();
    var connection = MasterReplica.connect(client, StringCodec.UTF8, uri);
    connection.setReadFrom(replicas);
    connection.setTimeout(Duration.ofSeconds(1));
    var routed = connection.sync();
    Set<String> popped = ConcurrentHashMap.newKeySet();
    Set<String> heard = ConcurrentHashMap.newKeySet();
    var acknowledged = new AtomicInteger();
    subscriber.addListener(new RedisPubSubAdapter<>() {
      @Override
      public void message(String channel, String message) {
        heard.add(message);
      }
    });
    subscriber.sync().subscribe(name + ":news");
    forever(() -> {
      leader.rpush(name + ":log", String.valueOf(acknowledged.get() + 1));
      acknowledged.incrementAndGet();
    });
    forever(() -> {
      var job = reader.blpop(10, name + ":jobs");
      if (job != null) popped.add(job.getValue());
    });
    var lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = lines.readLine()) != null; ) {
      var step = line;
      var before = acknowledged.get();
      until(() -> {
        leader.rpush(name + ":jobs", step);
        leader.publish(name + ":news", step);
        return popped.contains(step) && heard.contains(step) && acknowledged.get() > before;
      });
      var count = acknowledged.toString();
      // MasterReplica acts five seconds after an event, so only one change of the leader waits for it.
      var writer = step.equals("killed") ? routed : leader;
      until(() -> writer.set(name + ":acknowledged", count) != null);
      var gone = step.startsWith(WITHOUT) ? Integer.parseInt(step.substring(WITHOUT.length())) : 0;
      if (step.equals("calm") || gone != 0)
        until(() -> count.equals(routed.get(name + ":acknowledged")) && !replicas.ports.contains(gone));
      if (step.equals("calm") && replicas.ports.size() != 3) throw new IllegalStateException("knows " + replicas.ports);
      System.out.println("{\"step\": \"" + step + "\"}");
    }
    System.exit(0);
  }

  private static RedisURI uriOf(String addresses) {
    var uri = RedisURI.builder()
        .withSentinelMasterId("jobs")
        .withAuthentication(System.getenv("SLOTCAST_USER"), System.getenv("SLOTCAST_PASSWORD"))
        .withTimeout(TIMEOUT);
    for (var address : addresses.split(","))
      uri.withSentinel(RedisURI.create("rediss://" + System.getenv("SLOTCAST_SENTINEL_PASSWORD") + "@" + address));
    return uri.withSsl(true).build();
  }

  private static void forever(Runnable work) {
    var thread = new Thread(() -> until(() -> {
      work.run();
      return false;
    }));
    thread.setDaemon(true);
    thread.start();
  }

  /** Runs it after a pause, until it returns true. */
  private static void until(BooleanSupplier attempt) {
    while (true) {
      LockSupport.parkNanos(PAUSE_NS);
      try {
        if (attempt.getAsBoolean()) return;
      } catch (RedisException error) {
        System.err.println(error);
      }
    }
  }
}
