// A producer: it numbers writes, so that a shard recognizes one that is sent again.

package io.slotcast.internal;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import slotcast.v1.ProducerOuterClass.Producer;

final class Marks {
  /** A shard forgets the reply to a write if too many later ones overtake it. */
  private static final int WINDOW = 511;

  private final String id = "java-" + UUID.randomUUID();
  private final TreeSet<Long> unanswered = new TreeSet<>();
  private final Map<CompletableFuture<?>, Consumer<Producer>> waiting = new LinkedHashMap<>();
  private long last;
  private boolean starting;

  /** Starts a write once the oldest unanswered one is near enough, unless it has ended by then. */
  void admit(CompletableFuture<?> result, Consumer<Producer> start) {
    change(() -> waiting.put(result, mark -> {
      result.whenComplete((_, _) -> change(() -> unanswered.remove(mark.getSequence())));
      start.accept(mark);
    }));
    result.whenComplete((_, _) -> change(() -> waiting.remove(result)));
  }

  /** One thread at a time starts writes, which keeps their order without holding the lock. */
  private void change(Runnable change) {
    synchronized (this) {
      change.run();
      if (starting) return;
      starting = true;
    }
    for (Runnable start = next(); start != null; start = next()) start.run();
  }

  private synchronized @Nullable Runnable next() {
    starting = !waiting.isEmpty() && (unanswered.isEmpty() || last + 1 - unanswered.first() < WINDOW);
    if (!starting) return null;
    Consumer<Producer> start = waiting.remove(waiting.keySet().iterator().next());
    unanswered.add(++last);
    Producer mark = markOf(last);
    return () -> start.accept(mark);
  }

  /** A new mark for a write that was admitted. It does not wait, because later writes may be waiting for this one. */
  synchronized Producer another() {
    return markOf(++last);
  }

  private Producer markOf(long sequence) {
    return Producer.newBuilder().setProducerId(id).setEpoch(1).setSequence(sequence).build();
  }
}
