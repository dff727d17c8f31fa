// The outcome of an add.

package io.slotcast.jobs;

/**
 * A job that the queue has.
 *
 * @param entryId as from {@link JobQueue#add}. After {@link JobQueue#addInTransaction}, it is the job's id
 * @param duplicate the queue remembers its id, and the entry is that of the first job
 */
public record AddedJob(String entryId, boolean duplicate) {
  /** Whether it has taken the place of a delayed job with its id. This is no component, so equals ignores it. */
  public boolean replaced() {
    return KnownJob.isReplacement(this);
  }
}
