// Finds out which version of Jackson a type was written for.

package io.slotcast.jobs;

import com.fasterxml.jackson.annotation.JacksonAnnotation;
import com.fasterxml.jackson.annotation.JacksonAnnotationsInside;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.type.ResolvedRecursiveType;
import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.GenericArrayType;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;
import java.lang.reflect.WildcardType;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Each version of Jackson ignores the other's annotations, and takes its trees for beans, which loses data without an
 * error. The annotations in {@code com.fasterxml.jackson.annotation} belong to both.
 *
 * @param jackson2 names something in the type, at any depth, that only Jackson 2 understands
 * @param jackson3 names something that only Jackson 3 understands
 */
record JacksonNeeds(@Nullable String jackson2, @Nullable String jackson3) {
  static final JacksonNeeds NONE = new JacksonNeeds(null, null);

  private static final Pattern OF_JACKSON_2 = Pattern.compile("com\\.fasterxml\\.jackson\\.(?!annotation\\.).*");
  private static final Pattern OF_JACKSON_3 = Pattern.compile("tools\\.jackson\\..*");
  private static final Pattern ACCESSOR = Pattern.compile("[gs]et.+");
  private static final ClassValue<JacksonNeeds> BY_CLASS = new ClassValue<>() {
    @Override
    protected JacksonNeeds computeValue(Class<?> type) {
      return new Search().from(type);
    }
  };

  static JacksonNeeds of(Class<?> type) {
    return BY_CLASS.get(type);
  }

  static JacksonNeeds of(JavaType type) {
    if (type.isArrayType()) return of(type.getContentType());
    JacksonNeeds needs = of(type.getRawClass());
    if (type instanceof ResolvedRecursiveType) return needs;
    for (JavaType argument : type.getBindings().getTypeParameters()) needs = needs.and(of(argument));
    return needs;
  }

  JacksonNeeds and(JacksonNeeds other) {
    return new JacksonNeeds(jackson2 == null ? other.jackson2 : jackson2, jackson3 == null ? other.jackson3 : jackson3);
  }

  /** Visits each type that the properties, supertypes and known subtypes of a class lead to. */
  private static final class Search {
    private final Set<Type> seen = new HashSet<>();
    private final Deque<Type> unvisited = new ArrayDeque<>();
    private JacksonNeeds needs = NONE;

    JacksonNeeds from(Class<?> root) {
      add(root);
      while (!unvisited.isEmpty()) {
        try {
          visit(unvisited.remove());
        } catch (LinkageError | TypeNotPresentException absent) {
          // A class may name optional dependencies. Jackson cannot convert such a class either.
          continue;
        }
      }
      return needs;
    }

    private void add(@Nullable Type @Nullable ... types) {
      if (types == null) return;
      for (Type type : types) {
        if (type != null && seen.add(type)) unvisited.add(type);
      }
    }

    private void visit(Type type) {
      switch (type) {
        case ParameterizedType generic -> {
          add(generic.getRawType());
          add(generic.getActualTypeArguments());
        }
        case GenericArrayType array -> add(array.getGenericComponentType());
        case WildcardType wildcard -> add(wildcard.getUpperBounds());
        case TypeVariable<?> variable -> add(variable.getBounds());
        case Class<?> array when array.isArray() -> add(array.getComponentType());
        case Class<?> plain -> {
          if (!note(plain.getName(), plain.getName()) && !isOfJdk(plain)) visitClass(plain);
        }
        default -> {}
      }
    }

    private void visitClass(Class<?> type) {
      add(type.getGenericSuperclass());
      add(type.getGenericInterfaces());
      add(type.getPermittedSubclasses());
      visitAnnotations(type, type);
      for (Field field : type.getDeclaredFields()) {
        boolean isData = !Modifier.isStatic(field.getModifiers()) && !Modifier.isTransient(field.getModifiers());
        if (isIgnored(field)) continue;
        if (visitAnnotations(field, type) || isData && !field.isSynthetic()) add(field.getGenericType());
      }
      for (var constructor : type.getDeclaredConstructors()) visitCode(constructor, false);
      for (Method method : type.getDeclaredMethods()) {
        boolean isAccessor = !Modifier.isStatic(method.getModifiers()) && ACCESSOR.matcher(method.getName()).matches();
        if (!isIgnored(method) && visitCode(method, isAccessor)) add(method.getGenericReturnType());
      }
    }

    /** Returns whether Jackson may call this method or constructor. */
    private boolean visitCode(Executable code, boolean isAccessor) {
      boolean isUsed = visitAnnotations(code, code.getDeclaringClass()) || isAccessor;
      for (var parameter : code.getParameters()) isUsed |= visitAnnotations(parameter, code.getDeclaringClass());
      if (isUsed) add(code.getGenericParameterTypes());
      return isUsed;
    }

    /** Returns whether the element has an annotation of Jackson. */
    private boolean visitAnnotations(AnnotatedElement element, Class<?> owner) {
      Annotation[] all = element.getDeclaredAnnotations();
      boolean hasAny = false;
      for (Annotation annotation : all) {
        Class<?> kind = annotation.annotationType();
        boolean isBundle = kind.isAnnotationPresent(JacksonAnnotationsInside.class);
        hasAny |= isBundle || kind.isAnnotationPresent(JacksonAnnotation.class);
        if (isBundle) add(kind);
        if (annotation instanceof JsonSubTypes subtypes) {
          for (var subtype : subtypes.value()) add(subtype.value());
        }
        if (kind.getName().equals("kotlin.Metadata") && hasOnlyKotlinModuleOfJackson2(owner)) {
          needs = needs.and(new JacksonNeeds(owner.getName() + " (Jackson 3 lacks its Kotlin module)", null));
        }
        // A library that serves both versions has each annotation twice.
        long namesakes = Arrays.stream(all)
            .filter(each -> each.annotationType().getSimpleName().equals(kind.getSimpleName())).count();
        if (namesakes == 1) note(kind.getName(), "@" + kind.getSimpleName() + " in " + owner.getName());
      }
      return hasAny;
    }

    /** Returns whether the class of this name belongs to one version of Jackson. */
    private boolean note(String name, String description) {
      var found = new JacksonNeeds(
          OF_JACKSON_2.matcher(name).matches() ? description : null,
          OF_JACKSON_3.matcher(name).matches() ? description : null);
      needs = needs.and(found);
      return !found.equals(NONE);
    }

    private static boolean isOfJdk(Class<?> type) {
      return type.getClassLoader() == null || type.getClassLoader() == ClassLoader.getPlatformClassLoader();
    }

    private static boolean isIgnored(AnnotatedElement member) {
      JsonIgnore ignore = member.getAnnotation(JsonIgnore.class);
      return ignore != null && ignore.value();
    }

    private static boolean hasOnlyKotlinModuleOfJackson2(Class<?> type) {
      ClassLoader loader = type.getClassLoader();
      return !type.getName().startsWith("kotlin.collections.")
          && loader.getResource("com/fasterxml/jackson/module/kotlin/KotlinModule.class") != null
          && loader.getResource("tools/jackson/module/kotlin/KotlinModule.class") == null;
    }
  }
}
