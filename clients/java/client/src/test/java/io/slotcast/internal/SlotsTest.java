// The slots of keys, and the choice of nodes.

package io.slotcast.internal;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import slotcast.v1.TopologyOuterClass.SlotMoved;
import slotcast.v1.TopologyOuterClass.Topology;

class SlotsTest {
  private final Slots slots = new Slots(List.of("a:1", "b:1"));

  /** The first host leads the slots up to 99, and the second one the rest. */
  private static Topology topology(String first, String second) {
    var topology = Topology.newBuilder();
    for (String host : List.of(first, second)) {
      topology.addNodesBuilder().setNodeId(host).getGrpcBuilder().setHost(host).setPort(1);
    }
    topology.addShardsBuilder().setShardId(1).setLeaderNodeId(first).addRangesBuilder().setLast(99);
    topology.addShardsBuilder().setShardId(2).setLeaderNodeId(second).addRangesBuilder().setFirst(100).setLast(16383);
    return topology.build();
  }

  @Test
  void keysHaveTheSlotsOfRedis() {
    assertEquals(List.of(0x31c3, 12182, 5061, 0), Stream.of("123456789", "foo", "bar", "").map(Slots::of).toList());
  }

  @Test
  void onlyTheFirstHashTagCountsAndOnlyIfItIsNotEmpty() {
    assertEquals(Slots.of("bar"), Slots.of("}foo{bar}{zap}"));
    assertEquals(Slots.of("{bar"), Slots.of("foo{{bar}}zap"));
    assertEquals(Slots.of("ü"), Slots.of("é{ü}"));
    assertNotEquals(Slots.of("bar"), Slots.of("foo{}{bar}"));
  }

  @Test
  void withoutAMapItAsksTheSeedsThatHaveNotFailed() {
    assertEquals("a:1", slots.leaderOf(5));
    slots.avoid("a:1", true);
    assertEquals("b:1", slots.leaderOf(5));
  }

  @Test
  void theFirstTopologyGivesTheLeadersAndLaterOnesOnlyTheMembers() {
    slots.learn("b:1", topology("c", "::1"));
    assertEquals(List.of("c:1", "[::1]:1", "b:1"), Stream.of(99, 100, Slots.NONE).map(slots::leaderOf).toList());
    slots.learn("b:1", topology("d", "c"));
    assertEquals("c:1", slots.leaderOf(99));
    assertEquals(Set.of("a:1", "b:1", "c:1", "d:1"), Set.copyOf(slots.addresses()));
  }

  @Test
  void aRedirectChangesTheLeaderOfTheWholeShard() {
    slots.learn("a:1", topology("a", "b"));
    var moved = SlotMoved.newBuilder().setSlot(7).setShardId(1);
    assertFalse(slots.learnLeader(moved.build(), "a:1"));
    moved.getLeaderBuilder().setHost("c").setPort(1);
    assertTrue(slots.learnLeader(moved.build(), "a:1"));
    assertEquals(List.of("c:1", "b:1"), Stream.of(0, 100).map(slots::leaderOf).toList());
  }

  @Test
  void callsForPartitionsTakeTheSoundNodesInTurnAndAFailedOneLast() {
    slots.learn("a:1", topology("b", "c"));
    slots.avoid("a:1", true);
    var firstTries = Stream.generate(() -> slots.next(new HashSet<>())).limit(2).collect(Collectors.toSet());
    assertEquals(Set.of("b:1", "c:1"), firstTries);
    assertEquals("a:1", slots.next(new HashSet<>(firstTries)));
  }
}
