// A wait without a result.

package io.slotcast.jobs;

import io.slotcast.SlotcastException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Thrown if {@link JobQueue#run} or {@link JobQueue#await} cannot return a job's result. {@link #why} gives the reason.
 */
public final class JobException extends SlotcastException {
  private static final long serialVersionUID = 1;

  /** The reasons why a job has no result. */
  public enum Why {
    /** The job has failed for good. */
    DEAD,
    /** The job was never added, was removed or trimmed from its stream, or has been forgotten. */
    UNKNOWN,
    /**
     * The job is done, but its result was too large, was not JSON, or could not be stored for lack of memory. For
     * {@code run}, its id may also have been added earlier without {@code keepResult}.
     */
    DROPPED,
    /** The caller has stopped waiting. The job is not cancelled, and may still run. */
    TIMEOUT
  }

  private final Why why;
  private final String id;
  private final @Nullable JobFailure failure;

  JobException(Why why, String id, String text) {
    this(why, id, text, null);
  }

  JobException(Why why, String id, String text, @Nullable JobFailure failure) {
    super("the job " + id + " " + text);
    this.why = why;
    this.id = id;
    this.failure = failure;
  }

  /** Returns the reason why there is no result. */
  public Why why() {
    return why;
  }

  /** Returns the job's id, with which you can look it up or await it again. */
  public String id() {
    return id;
  }

  /** Returns the error that a dead job's handler has thrown, if the cluster has stored it. */
  public Optional<JobFailure> failure() {
    return Optional.ofNullable(failure);
  }
}
