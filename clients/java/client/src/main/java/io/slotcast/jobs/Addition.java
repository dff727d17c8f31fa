// One job on its way to a queue.

package io.slotcast.jobs;

import io.slotcast.internal.Cluster;
import io.slotcast.internal.Outcome;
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
  final @Nullable Outcome caller;
  /** When the caller gave it, in monotonic time. */
  final long since = Cluster.now();
  /** The middleware that waits for its outcome, in addMany. */
  @Nullable AddChain chain;
  @Nullable AddedJob added;
  @Nullable RuntimeException error;

  Addition(JobServiceAddRequest queue, JobOuterClass.NewJob job, @Nullable Outcome caller) {
    this.queue = queue;
    this.job = job;
    this.caller = caller;
  }

  void tellMiddleware(@Nullable AddedJob result, @Nullable RuntimeException failure) {
    if (chain != null) chain.settle(result, failure);
  }

  boolean isOpen() {
    return added == null && error == null;
  }
}
