// The outcome of an add.

package io.slotcast.jobs;

import java.util.Optional;

/**
 * A job that the queue has.
 *
 * @param entryId as from {@link JobQueue#add}. After {@link JobQueue#addInTransaction}, it is the job's id. For
 *     a child it is its id too, but is empty until the parent has got the outcomes
 * @param duplicate the queue remembers its id, and the entry is that of the first job
 */
public record AddedJob(String entryId, boolean duplicate) {
  /** Whether it has taken the place of a delayed job with its id. This is no component, so equals ignores it. */
  public boolean replaced() {
    return KnownJob.isReplacement(this);
  }

  /** The id that it was added with. Like {@link #tenant}, this is no component either. */
  public Optional<String> id() {
    return Values.text(KnownJob.namesOf(this).id());
  }

  /** The tenant that it was added with, or the empty name. */
  public String tenant() {
    return KnownJob.namesOf(this).tenant();
  }
}
