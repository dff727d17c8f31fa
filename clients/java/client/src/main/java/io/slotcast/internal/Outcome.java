// A caller's future for its part of a batch.

package io.slotcast.internal;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Takes its result first and completes later, since completing runs the user's callbacks. */
public class Outcome extends CompletableFuture<String> {
  private @Nullable String id;
  private @Nullable RuntimeException error;

  /** Takes the ID of the entry, or else the error. */
  public void settle(@Nullable String id, @Nullable RuntimeException error) {
    this.id = id;
    this.error = error;
  }

  /** False once it has a result, or its caller has cancelled it. */
  public boolean isWanted() {
    return id == null && error == null && !isDone();
  }

  void deliver() {
    if (error == null) complete(id);
    else completeExceptionally(error);
  }
}
