// A job that was looked up or listed.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.JavaType;
import com.google.protobuf.ByteString;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import slotcast.v1.JobOuterClass;

/** What the broker knows of a job or a schedule. JSON is read on demand, and may throw a {@link DataException}. */
public final class JobStatus<T> {
  private final JobOuterClass.Job job;
  private final Json json;
  private final JavaType dataType;

  JobStatus(JobOuterClass.Job job, Json json, JavaType dataType) {
    this.job = job;
    this.json = json;
    this.dataType = dataType;
  }

  /** The id that it was added with. */
  public Optional<String> id() {
    return Values.text(job.getId());
  }

  /** The tenant that it was added with, or the empty name. */
  public String tenant() {
    return job.getTenant();
  }

  /** Its entry, which changes when it arrives, dies or is retried. */
  public String entryId() {
    return job.getEntry();
  }

  /** A schedule is delayed. */
  public JobState state() {
    return JobState.values()[job.getStateValue() - 1];
  }

  /** Empty once its entry is deleted. */
  public Optional<T> data() {
    return read("the data", job.getData(), dataType);
  }

  /** The data as stored, which in a dead letter may be unreadable. */
  public String rawData() {
    return job.getData().toStringUtf8();
  }

  /** The order that it was added with. */
  public Optional<String> order() {
    return Values.text(job.getOrder());
  }

  /** How many attempts have begun. */
  public int deliveries() {
    return job.getDeliveries();
  }

  /** Who has it, or had it last. */
  public Optional<String> worker() {
    return Values.text(job.getWorker());
  }

  /** The last progress of this attempt. */
  public <P> Optional<P> progress(Class<P> type) {
    return read("the progress", job.getProgress(), json.typeOf(type));
  }

  /** The result, if one was kept. */
  public <R> Optional<R> result(Class<R> type) {
    return read("the result", job.getResult(), json.typeOf(type));
  }

  /** The reason of its last failure, or an empty text. If it is done: why its result was dropped. */
  public String error() {
    return job.getError();
  }

  /** The error of its last failed attempt. It is empty after a time limit or a lost lease, and on a full node. */
  public Optional<JobFailure> failure() {
    return job.hasFailure() ? Optional.of(JobFailure.of(job.getFailure())) : Optional.empty();
  }

  /** Its latest failed attempts, oldest first. */
  public List<JobAttempt> attempts() {
    return job.getAttemptsList().stream().map(JobAttempt::of).toList();
  }

  /** The group whose view of the job this is. */
  public String group() {
    return Values.text(job.getGroup()).orElse(JobGroup.WORKERS);
  }

  /** When it was added. */
  public Optional<Instant> addedAt() {
    return Values.instant(job.getAddTime());
  }

  /** When a delayed job or a schedule is due. */
  public Optional<Instant> dueAt() {
    return Values.instant(job.getDueTime());
  }

  /** When the running or the final attempt began. */
  public Optional<Instant> startedAt() {
    return Values.instant(job.getStartTime());
  }

  /** When it was done or died. */
  public Optional<Instant> endedAt() {
    return Values.instant(job.getEndTime());
  }

  /** The name of what a parked job waits for. Such a job is delayed. */
  public Optional<String> waitsFor() {
    return Values.text(job.getWaitsFor());
  }

  /** Its steps, sleeps, signals and children, oldest first. Only {@code get} has them, until the job is done. */
  public List<JobCell> cells() {
    return job.getCellsList().stream().map(cell -> new JobCell(cell, json)).toList();
  }

  /** The job that has started this one as its child. It is empty once the child's entry is deleted. */
  public Optional<JobParent> parent() {
    var parent = job.getParent();
    return job.hasParent() ? Optional.of(new JobParent(parent.getQueue(), parent.getId())) : Optional.empty();
  }

  /** The name of a schedule. */
  public Optional<String> schedule() {
    return Values.text(job.getSchedule());
  }

  /** The rule of a schedule: milliseconds, or cron fields. */
  public Optional<String> rule() {
    return Values.text(job.getRule());
  }

  @Override
  public String toString() {
    return "job " + id().or(this::schedule).orElse(entryId()) + ": " + (state() + " " + error()).strip();
  }

  private <V> Optional<V> read(String what, ByteString text, JavaType type) {
    return text.isEmpty() ? Optional.empty() : Optional.ofNullable(json.read(what, text, type));
  }
}
