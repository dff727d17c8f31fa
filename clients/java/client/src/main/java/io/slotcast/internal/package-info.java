/** Connections, routing and retries. This is no part of the API. */
@NullMarked
package io.slotcast.internal;

import org.jspecify.annotations.NullMarked;
