// Writes an exception with its data, and makes it again.

package io.slotcast.jobs;

import io.slotcast.internal.Thrown;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InvalidObjectException;
import java.io.ObjectInputFilter;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.ObjectStreamClass;
import java.io.Serializable;
import java.lang.reflect.Array;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Uses Java's serialization, which alone reaches the fields of the JDK's exceptions and needs no constructor. Stored
 * bytes are not trusted, so the stream holds only exceptions and {@linkplain ErrorData#isPlain plain data}.
 */
final class ErrorStream {
  private static final int DEPTH_MAX = 64;
  private static final int ARRAY_LENGTH_MAX = 1 << 16;
  /** The longest text or collection in each try. The last one keeps no objects of the application either. */
  private static final int[] SIZES_MAX = {1 << 14, 1 << 10, 1 << 9};

  private ErrorStream() {}

  /** Leaves out more and more of the data until the rest fits. Returns null if no try can be read again. */
  static byte @Nullable [] write(Throwable error, @Nullable ClassLoader loader, int bytesMax) {
    for (int sizeMax : SIZES_MAX) {
      var bytes = new ByteArrayOutputStream();
      int fieldBytesMax = sizeMax == SIZES_MAX[SIZES_MAX.length - 1] ? bytesMax / 4 : bytesMax;
      Predicate<Object> fits = value -> sizeMax == SIZES_MAX[0] || fitsAlone(value, loader, fieldBytesMax, sizeMax);
      try (var output = new Output(bytes, bytesMax, sizeMax, fits)) {
        output.writeObject(error);
        output.flush();
        if (bytes.size() > bytesMax) continue;
        Throwable made = read(bytes.toByteArray(), loader);
        // A message may be computed from an object that has lost a field.
        if (made.getClass() == error.getClass() && Thrown.reasonOf(made).equals(Thrown.reasonOf(error))) {
          return bytes.toByteArray();
        }
      } catch (Exception | LinkageError | StackOverflowError unfit) {
        continue;
      }
    }
    return null;
  }

  /** An immutable collection hides its size behind a proxy, and cannot be read with null in place of an item. */
  private static boolean fitsAlone(Object value, @Nullable ClassLoader loader, int bytesMax, int sizeMax) {
    // Causes and suppressed errors decide what becomes of the job, so they are never left out.
    if (value instanceof Throwable || value instanceof ArrayList<?> items && !items.isEmpty()
        && items.stream().allMatch(Throwable.class::isInstance)) {
      return true;
    }
    var bytes = new ByteArrayOutputStream();
    try (var output = new Output(bytes, bytesMax, sizeMax, _ -> true)) {
      output.writeObject(value);
      output.flush();
      new Input(bytes.toByteArray(), loader).readObject();
      return bytes.size() <= bytesMax;
    } catch (Exception | LinkageError | StackOverflowError unfit) {
      return false;
    }
  }

  static Throwable read(byte[] bytes, @Nullable ClassLoader loader) throws IOException, ClassNotFoundException {
    try (var input = new Input(bytes, loader)) {
      if (input.readObject() instanceof Throwable error) return error;
      throw new InvalidObjectException("the record has no exception");
    }
  }

  private static final class Output extends ObjectOutputStream {
    private final ByteArrayOutputStream bytes;
    private final int bytesMax;
    private final int sizeMax;
    private final Predicate<Object> fits;

    Output(ByteArrayOutputStream bytes, int bytesMax, int sizeMax, Predicate<Object> fits) throws IOException {
      super(bytes);
      this.bytes = bytes;
      this.bytesMax = bytesMax;
      this.sizeMax = sizeMax;
      this.fits = fits;
      enableReplaceObject(true);
    }

    @Override
    protected @Nullable Object replaceObject(@Nullable Object value) throws IOException {
      if (bytes.size() > bytesMax) throw new IOException("it is too large");
      return switch (value) {
        case null -> null;
        case StackTraceElement[] _ -> new StackTraceElement[0];
        case String text -> text.length() > sizeMax ? text.substring(0, sizeMax) : text;
        case ChildrenFailedException failed -> ErrorData.of(failed);
        case Object large when sizeOf(large) > sizeMax || !fits.test(large) -> null;
        case SortedMap<?, ?> map when !isKept(map.comparator()) -> null;
        case SortedSet<?> set when !isKept(set.comparator()) -> null;
        case Serializable plain when ErrorData.isPlain(plain.getClass()) -> plain;
        default -> sizeMax == SIZES_MAX[SIZES_MAX.length - 1] ? null : ErrorData.of(value);
      };
    }

    /** Without its comparator, a sorted collection would not find its own keys. */
    private static boolean isKept(@Nullable Comparator<?> order) {
      return order == null || ErrorData.isPlain(order.getClass());
    }

    private static int sizeOf(Object value) {
      if (value.getClass().isArray()) return Array.getLength(value);
      if (!ErrorData.isPlain(value.getClass())) return 0;
      return value instanceof Collection<?> items ? items.size() : value instanceof Map<?, ?> map ? map.size() : 0;
    }
  }

  private static final class Input extends ObjectInputStream {
    private final @Nullable ClassLoader loader;
    /** The filter also sees what {@link #resolveObject} returns, and must pass only that. */
    private final Set<Class<?>> justMade = new HashSet<>();

    Input(byte[] bytes, @Nullable ClassLoader loader) throws IOException {
      super(new ByteArrayInputStream(bytes));
      this.loader = loader;
      enableResolveObject(true);
      setObjectInputFilter(this::check);
    }

    private ObjectInputFilter.Status check(ObjectInputFilter.FilterInfo info) {
      Class<?> type = info.serialClass();
      // A class that is not serializable can only be the value of a field of the type Class.
      boolean isAllowed = type == null || justMade.remove(type) || ErrorData.isPlain(type)
          || !Serializable.class.isAssignableFrom(type);
      return isAllowed && info.depth() <= DEPTH_MAX && info.arrayLength() <= ARRAY_LENGTH_MAX
          ? ObjectInputFilter.Status.ALLOWED : ObjectInputFilter.Status.REJECTED;
    }

    /** A class gets another default serialVersionUID with each new method, which must not fail a parked job. */
    @Override
    protected ObjectStreamClass readClassDescriptor() throws IOException, ClassNotFoundException {
      ObjectStreamClass stored = super.readClassDescriptor();
      Class<?> type = resolveClass(stored);
      if (!Throwable.class.isAssignableFrom(type)) return stored;
      ObjectStreamClass present = ObjectStreamClass.lookup(type);
      boolean isAlike = Arrays.toString(present.getFields()).equals(Arrays.toString(stored.getFields()));
      return isAlike && present.getSerialVersionUID() != stored.getSerialVersionUID() ? present : stored;
    }

    @Override
    protected Class<?> resolveClass(ObjectStreamClass stored) throws ClassNotFoundException {
      Class<?> primitive = Class.forPrimitiveName(stored.getName());
      return primitive == null ? load(stored.getName()) : primitive;
    }

    @Override
    protected Class<?> resolveProxyClass(String[] interfaces) throws IOException {
      throw new InvalidObjectException("the record has a proxy");
    }

    private Class<?> load(String name) throws ClassNotFoundException {
      var missing = new ClassNotFoundException(name);
      var context = Thread.currentThread().getContextClassLoader();
      for (ClassLoader each : new ClassLoader[] {loader, context, ErrorStream.class.getClassLoader()}) {
        try {
          return Class.forName(name, false, each);
        } catch (ClassNotFoundException elsewhere) {
          missing = elsewhere;
        }
      }
      throw missing;
    }

    @Override
    protected Object resolveObject(Object value) throws IOException {
      if (!(value instanceof ErrorData data)) return value;
      try {
        Object made = data.make(load(data.type()));
        justMade.add(made.getClass());
        return made;
      } catch (ReflectiveOperationException fault) {
        throw new InvalidObjectException(fault.toString(), fault);
      }
    }
  }
}
