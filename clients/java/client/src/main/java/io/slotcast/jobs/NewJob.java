// A job to add.

package io.slotcast.jobs;

/** One job of {@link JobQueue#addMany}. */
public record NewJob<T>(T data, AddOptions options) {
  /** A job without options. */
  public NewJob(T data) {
    this(data, AddOptions.NONE);
  }
}
