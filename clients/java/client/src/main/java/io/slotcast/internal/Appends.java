// The lanes of a client's streams, and the bound on what waits in them.

package io.slotcast.internal;

import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import slotcast.v1.ReplyOuterClass.Reply;

/** Gathers the appends to each stream into batches. */
public final class Appends {
  /** The memory of unanswered asynchronous appends. */
  static final int ROOM_BYTES = 64 << 20;

  final Cluster cluster;
  final Commands commands;
  final Semaphore room = new Semaphore(ROOM_BYTES, true);
  /** A stream has a lane only while it has unanswered appends. */
  final Map<String, Lane> lanes = new ConcurrentHashMap<>();

  public Appends(Cluster cluster, Commands commands) {
    this.cluster = cluster;
    this.commands = commands;
  }

  /**
   * Returns the future of the entry's ID.
   *
   * @param isAsync the future goes to the user. Otherwise a thread of gRPC completes it
   */
  public CompletableFuture<String> add(String stream, Map<String, ?> fields, boolean isAsync) {
    long since = Cluster.now();
    Writes.Period period = null;
    Append append;
    try {
      period = cluster.writes.begin(1);
      append = new Append(cluster.callbacks, period, since, Command.xadd(stream, fields), isAsync);
      if (isAsync) cluster.takeRoom(room, append.room, since);
    } catch (RuntimeException | Error error) {
      if (period != null) period.end(1);
      if (Errors.failsFuture(error)) return CompletableFuture.failedFuture(error);
      throw error;
    }
    Lane lane;
    do {
      lane = lanes.get(stream);
      if (lane == null) lane = lanes.computeIfAbsent(stream, key -> new Lane(this, key));
    } while (!lane.add(append));
    return isAsync ? cluster.callbacks.pace(append) : append;
  }

  /** Runs a command. A write goes after the earlier appends to its first key. */
  public CompletableFuture<Reply> runInTurn(Command command) {
    boolean mayFollow = command.safety() == Safety.MARKED && !command.blocks() && !lanes.isEmpty();
    Lane lane = mayFollow ? lanes.get(command.key().toStringUtf8()) : null;
    return lane == null ? commands.run(command) : commands.run(command, cluster.deadline(), lane::follow);
  }
}
