// A wait without a result.

package io.slotcast.jobs;

import io.slotcast.SlotcastException;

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

  JobException(Why why, String id, String text) {
    super("the job " + id + " " + text);
    this.why = why;
    this.id = id;
  }

  /** What has become of the job. */
  public Why why() {
    return why;
  }

  /** The job's id, with which it can be awaited again. */
  public String id() {
    return id;
  }
}
