// Work that must not outlast its client.

package io.slotcast.internal;

interface Operation {
  void giveUp(RuntimeException error);

  /** Whether it stores adds or appends, which a close waits for. */
  boolean isFlushed();
}
