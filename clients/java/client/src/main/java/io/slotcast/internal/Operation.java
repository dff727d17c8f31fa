// Work that must not outlast its client.

package io.slotcast.internal;

interface Operation {
  void giveUp(RuntimeException error);
}
