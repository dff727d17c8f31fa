// jedis' RedisSentinelClient, as sentinel.test.ts describes. It has no means to ask a replica.
//
//     java -cp program.jar Sentinel HOST:PORT[,HOST:PORT...] NAME

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.exceptions.JedisException;

public final class Sentinel {
  private static final long PAUSE_NS = 20_000_000;
  /** A TLS handshake of a new JVM on a busy machine. */
  private static final int TIMEOUT_MS = 20_000;

  public static void main(String[] args) throws Exception {
    var name = args[1];
    var config = DefaultJedisClientConfig.builder()
        .user(System.getenv("SLOTCAST_USER"))
        .password(System.getenv("SLOTCAST_PASSWORD"))
        .timeoutMillis(TIMEOUT_MS)
        .ssl(true)
        .sslSocketFactory(Program.trusting(System.getenv("SLOTCAST_CACERT")))
        .build();
    var leader = RedisSentinelClient.builder()
        .masterName("jobs")
        .sentinels(Stream.of(args[0].split(",")).map(HostAndPort::from).collect(Collectors.toSet()))
        .sentinelClientConfig(config)
        .clientConfig(config)
        .build();
    Set<String> popped = ConcurrentHashMap.newKeySet();
    Set<String> heard = ConcurrentHashMap.newKeySet();
    var acknowledged = new AtomicInteger();
    forever(() -> {
      leader.rpush(name + ":log", String.valueOf(acknowledged.get() + 1));
      acknowledged.incrementAndGet();
    });
    forever(() -> popped.add(leader.blpop(0, name + ":jobs").get(1)));
    forever(() -> leader.subscribe(new JedisPubSub() {
      @Override
      public void onMessage(String channel, String message) {
        heard.add(message);
      }
    }, name + ":news"));
    var lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = lines.readLine()) != null; ) {
      var step = line;
      var before = acknowledged.get();
      while (!(popped.contains(step) && heard.contains(step) && acknowledged.get() > before)) {
        again(() -> leader.rpush(name + ":jobs", step));
        again(() -> leader.publish(name + ":news", step));
      }
      again(() -> leader.set(name + ":acknowledged", acknowledged.toString()));
      System.out.println("{\"step\": \"" + step + "\"}");
    }
    System.exit(0);
  }

  private static void forever(Runnable work) {
    new Thread(() -> {
      while (true) again(work);
    }).start();
  }

  /** Runs it after a pause, until it succeeds. */
  private static void again(Runnable attempt) {
    while (true) {
      LockSupport.parkNanos(PAUSE_NS);
      try {
        attempt.run();
        return;
      } catch (JedisException error) {
        System.err.println(error);
      }
    }
  }
}
