// Takes one job through the middleware of adding.

package io.slotcast.jobs;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobOuterClass;

/** Middleware only prepares the job and leaves callbacks, so the job is then batched like any other. */
final class AddChain {
  private final List<JobMiddleware> middleware;
  private final OutgoingJob job;
  /** The stages that middleware has got, the innermost first. */
  private final Deque<Stage<AddedJob>> stages = new ArrayDeque<>();
  private volatile @Nullable Thread preparing;
  private JobOuterClass.@Nullable NewJob sealed;
  private @Nullable Throwable refusal;

  AddChain(List<JobMiddleware> middleware, OutgoingJob job) {
    this.middleware = middleware;
    this.job = job;
  }

  /** Returns the job to send, after which {@link #settle} is due. Or it throws what a middleware has thrown. */
  JobOuterClass.NewJob prepare() {
    preparing = Thread.currentThread();
    enter(0);
    preparing = null;
    if (refusal == null) return sealed;
    settle(null, refusal);
    switch (refusal) {
      case Error error -> throw error;
      case RuntimeException unchecked -> throw unchecked;
      default -> throw new IllegalStateException(refusal);
    }
  }

  /** Runs the callbacks of the middleware. */
  void settle(@Nullable AddedJob added, @Nullable Throwable error) {
    for (Stage<AddedJob> stage : stages) {
      if (error == null) stage.complete(added);
      else stage.completeExceptionally(error);
    }
  }

  /** An error reaches the outer middleware by its stage, so that it has only one way to end. */
  private void enter(int index) {
    try {
      if (index == middleware.size()) sealed = job.seal();
      else call(index);
    } catch (Throwable error) {
      if (refusal == null) refusal = error;
    }
  }

  private void call(int index) {
    var turn = new Turn(middleware.get(index));
    try {
      middleware.get(index).add(job, () -> {
        turn.callNext();
        var stage = new Stage<AddedJob>();
        stages.push(stage);
        enter(index + 1);
        return stage;
      });
    } finally {
      turn.end();
    }
    turn.requireCalled();
  }

  /** Refuses a wait that could never end. */
  private final class Stage<V> extends CompletableFuture<V> {
    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
      return new Stage<>();
    }

    @Override
    public V join() {
      refuseWait();
      return super.join();
    }

    @Override
    public V get() throws InterruptedException, ExecutionException {
      refuseWait();
      return super.get();
    }

    @Override
    public V get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
      refuseWait();
      return super.get(timeout, unit);
    }

    private void refuseWait() {
      if (preparing != Thread.currentThread()) return;
      throw new IllegalStateException(
          "a middleware cannot wait for an add, since the job is sent after it returns: use whenComplete");
    }
  }
}
