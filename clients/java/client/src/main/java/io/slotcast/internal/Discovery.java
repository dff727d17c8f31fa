// The first contact with a cluster: asks all seeds until one sends the slot map, or all fail.

package io.slotcast.internal;

import io.slotcast.ReplyException;
import io.slotcast.UnavailableException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

final class Discovery {
  /** Another node may be ahead of one that refuses the login. */
  private static final long REFUSAL_MS = 2000;
  private static final long RETRY_MS = 100;

  private final Cluster cluster;
  private final CompletableFuture<Void> found = new CompletableFuture<>();
  private final Map<String, RuntimeException> errors = new LinkedHashMap<>();
  private int failed;

  Discovery(Cluster cluster) {
    this.cluster = cluster;
  }

  synchronized CompletableFuture<Void> start(List<String> seeds) {
    seeds.forEach(seed -> errors.put(seed, new Errors.Link(seed, "the node does not answer", false)));
    seeds.forEach(this::ask);
    cluster.after(cluster.deadline().toMillis(), this::fail);
    return found;
  }

  private void ask(String seed) {
    if (found.isDone()) return;
    cluster.node(seed).learnTopology().whenComplete((_, error) -> {
      if (error == null) found.complete(null);
      else failed(seed, Errors.of(error));
    });
  }

  private synchronized void failed(String seed, RuntimeException error) {
    errors.put(seed, error);
    // A call that has begun and then broken may have met a proxy, which can get its route back.
    boolean passes =
        error instanceof Errors.Link link ? link.sent : error instanceof ReplyException && Errors.passes(error);
    if (passes) cluster.after(RETRY_MS, () -> ask(seed));
    else if (++failed == errors.size()) fail();
    else if (error instanceof ReplyException) cluster.after(REFUSAL_MS, this::fail);
  }

  private synchronized void fail() {
    String reasons = errors.values().stream().map(Throwable::getMessage).collect(Collectors.joining("; "));
    found.completeExceptionally(errors.values().stream()
        .filter(error -> error instanceof ReplyException && !Errors.passes(error))
        .findFirst()
        .orElseGet(() -> new UnavailableException(
            "no cluster answers: " + reasons + " (is this the gRPC port, and do both sides agree on TLS?)", null)));
  }
}
