// The mappers that a client was given.

package io.slotcast.internal;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The user's mappers for the two versions of Jackson. Null stands for the default.
 *
 * @param jackson3 supplies a JsonMapper, whose class may be absent
 * @param prefersJackson3 whether Jackson 3 converts the types that suit both versions
 */
public record Mappers(@Nullable ObjectMapper jackson2, @Nullable Supplier<?> jackson3, boolean prefersJackson3) {}
