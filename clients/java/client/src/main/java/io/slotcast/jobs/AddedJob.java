// The outcome of an add.

package io.slotcast.jobs;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A job that the queue has. The queue's {@code get}, {@code await}, {@code retry} and {@code remove} take it.
 *
 * @param entryId as from {@link JobQueue#add}
 * @param duplicate the queue remembers its id, and the entry is that of the first job
 * @param id the id that it was added with, if any
 */
public record AddedJob(String entryId, boolean duplicate, @Nullable String id) {
  public AddedJob(String entryId, boolean duplicate) {
    this(entryId, duplicate, null);
  }

  /** Leaves the id out, since the entry identifies the job. */
  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof AddedJob job && Objects.equals(entryId, job.entryId) && duplicate == job.duplicate;
  }

  @Override
  public int hashCode() {
    return Objects.hash(entryId, duplicate);
  }
}
