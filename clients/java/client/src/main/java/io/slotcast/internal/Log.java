// The log of the library.

package io.slotcast.internal;

import java.lang.System.Logger.Level;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.slf4j.helpers.MessageFormatter;
import org.slf4j.helpers.NOPLoggerFactory;

/** Writes to SLF4J. Without a provider that would discard everything, so System.Logger takes its place. */
public final class Log {
  private final String name;

  public Log(Class<?> owner) {
    name = owner.getName();
  }

  /** The format and the arguments are those of SLF4J, in all three methods. */
  public void debug(String format, @Nullable Object... arguments) {
    write(Level.DEBUG, format, arguments);
  }

  public void warn(String format, @Nullable Object... arguments) {
    write(Level.WARNING, format, arguments);
  }

  public void error(String format, @Nullable Object... arguments) {
    write(Level.ERROR, format, arguments);
  }

  private void write(Level level, String format, @Nullable Object[] arguments) {
    int last = arguments.length - 1;
    if (last >= 0 && arguments[last] instanceof Throwable error && !Thrown.isPrintable(error)) {
      format += ": {}";
      arguments[last] = Thrown.textOf(error);
    }
    if (!hasProvider()) fallBack(level, format, arguments);
    else if (level == Level.DEBUG) LoggerFactory.getLogger(name).debug(format, arguments);
    else if (level == Level.WARNING) LoggerFactory.getLogger(name).warn(format, arguments);
    else LoggerFactory.getLogger(name).error(format, arguments);
  }

  private static boolean hasProvider() {
    return !(LoggerFactory.getILoggerFactory() instanceof NOPLoggerFactory);
  }

  private void fallBack(Level level, String format, @Nullable Object[] arguments) {
    var line = MessageFormatter.arrayFormat(format, arguments);
    if (level == Level.DEBUG || !isShuttingDown()) {
      System.getLogger(name).log(level, line.getMessage(), line.getThrowable());
      return;
    }
    // The JDK's logging drops its handlers in a shutdown hook, while workers may still finish their jobs in another.
    System.err.println(level + ": " + line.getMessage());
    if (line.getThrowable() != null) line.getThrowable().printStackTrace();
  }

  private static boolean isShuttingDown() {
    try {
      Runtime.getRuntime().removeShutdownHook(Thread.currentThread());
      return false;
    } catch (IllegalStateException inProgress) {
      return true;
    }
  }
}
