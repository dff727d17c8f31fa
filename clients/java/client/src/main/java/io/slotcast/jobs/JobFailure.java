// The error of a handler, as text.

package io.slotcast.jobs;

import java.io.Serializable;
import java.util.List;
import slotcast.v1.JobOuterClass;

/**
 * The error that has ended an attempt. It may come from a worker in any language.
 *
 * @param type the class of the error
 * @param stack only its frames
 * @param causes its causes and suppressed errors, the nearest one first. Of too many, those in the middle are left out
 * @param truncated some text or some causes were left out
 */
public record JobFailure(String type, String message, String stack, List<Cause> causes, boolean truncated)
    implements Serializable {
  /** An error that has led to another. */
  public record Cause(String type, String message, String stack) implements Serializable {}

  static JobFailure of(JobOuterClass.JobFailure wire) {
    var causes = wire.getCausesList().stream()
        .map(each -> new Cause(each.getType(), each.getMessage(), each.getStack()));
    return new JobFailure(wire.getType(), wire.getMessage(), wire.getStack(), causes.toList(), wire.getTruncated());
  }

  /** The whole failure, in the form of {@link Throwable#printStackTrace}. */
  @Override
  public String toString() {
    var text = new StringBuilder(textOf(type, message, stack));
    causes.forEach(cause -> text.append("\nCaused by: ").append(textOf(cause.type, cause.message, cause.stack)));
    return truncated ? text + "\n(truncated)" : text.toString();
  }

  private static String textOf(String type, String message, String stack) {
    String head = type.isEmpty() || message.isEmpty() ? type + message : type + ": " + message;
    return stack.isEmpty() ? head : head + "\n" + stack.stripTrailing();
  }
}
