// The entries that a consumer holds: it renews them, settles them, and gives them back.

package io.slotcast;

import io.slotcast.internal.Cluster;
import io.slotcast.internal.Command;
import io.slotcast.internal.Commands;
import io.slotcast.internal.Errors;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import slotcast.v1.Consume.ConsumedEntry;
import slotcast.v1.ReplyOuterClass.Reply;

final class Leases {
  private static final int IDS_PER_COMMAND = 1000;
  private static final int REASON_BYTES_MAX = 256;
  private static final int FINISHED_KEPT = 2048;

  private final Commands commands;
  private final ConsumeOptions options;
  private final Map<String, Delivery> held = new HashMap<>();
  /** The last deliveries that were finished: a resumed call may have read them just before their acks. */
  private final Map<String, Long> finished = new LinkedHashMap<>();
  private volatile boolean managed;

  Leases(Commands commands, ConsumeOptions options) {
    this.commands = commands;
    this.options = options;
  }

  /** Returns null for an entry that a resumed call sends again. */
  synchronized @Nullable Delivery admit(ConsumedEntry found) {
    managed = found.hasLease();
    var delivery = new Delivery(this, found);
    String id = delivery.entry().id();
    Delivery earlier = held.get(id);
    if (earlier != null && (earlier.settling == null || earlier.counted == delivery.counted)) {
      earlier.counted = delivery.counted;
      earlier.arrivals++;
      return null;
    }
    if (managed && found.getRedelivered() && isFinished(id, delivery.counted)) return null;
    held.put(id, delivery);
    return delivery;
  }

  /** Ends the renewals of an entry. */
  synchronized void release(Delivery delivery) {
    String id = delivery.entry().id();
    if (!held.remove(id, delivery)) return;
    finished.remove(id);
    finished.put(id, delivery.counted);
    if (finished.size() - FINISHED_KEPT > options.concurrency()) finished.remove(finished.keySet().iterator().next());
  }

  private boolean isFinished(String id, long deliveries) {
    return finished.getOrDefault(id, -1L) == deliveries;
  }

  boolean ack(Delivery delivery) {
    return settle(delivery, Command.of("XACK", options.stream(), options.group(), delivery.entry().id()), true);
  }

  boolean nack(Delivery delivery, String mode, String reason) {
    List<?> more = reason.isEmpty() ? List.of() : List.of("REASON", shorten(reason));
    // The node knows only the consumer's name, so the nack of a lost entry would fail a later delivery to it.
    return settle(delivery, xnack(mode, List.of(delivery.entry().id()), more), false);
  }

  private boolean settle(Delivery delivery, Command command, boolean evenIfLost) {
    var settling = new CompletableFuture<Void>();
    synchronized (this) {
      if (!evenIfLost && held.get(delivery.entry().id()) != delivery) return false;
      delivery.settling = settling;
    }
    try {
      long count = ask(command).getInteger();
      release(delivery);
      return count > 0;
    } finally {
      synchronized (this) {
        delivery.settling = null;
      }
      settling.complete(null);
    }
  }

  /** An entry is lost only when a node says so. The clock cannot tell, since an election extends leases. */
  void renew() {
    Map<Delivery, Integer> arrivals = new HashMap<>();
    synchronized (this) {
      held.values().forEach(delivery -> arrivals.put(delivery, delivery.arrivals));
    }
    inParts(List.copyOf(arrivals.keySet()), some -> {
      Set<String> kept = claimOwned(some.stream().map(delivery -> delivery.entry().id()).toList());
      synchronized (this) {
        for (Delivery delivery : some) {
          String id = delivery.entry().id();
          // An entry that has arrived again meanwhile has a new lease.
          if (kept.contains(id) || delivery.settling != null || delivery.arrivals != arrivals.get(delivery)) continue;
          if (held.remove(id, delivery)) delivery.lost = true;
        }
      }
    });
  }

  private Set<String> claimOwned(List<String> ids) {
    List<Object> words = new ArrayList<>(List.of("XCLAIM", options.stream(), options.group(), options.consumer(), 0));
    words.addAll(ids);
    Collections.addAll(words, "JUSTID", "OWNED");
    try {
      Reply reply = ask(Command.of(words.toArray()).repeatable());
      return Replies.items(reply).stream().map(Replies::text).collect(Collectors.toSet());
    } catch (ReplyException error) {
      if (Errors.hasCode(error, "NOGROUP", "WRONGTYPE")) return Set.of();
      throw error;
    }
  }

  /** Returns the entries that the node read for this consumer, but no handler got. */
  void giveBack() {
    // This write follows the node's last read in the log. A plain group refuses it, and its entries stay pending.
    claimOwned(List.of("0-0"));
    managed = true;
    String from = "-";
    List<Reply> rows;
    do {
      rows = Replies.items(ask(
          Command.of("XPENDING", options.stream(), options.group(), from, "+", IDS_PER_COMMAND, options.consumer())));
      List<String> strays = new ArrayList<>();
      synchronized (this) {
        for (Reply row : rows) {
          String id = Replies.text(row.getArray().getItems(0));
          if (!held.containsKey(id) && !isFinished(id, row.getArray().getItems(3).getInteger())) strays.add(id);
          from = "(" + id;
        }
      }
      if (!strays.isEmpty()) ask(xnack("SILENT", strays, List.of()));
    } while (rows.size() == IDS_PER_COMMAND);
  }

  /** Passes on the entries of handlers that outlast the shutdown, and waits for the acks that are under way. */
  void abandon() {
    List<String> begun = new ArrayList<>();
    List<String> untouched = new ArrayList<>();
    List<CompletableFuture<?>> settling = new ArrayList<>();
    synchronized (this) {
      for (Delivery delivery : List.copyOf(held.values())) {
        if (delivery.settling != null) {
          settling.add(delivery.settling);
        } else {
          release(delivery);
          delivery.lost = true;
          (delivery.begun ? begun : untouched).add(delivery.entry().id());
        }
      }
    }
    settling.forEach(CompletableFuture::join);
    if (!managed) return;
    inParts(begun, some -> ask(xnack("FAIL", some, List.of("DELAY", 0, "REASON", "stopped"))));
    inParts(untouched, some -> ask(xnack("SILENT", some, List.of())));
  }

  private Command xnack(String mode, List<String> ids, List<?> ifManaged) {
    List<Object> words = new ArrayList<>(List.of("XNACK", options.stream(), options.group(), mode, "IDS", ids.size()));
    words.addAll(ids);
    if (managed) {
      words.addAll(ifManaged);
      Collections.addAll(words, "OWNER", options.consumer());
    }
    return Command.of(words.toArray());
  }

  private Reply ask(Command command) {
    return Cluster.await(commands.run(command));
  }

  private static <T> void inParts(List<T> all, Consumer<List<T>> action) {
    for (int i = 0; i < all.size(); i += IDS_PER_COMMAND) {
      action.accept(all.subList(i, Math.min(i + IDS_PER_COMMAND, all.size())));
    }
  }

  /** Valid UTF-8 that the node need not cut. */
  private static byte[] shorten(String reason) {
    ByteBuffer bytes = ByteBuffer.allocate(REASON_BYTES_MAX);
    StandardCharsets.UTF_8.newEncoder().onMalformedInput(CodingErrorAction.REPLACE)
        .encode(CharBuffer.wrap(reason), bytes, true);
    return Arrays.copyOf(bytes.array(), bytes.position());
  }
}
