// The client's slot map: the nodes, and who leads which slot.

package io.slotcast.internal;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import slotcast.v1.TopologyOuterClass.Endpoint;
import slotcast.v1.TopologyOuterClass.Shard;
import slotcast.v1.TopologyOuterClass.SlotMoved;
import slotcast.v1.TopologyOuterClass.SlotRange;
import slotcast.v1.TopologyOuterClass.Topology;

/** It begins with the seeds. The first topology fills it, and redirects keep it up to date. */
public final class Slots {
  /** In place of a slot: one node that works. */
  public static final int NONE = -1;
  /** In place of a slot: the nodes in turn. */
  public static final int EVERY = -2;
  private static final int COUNT = 16384;
  /** A node that failed is asked for directions only if no other is left. */
  private static final long SHUN_MS = 5000;
  /** It gets no turn for longer, since each try of one that hangs costs seconds. */
  private static final long NO_TURN_MS = 30_000;
  /** A slot map outranks older ones only for a while, since a cluster that is set up anew counts from the start. */
  private static final long EPOCH_MS = 3000;
  private static final long NEVER = Long.MIN_VALUE / 2;

  private final List<String> seeds;
  /** When each address last failed. The first that is not shunned gets what has no known leader. */
  private final Map<String, Long> guides = new LinkedHashMap<>();
  private final int[] shards = new int[COUNT];
  private final Map<Integer, String> leaders = new HashMap<>();
  private int turn = ThreadLocalRandom.current().nextInt();
  private long epoch;
  private long epochAt = NEVER;
  private volatile boolean hasMap;

  Slots(List<String> seeds) {
    this.seeds = seeds;
    seeds.forEach(seed -> guides.put(seed, NEVER));
  }

  public static int of(String key) {
    return of(ByteString.copyFromUtf8(key));
  }

  /** The CRC16 of the key, or of its hash tag. */
  public static int of(ByteString key) {
    String bytes = key.toString(StandardCharsets.ISO_8859_1);
    int open = bytes.indexOf('{');
    int close = bytes.indexOf('}', open);
    if (open >= 0 && close > open + 1) bytes = bytes.substring(open + 1, close);
    int crc = 0;
    for (int i = 0; i < bytes.length(); i++) {
      crc ^= bytes.charAt(i) << 8;
      for (int bit = 0; bit < 8; bit++) crc = (crc & 0x8000) == 0 ? crc << 1 : crc << 1 ^ 0x1021;
    }
    return crc & COUNT - 1;
  }

  boolean hasMap() {
    return hasMap;
  }

  /** Takes the members of each topology, and the leaders of the first one. */
  synchronized void learn(String teller, Topology topology) {
    if (!hasMap) start(teller, topology);
    learnMembers(topology);
  }

  private void start(String teller, Topology topology) {
    hasMap = true;
    guides.clear();
    guides.put(teller, NEVER);
    for (Shard shard : topology.getShardsList()) {
      shard.getRangesList().forEach(range -> assign(range, shard.getShardId()));
      for (var member : topology.getNodesList()) {
        if (member.hasGrpc() && member.getNodeId().equals(shard.getLeaderNodeId())) {
          leaders.put(shard.getShardId(), addressOf(member.getGrpc()));
        }
      }
    }
  }

  private void learnMembers(Topology topology) {
    Set<String> addresses = new LinkedHashSet<>(seeds);
    for (var member : topology.getNodesList()) {
      if (member.hasGrpc()) addresses.add(addressOf(member.getGrpc()));
    }
    guides.keySet().retainAll(addresses);
    addresses.forEach(address -> guides.putIfAbsent(address, NEVER));
  }

  /** Takes a redirect, and tells whether it leads anywhere. */
  synchronized boolean learnLeader(SlotMoved moved, String teller) {
    if (!moved.hasLeader()) {
      avoid(teller, false);
      return false;
    }
    if (moved.getConfigEpoch() < epoch && Cluster.now() - epochAt < EPOCH_MS) return false;
    epoch = moved.getConfigEpoch();
    epochAt = Cluster.now();
    shards[moved.getSlot()] = moved.getShardId();
    if (moved.hasRange()) assign(moved.getRange(), moved.getShardId());
    leaders.put(moved.getShardId(), addressOf(moved.getLeader()));
    guides.putIfAbsent(addressOf(moved.getLeader()), NEVER);
    return true;
  }

  /** Sends the next attempts to another node, which will name the leader. */
  public synchronized void avoid(String address, boolean failed) {
    leaders.values().removeIf(address::equals);
    Long failedAt = guides.remove(address);
    if (failedAt != null) guides.put(address, failed ? Cluster.now() : failedAt);
  }

  public synchronized List<String> addresses() {
    return List.copyOf(guides.keySet());
  }

  public synchronized int shardOf(int slot) {
    return slot < 0 ? 0 : shards[slot];
  }

  /** The address of a slot's leader, or of a node that may know it. */
  public synchronized String leaderOf(int slot) {
    String leader = slot < 0 ? null : leaders.get(shards[slot]);
    if (leader != null) return leader;
    List<String> all = addresses();
    return all.stream().filter(each -> Cluster.now() - guides.get(each) > SHUN_MS).findFirst().orElse(all.get(0));
  }

  /** Takes the nodes in turn. It prefers those that are not yet tried, and then those that have not failed. */
  synchronized String next(Set<String> tried) {
    if (tried.containsAll(guides.keySet())) tried.clear();
    List<String> left = guides.keySet().stream().filter(each -> !tried.contains(each)).toList();
    List<String> sound = left.stream().filter(each -> Cluster.now() - guides.get(each) > NO_TURN_MS).sorted().toList();
    String address = sound.isEmpty() ? left.get(0) : sound.get(Math.floorMod(turn++, sound.size()));
    tried.add(address);
    return address;
  }

  private void assign(SlotRange range, int shard) {
    Arrays.fill(shards, range.getFirst(), range.getLast() + 1, shard);
  }

  private static String addressOf(Endpoint endpoint) {
    String host = endpoint.getHost();
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + endpoint.getPort();
  }
}
