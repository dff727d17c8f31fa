// One job on its way to a queue.

package io.slotcast.jobs;

import io.slotcast.internal.Outcome;
import io.slotcast.internal.Writes;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobOuterClass;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;

/** A job with the future of its outcome, which a thread of gRPC completes. */
final class Addition extends CompletableFuture<AddedJob> {
  /** The name and the options of the queue. */
  final JobServiceAddRequest queue;
  final JobOuterClass.NewJob job;
  /** The future that the user has, if the call was asynchronous. */
  @Nullable Outcome<String> caller;
  /** Counts it until it has its outcome. A job of addMany is counted by that call, and takes no room. */
  Writes.@Nullable Period period;
  int room;
  /** When its deadline passes, in monotonic time. */
  long dueAt;
  /** Its lane, or null if it is in none. */
  Adder.@Nullable Key lane;
  /** The middleware that waits for its outcome. */
  private final @Nullable AddChain chain;
  @Nullable AddedJob added;
  @Nullable RuntimeException error;

  Addition(JobServiceAddRequest queue, JobOuterClass.NewJob job, @Nullable AddChain chain) {
    this.queue = queue;
    this.job = job;
    this.chain = chain;
  }

  /** A replacement must not overtake the job that it replaces, so here too its id is the default. */
  String order() {
    return job.getReplace() && job.getOrder().isEmpty() ? job.getId() : job.getOrder();
  }

  String tenant() {
    return job.getTenant();
  }

  void tellMiddleware(@Nullable AddedJob result, @Nullable Throwable failure) {
    if (chain != null) chain.settle(result, failure);
  }

  boolean isOpen() {
    return added == null && error == null;
  }
}
