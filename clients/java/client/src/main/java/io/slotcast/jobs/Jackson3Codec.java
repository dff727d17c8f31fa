// JSON by Jackson 3. That library is optional, so no other class of this package may load its classes.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.type.ResolvedRecursiveType;
import java.io.OutputStream;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.core.exc.InputCoercionException;
import tools.jackson.core.exc.StreamReadException;
import tools.jackson.core.util.JsonGeneratorDelegate;
import tools.jackson.core.util.JsonParserDelegate;
import tools.jackson.databind.AnnotationIntrospector;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DatabindException;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.cfg.CoercionAction;
import tools.jackson.databind.cfg.CoercionInputShape;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.cfg.EnumFeature;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.deser.ValueDeserializerModifier;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.introspect.Annotated;
import tools.jackson.databind.introspect.AnnotatedClass;
import tools.jackson.databind.introspect.NopAnnotationIntrospector;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.jsontype.TypeSerializer;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.type.LogicalType;
import tools.jackson.databind.util.ClassUtil;

/** Has the rules of {@link Jackson2Codec}, with which it can share no classes of Jackson. Change both together. */
final class Jackson3Codec implements Codec {
  private final JsonMapper mapper;

  /**
   * @param given a JsonMapper, or null for the default
   * @param writeForeign returns the JSON of a value that needs Jackson 2
   */
  Jackson3Codec(@Nullable Object given, Function<Object, String> writeForeign) {
    var builder = given == null ? JsonMapper.builder().findAndAddModules() : ((JsonMapper) given).rebuild();
    builder
        .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
        .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
        .enable(EnumFeature.FAIL_ON_NUMBERS_FOR_ENUMS)
        .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT, DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
        .disable(DateTimeFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
        // Unlike Jackson 2, it would write {} for a class without getters, and would not read final fields.
        .enable(SerializationFeature.FAIL_ON_EMPTY_BEANS)
        .enable(MapperFeature.ALLOW_FINAL_FIELDS_AS_MUTATORS);
    refuse(builder, LogicalType.Textual,
        CoercionInputShape.Integer, CoercionInputShape.Float, CoercionInputShape.Boolean);
    refuse(builder, LogicalType.Boolean, CoercionInputShape.Integer);
    for (var type : List.of(LogicalType.Integer, LogicalType.Float, LogicalType.Boolean)) {
      refuse(builder, type, CoercionInputShape.String, CoercionInputShape.EmptyString);
    }
    for (var type : READ_FROM_TEXT) {
      builder.withCoercionConfig(type, each -> each.setCoercion(CoercionInputShape.String, CoercionAction.TryConvert));
    }
    builder.addModule(new SimpleModule("slotcast").setDeserializerModifier(new ValueDeserializerModifier() {
      @Override
      public ValueDeserializer<?> modifyDeserializer(
          DeserializationConfig config, BeanDescription.Supplier bean, ValueDeserializer<?> own) {
        ValueDeserializer<?> checked = own.logicalType() == LogicalType.Float ? new FiniteValue(own) : own;
        return bean.getType().isPrimitive() && ClassUtil.isJacksonStdImpl(own) ? new RequiredValue(checked) : checked;
      }
    }));
    var introspector = AnnotationIntrospector.pair(builder.annotationIntrospector(), new Guard(writeForeign));
    mapper = builder.annotationIntrospector(introspector).build();
  }

  private static void refuse(JsonMapper.Builder builder, LogicalType type, CoercionInputShape... shapes) {
    for (var shape : shapes) {
      builder.withCoercionConfig(type, each -> each.setCoercion(shape, CoercionAction.Fail));
    }
  }

  private tools.jackson.databind.JavaType convert(JavaType type) {
    var types = mapper.getTypeFactory();
    if (type.isArrayType()) return types.constructArrayType(convert(type.getContentType()));
    boolean isRaw = type instanceof ResolvedRecursiveType || !type.hasGenericTypes();
    if (isRaw) return types.constructType(type.getRawClass());
    var arguments = type.getBindings().getTypeParameters().stream().map(this::convert);
    return types.constructParametricType(type.getRawClass(), arguments.toArray(tools.jackson.databind.JavaType[]::new));
  }

  @Override
  public void write(OutputStream output, @Nullable Object value, @Nullable JavaType type) {
    try (var generator = new FiniteNumbers(mapper.createGenerator(output))) {
      (type == null ? mapper.writer() : mapper.writerFor(convert(type))).writeValue(generator, value);
    }
  }

  @Override
  public <T> @Nullable T read(String json, JavaType type) {
    try (var parser = new ExactNumbers(mapper.createParser(json))) {
      if (parser.nextToken() == null) {
        throw new StreamReadException(parser, "it is empty");
      }
      T value = mapper.readValue(parser, convert(type));
      if (parser.nextToken() != null) {
        throw new StreamReadException(parser, "it has more than one value");
      }
      return value;
    }
  }

  @Override
  public boolean isMalformed(Exception error) {
    return error instanceof StreamReadException && !(error instanceof InputCoercionException);
  }

  @Override
  public String textOf(Exception error) {
    if (!(error instanceof JacksonException json)) return String.valueOf(error.getMessage());
    var path = new StringBuilder();
    json.getPath().stream().limit(PATH_STEPS_MAX).forEach(step ->
        path.append(step.getPropertyName() == null ? "[" + step.getIndex() + "]" : "." + step.getPropertyName()));
    return (path.isEmpty() ? "" : "at " + path + ": ") + json.getOriginalMessage();
  }

  /** Catches the classes of Jackson 2 that no declared type shows, such as those in a property of type Object. */
  private static final class Guard extends NopAnnotationIntrospector {
    private final transient Function<Object, String> writeForeign;

    Guard(Function<Object, String> writeForeign) {
      this.writeForeign = writeForeign;
    }

    @Override
    public @Nullable Object findSerializer(MapperConfig<?> config, Annotated element) {
      if (!isForeign(element)) return null;
      return new ValueSerializer<Object>() {
        @Override
        public void serialize(Object value, JsonGenerator output, SerializationContext context) {
          output.writeRawValue(writeForeign.apply(value));
        }

        @Override
        public void serializeWithType(
            Object value, JsonGenerator output, SerializationContext context, TypeSerializer types) {
          throw new ForeignClassException(value.getClass());
        }
      };
    }

    @Override
    public @Nullable Object findKeySerializer(MapperConfig<?> config, Annotated element) {
      return findDeserializer(config, element);
    }

    @Override
    public @Nullable Object findDeserializer(MapperConfig<?> config, Annotated element) {
      if (isForeign(element)) throw new ForeignClassException(element.getRawType());
      return null;
    }

    private static boolean isForeign(Annotated element) {
      return element instanceof AnnotatedClass && JacksonNeeds.of(element.getRawType()).jackson2() != null;
    }
  }

  /** Jackson would write NaN and the infinities as text. */
  private static final class FiniteNumbers extends JsonGeneratorDelegate {
    FiniteNumbers(JsonGenerator generator) {
      super(generator, false);
    }

    @Override
    public JsonGenerator writeNumber(double value) {
      check(value);
      return super.writeNumber(value);
    }

    @Override
    public JsonGenerator writeNumber(float value) {
      check(value);
      return super.writeNumber(value);
    }

    @Override
    public JsonGenerator writeArray(double[] values, int offset, int length) {
      for (int i = 0; i < length; i++) {
        check(values[offset + i]);
      }
      return super.writeArray(values, offset, length);
    }

    private void check(double value) {
      if (!Double.isFinite(value)) {
        throw DatabindException.from(this, value + " is not a finite number");
      }
    }
  }

  /** Jackson would read such text as a number, whatever its settings. */
  private static final class FiniteValue extends DelegatingDeserializer {
    FiniteValue(ValueDeserializer<?> own) {
      super(own);
    }

    @Override
    protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> own) {
      return new FiniteValue(own);
    }

    @Override
    public Object deserialize(JsonParser parser, DeserializationContext context) {
      Object value = super.deserialize(parser, context);
      if ((value instanceof Double || value instanceof Float) && !Double.isFinite(((Number) value).doubleValue())) {
        throw DatabindException.from(parser, value + " is not a finite number");
      }
      return value;
    }
  }

