// Repeats an operation for as long as that is safe and may help.

package io.slotcast.internal;

import io.slotcast.ClosedException;
import io.slotcast.InDoubtException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

final class Attempts<T> implements Operation {
  final CompletableFuture<T> result = new CompletableFuture<>();

  private final Cluster cluster;
  private final Route route;
  private final Safety safety;
  private final boolean isFlushed;
  private final Function<Node, CompletableFuture<T>> attempt;
  private @Nullable CompletableFuture<T> running;
  private @Nullable RuntimeException last;
  /** When the first attempt with an unknown outcome was sent. */
  private @Nullable SendTime doubtSince;
  private boolean ended;

  /** The deadline runs from now, even if the start must wait. */
  Attempts(Cluster cluster, int slot, Safety safety, Duration deadline, boolean isFlushed,
      Function<Node, CompletableFuture<T>> attempt) {
    this.cluster = cluster;
    this.safety = safety;
    this.isFlushed = isFlushed;
    this.attempt = attempt;
    route = new Route(cluster, slot);
    long ms = TimeUnit.MILLISECONDS.convert(deadline);
    Future<?> timer = cluster.after(ms, () -> giveUp(expired(ms)));
    cluster.operations.add(this);
    result.whenComplete((_, _) -> {
      timer.cancel(false);
      cluster.operations.remove(this);
      CompletableFuture<T> left = end();
      if (left != null && !left.isDone()) left.cancel(false);
    });
    if (!isFlushed && cluster.isClosing()) giveUp(new ClosedException());
  }

  CompletableFuture<T> start() {
    next();
    return result;
  }

  private synchronized @Nullable CompletableFuture<T> end() {
    ended = true;
    return running;
  }

  /** A wait for room may have used up a part of the client's deadline. */
  private synchronized RuntimeException expired(long ms) {
    return Errors.expired(Math.max(ms, cluster.deadline().toMillis()), last);
  }

  private void next() {
    try {
      Node node = route.node();
      CompletableFuture<T> begun;
      SendTime sentAt = SendTime.now();
      synchronized (this) {
        if (ended) return;
        if (doubtSince != null && doubtSince.mayBeForgotten()) throw SendTime.forgotten(last);
        begun = attempt.apply(node);
        running = begun;
      }
      begun.whenComplete((value, error) -> {
        if (error == null) result.complete(value);
        else failed(node, sentAt, Errors.of(error));
      });
    } catch (RuntimeException error) {
      giveUp(error);
    }
  }

  private void failed(Node node, SendTime sentAt, RuntimeException error) {
    if (Errors.isOutcome(error)) {
      result.completeExceptionally(error);
      return;
    }
    long wait;
    synchronized (this) {
      if (ended) return;
      running = null;
      if (safety != Safety.REPEATABLE && doubtSince == null && Errors.leavesDoubt(error)) doubtSince = sentAt;
      // A redirect must not hide why the leader that it names has failed.
      if (last == null || !(error instanceof Errors.Moved)) last = error;
      wait = route.learn(node, error);
      if (safety == Safety.ONCE && doubtSince != null) wait = Route.GIVE_UP;
    }
    if (wait == Route.GIVE_UP) giveUp(error);
    else cluster.after(wait, this::next);
  }

  @Override
  public boolean isFlushed() {
    return isFlushed;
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
