// A wait without a result.

package io.slotcast.jobs;

import io.slotcast.SlotcastException;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** An awaited job has given no result. */
public final class JobException extends SlotcastException {
  private static final long serialVersionUID = 1;

  /** What has become of the job. */
  public enum Why {
    /** It has failed for good. */
    DEAD,
    /** It was removed, trimmed, forgotten or never added. */
    UNKNOWN,
    /** It is done, but its result was too large, was not JSON, or found no memory. */
    DROPPED,
    /** It may still run. */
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

  /** What has become of the job. */
  public Why why() {
    return why;
  }

  /** The job's id, with which it can be awaited again. */
  public String id() {
    return id;
  }

  /** The error that a dead job has died of, as in {@link JobStatus#failure}. */
  public Optional<JobFailure> failure() {
    return Optional.ofNullable(failure);
  }
}