  /** Unlike Jackson 2, newer releases would pass 0 or false to a constructor for a primitive that is missing. */
  private static final class RequiredValue extends DelegatingDeserializer {
    RequiredValue(ValueDeserializer<?> own) {
      super(own);
    }

    @Override
    protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> own) {
      return new RequiredValue(own);
    }

    @Override
    public Object getAbsentValue(DeserializationContext context) {
      return getNullValue(context);
    }
  }

  /** Jackson would let numbers overflow, and round integers. */
  private static final class ExactNumbers extends JsonParserDelegate {
    ExactNumbers(JsonParser parser) {
      super(parser);
    }

    @Override
    public byte getByteValue() {
      return checked(super.getByteValue());
    }

    @Override
    public float getFloatValue() {
      return checked(super.getFloatValue());
    }

    @Override
    public double getDoubleValue() {
      return checked(super.getDoubleValue());
    }

    @Override
    public Number getNumberValue() {
      Number value = super.getNumberValue();
      return value instanceof Double ? checked(value) : value;
    }

    private <N extends Number> N checked(N value) {
      if (!Codec.isExact(value, getString(), hasToken(JsonToken.VALUE_NUMBER_INT))) {
        throw DatabindException.from(this, getString() + " would become " + value);
      }
      return value;
    }
  }
}
