// The Spring Boot starter.

/** A client bean from the properties {@code slotcast.*}, and workers from {@link SlotcastWorker} methods. */
@NullMarked
package io.slotcast.spring;

import org.jspecify.annotations.NullMarked;
