// The user's code for entries and messages.

package io.slotcast;

/** Runs on the client's executor, and may block. */
@FunctionalInterface
public interface Handler<T> {
  void handle(T item) throws Exception;
}
