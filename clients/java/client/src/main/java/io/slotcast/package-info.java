/** The client of Slotcast. Begin with {@link io.slotcast.Slotcast}. */
@NullMarked
package io.slotcast;

import org.jspecify.annotations.NullMarked;
