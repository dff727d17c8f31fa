// The hook for settings that are no properties.

package io.slotcast.spring;

import io.slotcast.Slotcast;

/** A bean of this type adjusts the client before it connects, such as with an executor or an ObjectMapper. */
@FunctionalInterface
public interface SlotcastCustomizer {
  void customize(Slotcast.Builder builder);
}
