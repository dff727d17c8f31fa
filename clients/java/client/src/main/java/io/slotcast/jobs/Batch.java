// Adds exactly once.

package io.slotcast.jobs;

import io.slotcast.InDoubtException;
import io.slotcast.ReplyException;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Errors;
import io.slotcast.internal.Node;
import io.slotcast.internal.SendTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.JobServiceOuterClass.JobServiceAddRequest;
import slotcast.v1.JobServiceOuterClass.JobServiceAddResponse;

/** The jobs of one call of AddBatch, or of Add in an older cluster. The call is repeated until each has an outcome. */
final class Batch {
  private static final int JOBS_MAX = 512;
  /** A larger job goes alone. */
  private static final int BYTES_MAX = 1 << 20;
  /** How often a node may ask for new sequences, as it does after making a missing partition. */
  private static final int RENEWALS_MAX = 3;

  final List<Addition> all = new ArrayList<>();
  private final Set<String> orders = new HashSet<>();
  private final Cluster cluster;
  private final Router router;
  /** It never changes, since the two calls use the sequences of a request in different ways. */
  private final boolean isAddBatch;
  private int bytes;
  /** The last request, and its jobs. */
  private JobServiceAddRequest request = JobServiceAddRequest.getDefaultInstance();
  private List<Addition> open = all;
  /** A job of that request may have been added, so each must keep its sequence. */
  private boolean inDoubt;
  /** When that request was first sent. */
  private @Nullable SendTime sentAt;
  private boolean isInFlight;
  /** Why the last attempt has failed. */
  private @Nullable RuntimeException last;
  /** Jobs were stored since the last wait for a quota, so they may have used it up. */
  private boolean hasProgressed;
  private int renewals;

  /** @param followsSuccess the batch before it has just been stored */
  Batch(Cluster cluster, Router router, boolean followsSuccess) {
    this.cluster = cluster;
    this.router = router;
    isAddBatch = cluster.hasBatches();
    hasProgressed = followsSuccess;
  }

  /** Takes a job if it fits. A node of 0.4 may refuse one job and take the next, so Add gets one of each order. */
  boolean offer(Addition next) {
    int size = next.job.getSerializedSize() + next.queue.getSerializedSize();
    if (!all.isEmpty() && (all.size() == JOBS_MAX || bytes + size > BYTES_MAX || !next.queue.equals(queue()))) {
      return false;
    }
    if (!next.order().isEmpty() && !orders.add(next.order()) && !isAddBatch) return false;
    bytes += size;
    return all.add(next);
  }

  JobServiceAddRequest queue() {
    return all.get(0).queue;
  }

  /** Gives each job its outcome. The future fails with the error that has ended the attempts. */
  CompletableFuture<Void> store(JobProducers.Producer producer) {
    long dueAt = all.stream().mapToLong(job -> job.dueAt).max().orElseThrow();
    return store(producer, Duration.ofMillis(dueAt - Cluster.now())).whenComplete((_, error) -> end(error));
  }

  private CompletableFuture<Void> store(JobProducers.Producer producer, Duration limit) {
    return cluster.repeatAdd(router.slotOf(queue()), limit, node -> attempt(node, producer)).thenCompose(wait ->
        wait.isZero() ? CompletableFuture.completedFuture(null) : store(producer, cluster.deadline().plus(wait)));
  }

  /** The error of a job whose deadline passes while this batch is on its way. */
  synchronized RuntimeException expired() {
    return Errors.expired(cluster.deadline().toMillis(), last);
  }

  /** Fails one of its jobs before the others. Unless that job is in doubt, no later attempt has it. */
  synchronized void expire(Addition job) {
    if (job.isOpen()) job.error = inDoubt || isInFlight ? new InDoubtException(expired()) : expired();
  }

