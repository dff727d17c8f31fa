// Children that have failed.

package io.slotcast.jobs;

import java.util.List;

/** All children have ended, and at least one is not done. The parent is dead unless its handler catches this. */
public final class ChildrenFailedException extends UnrecoverableException {
  private static final long serialVersionUID = 1;

  private final transient List<ChildOutcome> outcomes;

  public ChildrenFailedException(String reason, List<ChildOutcome> outcomes) {
    super(reason);
    this.outcomes = List.copyOf(outcomes);
  }

  /** The outcomes of all children, in their order. */
  public List<ChildOutcome> outcomes() {
    return outcomes;
  }
}
