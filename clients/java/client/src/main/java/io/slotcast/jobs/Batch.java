// Adds exactly once.

package io.slotcast.jobs;

import io.slotcast.InDoubtException;
import io.slotcast.ReplyException;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Errors;
import io.slotcast.internal.Node;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobOuterClass;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceAddResponse;

/** The jobs of one call of Add, which is repeated until each has an outcome. */
final class Batch {
  private static final int JOBS_MAX = 512;
  /** A larger job goes alone. */
  private static final int BYTES_MAX = 1 << 20;
  /** How often a node may ask for new sequences, as it does after making a missing partition. */
  private static final int RENEWALS_MAX = 3;

  /** A job with the future of its outcome. The caller has given it at the monotonic time {@code since}. */
  static final class Addition extends CompletableFuture<AddedJob> {
    final JobOuterClass.NewJob job;
    final long since = Cluster.now();
    private @Nullable AddedJob added;
    private @Nullable RuntimeException error;

    Addition(JobOuterClass.NewJob job) {
      this.job = job;
    }
  }

  final JobServiceAddRequest queue;
  final List<Addition> all = new ArrayList<>();
  private final Router router;
  private final Set<String> orders = new HashSet<>();
  private int bytes;
  /** The jobs of the next request, and the sequence of its first. */
  private List<Addition> open = all;
  private long sequence;
  /** A job of that request may have been added, so each must keep its sequence. */
  private boolean inDoubt;
  private int renewals;

  Batch(JobServiceAddRequest queue, Router router) {
    this.queue = queue;
    this.router = router;
  }

  /** Takes a job if it fits. A node may refuse one job and take the next, so there is only one of each order. */
  boolean offer(Addition next) {
    int size = next.job.getSerializedSize() + queue.getSerializedSize();
    if (all.size() == JOBS_MAX || bytes > 0 && bytes + size > BYTES_MAX) return false;
    if (!next.job.getOrder().isEmpty() && !orders.add(next.job.getOrder())) return false;
    bytes += size;
    return all.add(next);
  }

  /** Fails with the error of a job that needs another attempt. */
  synchronized CompletableFuture<Void> attempt(Node node, JobProducers.Producer producer) {
    if (!inDoubt) {
      sequence = producer.nextSequence;
      producer.nextSequence += open.size();
    }
    var request = queue.toBuilder().setWasPartitioned(router.isPartitioned(queue.getQueue()));
    request.getProducerBuilder().setProducerId(producer.id).setEpoch(1).setSequence(sequence);
    open.forEach(each -> request.addJobs(each.job));
    return node.unary(JobServiceGrpc.getAddMethod(), request.build())
        .whenComplete((response, error) -> {
          if (error != null) note(Errors.of(error));
        })
        .thenAccept(this::take);
  }

  private synchronized void note(RuntimeException error) {
    inDoubt |= Errors.leavesDoubt(error);
  }

  private synchronized void take(JobServiceAddResponse response) {
    var refused = new LinkedHashMap<Addition, ReplyException>();
    for (int i = 0; i < open.size(); i++) {
      var outcome = response.getJobs(i);
      if (!outcome.hasError()) {
        open.get(i).added = KnownJob.added(outcome.getEntry(), outcome.getDuplicate(), open.get(i).job.getId());
        router.learn(queue.getQueue(), outcome.getEntry().contains("@"));
      } else if (open.get(i).added == null) {
        refused.put(open.get(i), Errors.of(outcome.getError()));
      }
    }
    refused.values().forEach(this::note);
    Optional<ReplyException> passing = refused.values().stream().filter(Errors::passes).findFirst();
    if (inDoubt && passing.isPresent()) {
      // Jobs that are added already would use up a quota again and again.
      int added = open.indexOf(refused.keySet().iterator().next());
      open = List.copyOf(open.subList(added, open.size()));
      sequence += added;
      throw passing.get();
    }
    refused.forEach((job, error) -> {
      boolean renews = Errors.hasReason(error, "PARTITION_MISSING") && renewals < RENEWALS_MAX;
      if (!renews && !Errors.passes(error)) job.error = doubted(error);
    });
    open = refused.keySet().stream().filter(job -> job.error == null).toList();
    inDoubt = false;
    if (passing.isPresent()) throw passing.get();
    if (open.isEmpty()) return;
    renewals++;
    ReplyException missing = refused.get(open.get(0));
    throw new ReplyException(missing.getMessage(), Duration.ofMillis(1), missing.reason());
  }

  /** The refusal of a repetition does not tell what became of the first attempt. */
  private RuntimeException doubted(RuntimeException error) {
    return inDoubt && !(error instanceof InDoubtException) ? new InDoubtException(error) : error;
  }

  /** Completes all jobs. Those without an outcome get the error that has ended the attempts. */
  synchronized void end(@Nullable Throwable error) {
    for (Addition job : all) {
      if (job.added != null) job.complete(job.added);
      else job.completeExceptionally(job.error == null ? doubted(Errors.of(error)) : job.error);
    }
  }
}