  /**
   * Fails with the error of a job that needs another attempt.
   *
   * @return zero at the end, or else how long a quota takes to recover from jobs that were stored. The deadline of the
   *     rest begins after that time
   */
  private synchronized CompletableFuture<Duration> attempt(Node node, JobProducers.Producer producer) {
    if (inDoubt && sentAt.mayBeForgotten()) throw SendTime.forgotten(last);
    if (!inDoubt) {
      open = open.stream().filter(Addition::isOpen).toList();
      if (open.isEmpty()) throw expired();
      sentAt = SendTime.now();
      var next = queue().toBuilder().setWasPartitioned(router.isPartitioned(queue().getQueue()));
      next.getProducerBuilder().setProducerId(producer.id).setEpoch(1).setSequence(producer.nextSequence);
      producer.nextSequence += open.size();
      open.forEach(each -> next.addJobs(each.job));
      request = next.build();
    }
    if (!isAddBatch) router.askForBatches(node, queue().getQueue());
    isInFlight = true;
    return node.unary(isAddBatch ? JobServiceGrpc.getAddBatchMethod() : JobServiceGrpc.getAddMethod(), request)
        .handle(this::answered);
  }

  private synchronized Duration answered(JobServiceAddResponse response, @Nullable Throwable failure) {
    isInFlight = false;
    if (failure == null) return take(response);
    RuntimeException error = isAddBatch ? Errors.ofBatch(failure) : Errors.of(failure);
    note(error);
    throw error;
  }

  private void note(RuntimeException error) {
    inDoubt |= Errors.leavesDoubt(error);
    last = error;
  }

  private Duration take(JobServiceAddResponse response) {
    var refused = new LinkedHashMap<Addition, RuntimeException>();
    String entry = null;
    for (int i = 0; i < open.size(); i++) {
      var outcome = response.getJobs(i);
      Addition job = open.get(i);
      if (!job.isOpen()) continue;
      if (outcome.hasError()) {
        RuntimeException error = Errors.of(outcome.getError());
        refused.put(job, isAddBatch ? Errors.ofBatch(error) : error);
      } else {
        entry = outcome.getEntry();
        job.added = KnownJob.added(outcome, job.job);
        hasProgressed = true;
      }
    }
    if (entry != null) router.learn(queue().getQueue(), !KnownJob.partitionOf(entry).isEmpty());
    refused.values().forEach(this::note);
    Optional<RuntimeException> passing = refused.values().stream().filter(Errors::passes).findFirst();
    if (inDoubt && passing.isPresent()) {
      if (!isAddBatch) skip(open.indexOf(refused.keySet().iterator().next()));
      throw passing.get();
    }
    refused.forEach((job, error) -> {
      boolean renews = Errors.hasReason(error, "PARTITION_MISSING") && renewals < RENEWALS_MAX;
      if (!renews && !Errors.passes(error)) job.error = doubted(error);
    });
    open = refused.keySet().stream().filter(Addition::isOpen).toList();
    inDoubt = false;
    if (open.isEmpty()) return Duration.ZERO;
    var error = (ReplyException) passing.orElse(refused.get(open.get(0)));
    if (hasProgressed && error.reason().equals("QUOTA")) {
      hasProgressed = false;
      return error.retryDelay().plusMillis(1);
    }
    if (passing.isPresent()) throw error;
    renewals++;
    throw new ReplyException(error.getMessage(), Duration.ofMillis(1), error.reason());
  }

  /** Leaves out the first jobs of a request of Add. They are added already, and would use up a quota again. */
  private void skip(int count) {
    open = List.copyOf(open.subList(count, open.size()));
    var rest = request.toBuilder().clearJobs().addAllJobs(request.getJobsList().subList(count, request.getJobsCount()));
    rest.getProducerBuilder().setSequence(request.getProducer().getSequence() + count);
    request = rest.build();
  }

  /** The refusal of a repetition does not tell what became of the first attempt. */
  private RuntimeException doubted(RuntimeException error) {
    return inDoubt && !(error instanceof InDoubtException) ? new InDoubtException(error) : error;
  }

  /** Jobs without an outcome get the error that has ended the attempts. */
  private synchronized void end(@Nullable Throwable failure) {
    if (failure == null) return;
    RuntimeException error = doubted(Errors.of(failure));
    for (Addition job : all) {
      if (job.isOpen()) job.error = error;
    }
  }
}
