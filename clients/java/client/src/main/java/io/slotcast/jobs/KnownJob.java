// Names a job that an earlier call has returned.

package io.slotcast.jobs;

import com.google.common.collect.MapMaker;
import io.slotcast.internal.Errors;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import slotcast.v1.JobOuterClass;
import slotcast.v1.JobOuterClass.JobSelector;
import slotcast.v1.JobServiceOuterClass;
import slotcast.v1.JobServiceOuterClass.JobServiceGetResponse;

/**
 * A job's entry changes when it moves, and its id may since have been given to another job. So the id is used only if
 * the job that has it now can be this one.
 *
 * @param addedBy the job was added at this time or before
 */
record KnownJob(String entry, Names names, Instant addedBy) {
  /** Each is empty if the job has none. */
  record Names(String id, String tenant) {
    static final Names NONE = new Names("", "");
  }

  private static final Pattern TIME = Pattern.compile("\\d{1,18}");
  /** Those of added jobs, by identity. A third component of the record would break the patterns that match it. */
  private static final Map<AddedJob, Names> NAMES = new MapMaker().weakKeys().makeMap();
  /** Those that have replaced another, kept here for the same reason. */
  private static final Map<AddedJob, Boolean> REPLACEMENTS = new MapMaker().weakKeys().makeMap();

  static AddedJob added(JobServiceOuterClass.AddedJob outcome, JobOuterClass.NewJob sent) {
    var job = new AddedJob(outcome.getEntry(), outcome.getDuplicate());
    if (outcome.getReplaced()) REPLACEMENTS.put(job, true);
    return named(job, sent);
  }

  static AddedJob named(AddedJob job, JobOuterClass.NewJob sent) {
    if (!sent.getId().isEmpty() || !sent.getTenant().isEmpty()) {
      NAMES.put(job, new Names(sent.getId(), sent.getTenant()));
    }
    return job;
  }

  static Names namesOf(AddedJob job) {
    return NAMES.getOrDefault(job, Names.NONE);
  }

  static boolean isReplacement(AddedJob job) {
    return REPLACEMENTS.containsKey(job);
  }

  static KnownJob of(AddedJob job) {
    return new KnownJob(job.entryId(), namesOf(job), timeOf(job.entryId()));
  }

  static KnownJob of(JobStatus<?> job) {
    var names = new Names(job.id().orElse(""), job.tenant());
    return new KnownJob(job.entryId(), names, job.addedAt().orElseGet(() -> timeOf(job.entryId())));
  }

  /** @param get asks for a job */
  CompletableFuture<JobSelector> selector(Function<JobSelector, CompletableFuture<JobServiceGetResponse>> get) {
    JobSelector byEntry = JobSelector.newBuilder().setEntry(entry).build();
    if (names.id.isEmpty()) return CompletableFuture.completedFuture(byEntry);
    JobSelector byId = JobGroup.byId(names.id, names.tenant);
    return get.apply(byId).handle((holder, error) -> {
      if (error == null) return holder.hasJob() && canBe(holder.getJob()) ? byId : byEntry;
      // A user may have the right to change jobs, and none to read them.
      if (Errors.hasCode(Errors.of(error), "NOPERM")) return byEntry;
      throw Errors.of(error);
    });
  }

  /** A job never changes its partition or the time of its add. */
  private boolean canBe(JobOuterClass.Job holder) {
    return partitionOf(entry).equals(partitionOf(holder.getEntry()))
        && !Values.instant(holder.getAddTime()).orElse(Instant.EPOCH).isAfter(addedBy);
  }

  /** Empty for a plain queue. The name of a tenant in the entry of a backlog may have any character. */
  static String partitionOf(String entry) {
    int at = entry.indexOf('@', entry.lastIndexOf(':'));
    return at < 0 ? "" : entry.substring(at);
  }

  /** No entry of a job is older than its add. */
  private static Instant timeOf(String entry) {
    Matcher time = TIME.matcher(entry);
    return time.find(entry.lastIndexOf(':') + 1) ? Instant.ofEpochMilli(Long.parseLong(time.group())) : Instant.MAX;
  }
}
