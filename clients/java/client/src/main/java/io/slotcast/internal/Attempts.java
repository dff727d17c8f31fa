// Repeats an operation for as long as that is safe and may help.

package io.slotcast.internal;

import io.slotcast.InDoubtException;
import io.slotcast.UnavailableException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

final class Attempts<T> implements Operation {
  /** A shard may forget a producer after 10 minutes, and would then apply its write again. */
  static final long DOUBT_MS_MAX = 9 * 60_000;

  final CompletableFuture<T> result = new CompletableFuture<>();

  private final Cluster cluster;
  private final Route route;
  private final Safety safety;
  private final Function<Node, CompletableFuture<T>> attempt;
  private @Nullable CompletableFuture<T> running;
  private @Nullable RuntimeException last;
  private @Nullable Long doubtSince;
  private boolean ended;

  /** The deadline runs from now, even if the start must wait. */
  Attempts(Cluster cluster, int slot, Safety safety, Duration deadline, Function<Node, CompletableFuture<T>> attempt) {
    this.cluster = cluster;
    this.safety = safety;
    this.attempt = attempt;
    route = new Route(cluster, slot);
    long ms = TimeUnit.MILLISECONDS.convert(deadline);
    Future<?> timer = cluster.after(ms, () -> giveUp(expired(ms)));
    cluster.operations.add(this);
    result.whenComplete((value, error) -> {
      timer.cancel(false);
      cluster.operations.remove(this);
      CompletableFuture<T> left = end();
      if (left != null && !left.isDone()) left.cancel(false);
    });
  }

  CompletableFuture<T> start() {
    next();
    return result;
  }

  private synchronized @Nullable CompletableFuture<T> end() {
    ended = true;
    return running;
  }

  private synchronized RuntimeException expired(long ms) {
    return expired(ms, last);
  }

  static RuntimeException expired(long ms, @Nullable RuntimeException last) {
    String text = "the deadline of " + ms + " ms has passed";
    return new UnavailableException(last == null ? text : text + ", after " + last.getMessage(), last);
  }

  private void next() {
    try {
      Node node = route.node();
      CompletableFuture<T> begun;
      synchronized (this) {
        if (ended) return;
        if (doubtSince != null && Cluster.now() - doubtSince > DOUBT_MS_MAX) throw expired(DOUBT_MS_MAX);
        begun = attempt.apply(node);
        running = begun;
      }
      begun.whenComplete((value, error) -> {
        if (error == null) result.complete(value);
        else failed(node, Errors.of(error));
      });
    } catch (RuntimeException error) {
      giveUp(error);
    }
  }

  private void failed(Node node, RuntimeException error) {
    if (Errors.isOutcome(error)) {
      result.completeExceptionally(error);
      return;
    }
    long wait;
    synchronized (this) {
      if (ended) return;
      running = null;
      if (safety != Safety.REPEATABLE && doubtSince == null && Errors.leavesDoubt(error)) doubtSince = Cluster.now();
      // A redirect must not hide why the leader that it names has failed.
      if (last == null || !(error instanceof Errors.Moved)) last = error;
      wait = route.learn(node, error);
      if (safety == Safety.ONCE && doubtSince != null) wait = Route.GIVE_UP;
    }
    if (wait == Route.GIVE_UP) giveUp(error);
    else cluster.after(wait, this::next);
  }

  @Override
  public void giveUp(RuntimeException error) {
    boolean inDoubt;
    synchronized (this) {
      inDoubt = end() != null && safety != Safety.REPEATABLE || doubtSince != null;
    }
    result.completeExceptionally(inDoubt ? new InDoubtException(error) : error);
  }
}
