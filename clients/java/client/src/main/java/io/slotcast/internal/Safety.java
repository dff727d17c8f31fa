// What a second attempt of an operation would do.

package io.slotcast.internal;

/** Decides whether an attempt with an unknown outcome is repeated. */
public enum Safety {
  /** Doing it twice does no harm. */
  REPEATABLE,
  /** A shard recognizes it by its producer's mark. */
  MARKED,
  /** It must not be done twice. */
  ONCE
}
