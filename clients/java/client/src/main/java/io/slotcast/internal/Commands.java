// Runs commands through failovers, with marks that make writes exactly-once.

package io.slotcast.internal;

import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import slotcast.v1.CommandServiceOuterClass.Call;
import slotcast.v1.ReplyOuterClass.Reply;

/** Keeps writes apart that would hold each other up. A write keeps its producer if its slot moves. */
public final class Commands {
  private static final int SPARES_MAX = 1024;
  private static final Set<String> SMALL_REPLIES = Set.of("XADD", "XACK", "XNACK");

  /** A shard without a leader must not stall the others, and large replies must not push small ones out of memory. */
  private record Kind(int shard, boolean small) {}

  private final Cluster cluster;
  private final Map<Kind, Marks> producers = new ConcurrentHashMap<>();
  /** For blocking writes, which may stay unanswered for any time. */
  private final Queue<Marks> spares = new LinkedBlockingQueue<>(SPARES_MAX);

  public Commands(Cluster cluster) {
    this.cluster = cluster;
  }

  public CompletableFuture<Reply> run(Command command) {
    return run(command, cluster.deadline());
  }

  public CompletableFuture<Reply> run(Command command, Duration limit) {
    return run(command, limit, Runnable::run);
  }

  /** @param turn starts a marked write when it may go */
  CompletableFuture<Reply> run(Command command, Duration limit, Executor turn) {
    Call.Builder call = Call.newBuilder().addAllArgv(command.argv());
    var attempts = new Attempts<Reply>(cluster, command.slot(), command.safety(), limit, false,
        node -> command.blocks() ? Session.runAlone(node, call) : node.sharedSession().run(call));
    if (command.safety() != Safety.MARKED) return attempts.start();
    Marks marks = command.blocks()
        ? Objects.requireNonNullElseGet(spares.poll(), Marks::new)
        : marksOf(command.slot(), SMALL_REPLIES.contains(command.name()));
    turn.execute(() -> marks.admit(attempts.result, mark -> {
      call.setProducer(mark);
      attempts.start();
    }));
    if (command.blocks()) attempts.result.whenComplete((_, _) -> spares.offer(marks));
    return attempts.result;
  }

  Marks marksOf(int slot, boolean hasSmallReplies) {
    return producers.computeIfAbsent(new Kind(cluster.slots.shardOf(slot), hasSmallReplies), _ -> new Marks());
  }
}
