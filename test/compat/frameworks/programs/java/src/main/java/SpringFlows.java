// The flows of Spring Data Redis, with Lettuce.

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import org.springframework.data.annotation.Id;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.stream.Consumer;
import org.springframework.data.redis.connection.stream.ReadOffset;
import org.springframework.data.redis.connection.stream.StreamOffset;
import org.springframework.data.redis.core.RedisKeyValueAdapter;
import org.springframework.data.redis.core.ScanOptions;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.script.RedisScript;
import org.springframework.data.redis.stream.StreamMessageListenerContainer;

final class SpringFlows {
  private final LettuceConnectionFactory factory = new LettuceConnectionFactory(configuration());
  private final StringRedisTemplate redis;

  SpringFlows() {
    factory.start();
    redis = new StringRedisTemplate(factory);
  }

  Map<String, Flows.Flow> all() {
    return Map.of(
        "map", this::map,
        "sorted-set", this::sortedSet,
        "script", this::script,
        "repository", this::repository,
        "cache", this::cache,
        "stream", this::stream);
  }

  private static RedisConfiguration configuration() {
    if (Flows.MODE.equals("cluster")) return new RedisClusterConfiguration(Flows.ADDRESSES);
    if (Flows.MODE.equals("sentinel")) {
      var sentinels = new RedisSentinelConfiguration(Flows.MASTER, Set.copyOf(Flows.ADDRESSES));
      sentinels.setDatabase(Flows.DATABASE);
      return sentinels;
    }
    String[] address = Flows.ADDRESSES.get(0).split(":");
    var single = new RedisStandaloneConfiguration(address[0], Integer.parseInt(address[1]));
    single.setDatabase(Flows.DATABASE);
    return single;
  }

  private void map(String name) {
    var hash = redis.<String, String>boundHashOps(name);
    Map<String, String> fields = new HashMap<>();
    for (int i = 0; i < 300; i++) fields.put("field" + i, String.valueOf(i));
    hash.putAll(fields);
    Flows.equal(hash.entries(), fields);
    Map<String, String> scanned = new HashMap<>();
    try (var cursor = hash.scan(ScanOptions.NONE)) {
      cursor.forEachRemaining(entry -> scanned.put(entry.getKey(), entry.getValue()));
    }
    Flows.equal(scanned, fields);
    Flows.equal(hash.increment("field1", 0.5), 1.5);
    Flows.equal(hash.putIfAbsent("field2", "x"), false);
    Flows.equal(hash.delete("field3", "absent"), 1L);
  }

  private void sortedSet(String name) {
    var set = redis.boundZSetOps(name);
    for (String member : List.of("a", "b", "c")) set.add(member, member.charAt(0));
    Flows.equal(set.incrementScore("a", 10.5), 107.5);
    Flows.equal(List.copyOf(set.rangeByScore(99, Double.POSITIVE_INFINITY)), List.of("c", "a"));
    Flows.equal(set.reverseRank("b"), 2L);
    Flows.equal(set.popMin(Duration.ofSeconds(10)).getScore(), 98.0);
  }

  /** Spring sends EVALSHA first, and EVAL after NOSCRIPT. */
  private void script(String name) {
    var release =
        RedisScript.of("return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) == 1", Boolean.class);
    Flows.equal(redis.opsForValue().setIfAbsent(name, "mine", Duration.ofHours(1)), true);
    Flows.equal(redis.execute(release, List.of(name), "theirs"), false);
    Flows.equal(redis.execute(release, List.of(name), "mine"), true);
    Flows.equal(redis.hasKey(name), false);
  }

  public record Order(@Id String id, String item, List<Integer> sizes) {}

  /** The adapter is what Spring's repositories store their entities with. */
  private void repository(String name) {
    var adapter = new RedisKeyValueAdapter(redis);
    var order = new Order(name, "shoes", List.of(41, 42));
    String keyspace = Order.class.getName();
    adapter.put(name, order, keyspace);
    Flows.equal(adapter.get(name, keyspace, Order.class), order);
    Flows.equal(adapter.delete(name, keyspace, Order.class), order);
    Flows.equal(adapter.contains(name, keyspace), false);
  }

  private void cache(String name) {
    var cache = RedisCacheManager.create(factory).getCache(name);
    Flows.equal(cache.get("key", () -> "computed"), "computed");
    Flows.equal(cache.get("key", () -> "computed again"), "computed");
    // Unlike clear, it waits until the keys are deleted.
    cache.invalidate();
    Flows.equal(cache.get("key"), null);
  }

  private void stream(String name) throws Exception {
    var streams = redis.<String, String>opsForStream();
    for (String n : List.of("1", "2")) streams.add(name, Map.of("n", n));
    streams.createGroup(name, ReadOffset.from("0"), "group");
    List<String> heard = new CopyOnWriteArrayList<>();
    var container = StreamMessageListenerContainer.create(factory);
    container.receive(
        Consumer.from("group", "one"),
        StreamOffset.create(name, ReadOffset.lastConsumed()),
        entry -> {
          streams.acknowledge("group", entry);
          heard.add(entry.getValue().get("n"));
        });
    container.start();
    Flows.reaches(() -> heard, List.of("1", "2"));
    Flows.equal(streams.pending(name, "group").getTotalPendingMessages(), 0L);
    container.stop();
  }
}
