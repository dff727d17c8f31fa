// How a child has ended.

package io.slotcast.jobs;

import org.jspecify.annotations.Nullable;

/**
 * One child of a {@link ChildrenFailedException}.
 *
 * @param result if it is done: its result, of the type that was given to {@link Job#children}
 * @param error otherwise: the reason
 * @param id the id that it has in its queue
 */
public record ChildOutcome(State state, @Nullable Object result, String error, String id) {
  /** Every state but {@code DONE} is a failure. */
  public enum State {
    DONE,
    DEAD,
    REMOVED,
    /** Its queue no longer has it, or its result was dropped. */
    LOST,
    /** It had not ended by {@link Children#waitTimeout}. */
    TIMEOUT
  }
}
