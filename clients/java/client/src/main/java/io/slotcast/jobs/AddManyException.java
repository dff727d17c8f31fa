// The outcomes of jobs that were added in part.

package io.slotcast.jobs;

import io.slotcast.SlotcastException;
import java.util.Collections;
import java.util.Map;

/** {@link JobQueue#addMany} has stopped. A job that is neither added nor failed was not sent. */
public final class AddManyException extends SlotcastException {
  private static final long serialVersionUID = 1;

  private final transient Map<Integer, AddedJob> added;
  private final transient Map<Integer, RuntimeException> failed;

  AddManyException(Map<Integer, AddedJob> added, Map<Integer, RuntimeException> failed, int first) {
    super("job " + first + " has failed, and " + added.size() + " were added: " + failed.get(first).getMessage(),
        failed.get(first));
    this.added = Collections.unmodifiableMap(added);
    this.failed = Collections.unmodifiableMap(failed);
  }

  /** The jobs that were added, by their index. */
  public Map<Integer, AddedJob> added() {
    return added;
  }

  /** The failures, by the job's index. With an {@link io.slotcast.InDoubtException} it may have been added. */
  public Map<Integer, RuntimeException> failed() {
    return failed;
  }
}
