// A line of a job's journal.

package io.slotcast.jobs;

import java.time.Instant;
import java.util.Optional;
import slotcast.v1.JobOuterClass;

/** A step, a sleep, a signal or a set of children, as {@link JobStatus#cells} has it. */
public final class JobCell {
  /**
   * How far the children of one call have come.
   *
   * @param idPrefix the id of each child is this and its index
   */
  public record ChildrenProgress(String queue, String idPrefix, int count, int done, int failed) {}

  private final JobOuterClass.JobCell cell;
  private final Json json;

  JobCell(JobOuterClass.JobCell cell, Json json) {
    this.cell = cell;
    this.json = json;
  }

  public String name() {
    return cell.getName();
  }

  /** It is {@code step}, {@code sleep}, {@code signal} or {@code children}. */
  public String kind() {
    return cell.getKind();
  }

  /** It is {@code waiting} or {@code done}. A signal may also have {@code timeout}, and children {@code failed}. */
  public String state() {
    return cell.getState();
  }

  /** The step's result or the signal's value. It is empty if there is none, or more than 1 KiB of it. */
  public <V> Optional<V> value(Class<V> type) {
    if (cell.getValue().isEmpty()) return Optional.empty();
    return Optional.ofNullable(json.read("the value of " + name(), cell.getValue(), json.typeOf(type)));
  }

  /** The size of that value as JSON. */
  public int valueBytes() {
    return cell.getValueBytes();
  }

  /** When the cell was made. */
  public Optional<Instant> startedAt() {
    return Values.instant(cell.getStartTime());
  }

  /** When the sleep ends, or the wait times out. */
  public Optional<Instant> dueAt() {
    return Values.instant(cell.getDueTime());
  }

  /** When it was complete. */
  public Optional<Instant> endedAt() {
    return Values.instant(cell.getEndTime());
  }

  public Optional<ChildrenProgress> children() {
    if (!cell.hasChildren()) return Optional.empty();
    var all = cell.getChildren();
    return Optional.of(
        new ChildrenProgress(all.getQueue(), all.getIdPrefix(), all.getCount(), all.getDone(), all.getFailed()));
  }

  @Override
  public String toString() {
    return kind() + " " + name() + ": " + state();
  }
}
