// The flows of Redisson. Two clients stand for two processes.

import static java.util.concurrent.TimeUnit.HOURS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.redisson.Redisson;
import org.redisson.api.RateType;
import org.redisson.api.RedissonClient;
import org.redisson.api.TransactionOptions;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

final class RedissonFlows {
  /** The lease of a lock, which its owner renews after a third. */
  private static final long LEASE_MS = 6_000;

  private final RedissonClient one = connect();
  private final RedissonClient other = connect();

  Map<String, Flows.Flow> all() {
    return Map.of(
        "lock", this::lock,
        "lock-renewal", this::lockRenewal,
        "other-locks", this::otherLocks,
        "map", this::map,
        "map-cache", this::mapCache,
        "delayed-queue", this::delayedQueue,
        "sorted-set", this::sortedSet,
        "rate-limit", this::rateLimit,
        "topic", this::topic,
        "transaction", this::transaction);
  }

  private static RedissonClient connect() {
    String[] addresses = Flows.ADDRESSES.stream().map(address -> "redis://" + address).toArray(String[]::new);
    Config config = new Config().setLockWatchdogTimeout(LEASE_MS);
    var servers =
        switch (Flows.MODE) {
          case "cluster" -> config.useClusterServers().addNodeAddress(addresses);
          case "sentinel" ->
              config.useSentinelServers().setMasterName(Flows.MASTER).addSentinelAddress(addresses).setDatabase(Flows.DATABASE);
          default -> config.useSingleServer().setAddress(addresses[0]).setDatabase(Flows.DATABASE);
        };
    servers.setTimeout(Flows.WAIT_SECONDS * 1000);
    return Redisson.create(config);
  }

  /** Each client reads and writes a counter under the lock. An overlap would lose an increment. */
  private void lock(String name) {
    CompletableFuture.allOf(countUnderLock(one, name), countUnderLock(other, name)).join();
    Flows.equal(one.getAtomicLong(name + "-count").getAndAdd(0), 40L);
  }

  private static CompletableFuture<Void> countUnderLock(RedissonClient client, String name) {
    Runnable count =
        () -> {
          var lock = client.getLock(name);
          var counter = client.getAtomicLong(name + "-count");
          for (int i = 0; i < 20; i++) {
            lock.lock();
            // This read goes to a replica.
            counter.set(counter.get() + 1);
            lock.unlock();
          }
        };
    return CompletableFuture.runAsync(count, task -> new Thread(task).start());
  }

  private void lockRenewal(String name) throws Exception {
    RedissonClient dying = connect();
    dying.getLock(name).lock();
    Flows.equal(other.getLock(name).tryLock(LEASE_MS * 3 / 2, MILLISECONDS), false);
    dying.shutdown();
    Flows.equal(other.getLock(name).tryLock(Flows.WAIT_SECONDS, SECONDS), true);
  }

  private void otherLocks(String name) throws Exception {
    one.getReadWriteLock(name).readLock().lock(1, HOURS);
    Flows.equal(other.getReadWriteLock(name).writeLock().tryLock(), false);
    one.getReadWriteLock(name).readLock().unlock();
    Flows.equal(other.getReadWriteLock(name).writeLock().tryLock(), true);

    one.getFairLock(name + "-fair").lock(1, HOURS);
    var waiting = other.getFairLock(name + "-fair").lockAsync();
    one.getFairLock(name + "-fair").unlock();
    waiting.get(Flows.WAIT_SECONDS, SECONDS);

    one.getSemaphore(name + "-permits").trySetPermits(2);
    Flows.equal(one.getSemaphore(name + "-permits").tryAcquire(2), true);
    Flows.equal(other.getSemaphore(name + "-permits").tryAcquire(), false);
    one.getSemaphore(name + "-permits").release();
    Flows.equal(other.getSemaphore(name + "-permits").tryAcquire(), true);
  }

  private void map(String name) throws Exception {
    var map = one.<String, String>getMap(name, StringCodec.INSTANCE);
    Flows.equal(map.put("a", "1"), null);
    Flows.equal(map.put("a", "2"), "1");
    Flows.equal(map.putIfAbsent("a", "3"), "2");
    Flows.equal(map.replace("a", "2", "4"), true);
    for (int i = 0; i < 300; i++) map.fastPut("field" + i, "x");
    Flows.equal(map.remove("field0"), "x");
    Flows.equal(one.<String, Integer>getMap(name, StringCodec.INSTANCE).addAndGet("a", 1), 5);
    Flows.equal(other.getMap(name, StringCodec.INSTANCE).get("a"), "5");
    Flows.equal(map.keySet().stream().distinct().count(), 300L);
  }

  private void mapCache(String name) throws Exception {
    var cache = one.<String, String>getMapCache(name);
    cache.put("short", "1", 300, MILLISECONDS);
    cache.put("long", "2", 1, HOURS, 1, HOURS);
    Flows.reaches(() -> other.getMapCache(name).readAllMap(), Map.of("long", "2"));
  }

  @SuppressWarnings("deprecation")
  private void delayedQueue(String name) throws Exception {
    var delayed = one.getDelayedQueue(one.<String>getBlockingQueue(name));
    long since = System.currentTimeMillis();
    delayed.offer("far", 1, HOURS);
    delayed.offer("near", 500, MILLISECONDS);
    Flows.equal(other.getBlockingQueue(name).poll(Flows.WAIT_SECONDS, SECONDS), "near");
    Flows.equal(System.currentTimeMillis() - since >= 500, true);
    Flows.reaches(delayed::readAll, List.of("far"));
  }

  private void sortedSet(String name) throws Exception {
    var set = one.<String>getScoredSortedSet(name);
    set.addAll(Map.of("a", 1.5, "b", 2.0, "c", 3.0));
    Flows.equal(set.addScore("a", 10), 11.5);
    Flows.equal(set.rank("a"), 2);
    Flows.equal(set.pollFirst(), "b");
    Flows.equal(set.takeLast(), "a");
  }

  private void rateLimit(String name) {
    one.getRateLimiter(name).trySetRate(RateType.OVERALL, 3, Duration.ofHours(1));
    Flows.equal(one.getRateLimiter(name).tryAcquire(2), true);
    Flows.equal(other.getRateLimiter(name).tryAcquire(2), false);
    Flows.equal(other.getRateLimiter(name).tryAcquire(), true);
  }

  private void topic(String name) throws Exception {
    List<String> heard = new CopyOnWriteArrayList<>();
    other.getReliableTopic(name).addListener(String.class, (channel, message) -> heard.add(message));
    for (String message : List.of("a", "b")) one.getReliableTopic(name).publish(message);
    Flows.reaches(() -> heard, List.of("a", "b"));
  }

  private void transaction(String name) throws Exception {
    var options =
        TransactionOptions.defaults().timeout(Flows.WAIT_SECONDS, SECONDS).responseTimeout(Flows.WAIT_SECONDS, SECONDS);
    var transaction = one.createTransaction(options);
    transaction.getMap(name).put("a", "1");
    Flows.equal(other.getMap(name).get("a"), null);
    transaction.commit();
    Flows.equal(other.getMap(name).get("a"), "1");
  }
}
