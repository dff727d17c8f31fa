// What a test gives to the waits of a handler, and what that handler has asked for.

package io.slotcast.testing;

import io.slotcast.jobs.ChildOutcome;
import io.slotcast.jobs.Children;
import io.slotcast.jobs.ChildrenFailedException;
import io.slotcast.jobs.ParkedException;
import io.slotcast.jobs.StepFunction;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The journal of a {@link TestJob}. Any thread may use it. */
final class TestJournal {
  final Map<String, @Nullable Object> signals = newMap();
  final Map<String, List<ChildOutcome>> outcomes = newMap();
  final Map<String, @Nullable Object> steps = newMap();
  final Map<String, Duration> sleeps = newMap();
  final Map<String, Optional<Duration>> waits = newMap();
  final Map<String, Children<?>> children = newMap();
  private final ThreadLocal<@Nullable ParkedException> lastParking = new ThreadLocal<>();

  private static <V> Map<String, V> newMap() {
    return Collections.synchronizedMap(new LinkedHashMap<>());
  }

  static <V> Map<String, V> copyOf(Map<String, V> map) {
    synchronized (map) {
      return Collections.unmodifiableMap(new LinkedHashMap<>(map));
    }
  }

  /** A step parks with any wait inside it, as in a worker, even if its function catches that. */
  <R, E extends Exception> R step(String name, StepFunction<R, E> function) throws E {
    ParkedException before = lastParking.get();
    R result = function.run();
    if (lastParking.get() != before) throw lastParking.get();
    steps.put(name, result);
    return result;
  }

  private ParkedException park(String name) {
    lastParking.set(new ParkedException(name));
    return lastParking.get();
  }

  boolean hasSignal(String name, @Nullable Duration timeout) {
    waits.put(name, Optional.ofNullable(timeout));
    if (!signals.containsKey(name) && timeout == null) throw park(name);
    return signals.containsKey(name);
  }

  @SuppressWarnings("unchecked")
  <V> @Nullable V signal(String name) {
    return (V) signals.get(name);
  }

  @SuppressWarnings("unchecked")
  <R> List<R> children(String name, Children<?> started) {
    children.put(name, started);
    int count = started.jobs().size();
    List<ChildOutcome> given = outcomes.getOrDefault(name, count == 0 ? List.of() : null);
    if (given == null) throw park(name);
    if (given.size() != count) {
      throw new IllegalStateException(name + " has " + count + " children, but the test has given " + given.size());
    }
    List<String> errors =
        given.stream().filter(each -> each.state() != ChildOutcome.State.DONE).map(ChildOutcome::error).toList();
    if (errors.isEmpty()) return given.stream().map(each -> (R) each.result()).toList();
    throw new ChildrenFailedException(
        errors.size() + " of " + count + " children of " + name + " have failed: " + String.join("; ", errors), given);
  }
}
