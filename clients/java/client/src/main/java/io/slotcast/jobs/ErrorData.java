// The objects of an application in the fields of a recorded exception.

package io.slotcast.jobs;

import java.io.Serializable;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.lang.reflect.RecordComponent;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Stands in for a record with its components, or for another object with its scalars and its nested objects. Neither
 * needs to be serializable, and no code of theirs reads the stream.
 */
record ErrorData(String type, HashMap<String, @Nullable Object> fields) implements Serializable {
  private static final Pattern SCALAR = Pattern.compile("java\\.(lang\\.(String|Boolean|Character|Number|Byte|Short"
      + "|Integer|Long|Float|Double)|(math|time)\\.\\w+|net\\.URI|util\\.(UUID|Date|Locale|Currency))");
  private static final Pattern CONTAINER = Pattern.compile("java\\.util\\.CollSer|java\\.lang\\.StackTraceElement"
      + "|java\\.lang\\.String\\$CaseInsensitiveComparator|java\\.util\\.Collections\\$ReverseComparator"
      + "|(com\\.fasterxml|tools)\\.jackson\\.databind\\.node\\.(?!POJO)\\w+");
  private static final Pattern SECRET =
      Pattern.compile("(?i)password|secret|token|credential|(api|access|private)_?key|authorization");

  /** Whether Java's serialization may read this class. */
  static boolean isPlain(Class<?> type) {
    boolean isCollection = Collection.class.isAssignableFrom(type) || Map.class.isAssignableFrom(type);
    return isScalar(type) || type.isArray() || type == ErrorData.class || CONTAINER.matcher(type.getName()).matches()
        || isCollection && type.getPackageName().equals("java.util");
  }

  private static boolean isScalar(Class<?> type) {
    return type.isPrimitive() || Enum.class.isAssignableFrom(type) || Throwable.class.isAssignableFrom(type)
        || SCALAR.matcher(type.getName()).matches();
  }

  private static boolean isOfApplication(Class<?> type) {
    ClassLoader loader = type.getClassLoader();
    return !type.isInterface() && !type.isHidden() && loader != null && loader != ClassLoader.getPlatformClassLoader();
  }

  /** Returns null for an object that cannot be made again. */
  static @Nullable ErrorData of(Object value) {
    var fields = new HashMap<String, @Nullable Object>();
    try {
      if (value instanceof ChildrenFailedException failed) {
        fields.putAll(Map.of("reason", failed.getMessage(), "outcomes", new ArrayList<>(failed.outcomes())));
      } else if (value instanceof Optional<?> optional) {
        fields.put("value", optional.orElse(null));
      } else {
        for (Field field : fieldsOf(value.getClass())) {
          boolean isSecret = !field.getType().isPrimitive() && SECRET.matcher(field.getName()).find();
          if (!isSecret) fields.putIfAbsent(field.getName(), field.get(value));
        }
      }
      return new ErrorData(value.getClass().getName(), fields);
    } catch (ReflectiveOperationException | RuntimeException closed) {
      return null;
    }
  }

  /** It refuses the classes of the JDK, and those whose mere existence runs code. */
  private static List<Field> fieldsOf(Class<?> type) throws ReflectiveOperationException {
    var fields = new ArrayList<Field>();
    for (Class<?> each = type; each != Object.class && each != Record.class; each = each.getSuperclass()) {
      if (!isOfApplication(each)
          || Arrays.stream(each.getDeclaredMethods()).anyMatch(method -> method.getName().equals("finalize"))) {
        throw new InstantiationException(type.getName() + " is no plain data");
      }
      for (Field field : each.getDeclaredFields()) {
        boolean isData = type.isRecord() || isScalar(field.getType()) || isOfApplication(field.getType());
        if (Modifier.isStatic(field.getModifiers()) || !isData) continue;
        field.setAccessible(true);
        fields.add(field);
      }
    }
    return fields;
  }

  @SuppressWarnings("unchecked")
  Object make(Class<?> made) throws ReflectiveOperationException {
    if (made == Optional.class) return Optional.ofNullable(fields.get("value"));
    if (made == ChildrenFailedException.class) {
      return new ChildrenFailedException((String) fields.get("reason"), (List<ChildOutcome>) fields.get("outcomes"));
    }
    List<Field> own = fieldsOf(made);
    if (made.isRecord()) {
      List<RecordComponent> parts = List.of(made.getRecordComponents());
      Constructor<?> canonical =
          made.getDeclaredConstructor(parts.stream().map(RecordComponent::getType).toArray(Class<?>[]::new));
      canonical.setAccessible(true);
      return canonical.newInstance(parts.stream().map(part -> fields.get(part.getName())).toArray());
    }
    Object value = blank(made);
    for (Field field : own) {
      if (fields.get(field.getName()) != null) field.set(value, fields.get(field.getName()));
    }
    return value;
  }

  /** The module jdk.unsupported has this factory for libraries that serialize. Naming it would make javac warn. */
  private static Object blank(Class<?> type) throws ReflectiveOperationException {
    Class<?> factory = Class.forName("sun.reflect.ReflectionFactory");
    Object constructor = factory.getMethod("newConstructorForSerialization", Class.class, Constructor.class)
        .invoke(factory.getMethod("getReflectionFactory").invoke(null), type, Object.class.getConstructor());
    return ((Constructor<?>) constructor).newInstance();
  }
}
