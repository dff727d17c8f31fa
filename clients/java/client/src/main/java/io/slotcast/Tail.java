// Reads a stream without a group, from the last ID that it has handled.

package io.slotcast;

import io.slotcast.internal.Cluster;
import io.slotcast.internal.Command;
import io.slotcast.internal.Commands;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;

final class Tail extends Subscription {
  private static final int COUNT = 100;
  /** A finite wait starts the count of failures anew. */
  private static final int BLOCK_MS = 30_000;

  private final Commands commands;
  private final String stream;
  private final String from;
  private final Handler<Entry> handler;

  Tail(Cluster cluster, Commands commands, String stream, String from, Handler<Entry> handler) {
    super(cluster, "the reader of " + stream);
    this.commands = commands;
    this.stream = stream;
    this.from = from;
    this.handler = Objects.requireNonNull(handler, "handler");
  }

  /** It turns $ into an ID, since each repetition of a read from $ would skip entries. */
  @Override
  void begin() {
    boolean onlyNew = from.equals("$");
    fetch(Command.of("XREAD", "COUNT", 1, "STREAMS", stream, onlyNew ? "+" : from), entries -> {
      ready.complete(null);
      read(onlyNew ? lastId(entries, "0") : from);
    });
  }

  private void read(String after) {
    fetch(Command.of("XREAD", "COUNT", COUNT, "BLOCK", BLOCK_MS, "STREAMS", stream, after),
        entries -> dispatch(() -> handle(entries), () -> read(lastId(entries, after))));
  }

  private static String lastId(List<Entry> entries, String otherwise) {
    return entries.isEmpty() ? otherwise : entries.getLast().id();
  }

  private void fetch(Command command, Consumer<List<Entry>> then) {
    ask(commands, command, (reply, error) -> {
      if (error != null) throw error;
      then.accept(reply.hasMap() ? Entry.listOf(reply.getMap().getPairs(0).getValue()) : List.of());
    });
  }

  private void handle(List<Entry> entries) {
    for (Entry entry : entries) {
      if (stopping) return;
      try {
        handler.handle(entry);
      } catch (Exception | Error error) {
        post(() -> fail(new SlotcastException("the handler has failed at " + entry.id() + ": " + error, error)));
        return;
      }
    }
  }
}
