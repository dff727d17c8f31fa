// JSON by Jackson 2.

package io.slotcast.jobs;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParseException;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.util.JsonGeneratorDelegate;
import com.fasterxml.jackson.core.util.JsonParserDelegate;
import com.fasterxml.jackson.databind.AnnotationIntrospector;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.cfg.CoercionAction;
import com.fasterxml.jackson.databind.cfg.CoercionInputShape;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import com.fasterxml.jackson.databind.introspect.Annotated;
import com.fasterxml.jackson.databind.introspect.AnnotatedClass;
import com.fasterxml.jackson.databind.introspect.NopAnnotationIntrospector;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.type.LogicalType;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.reflect.Type;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Has the rules of {@link Jackson3Codec}, with which it can share no classes of Jackson. Change both together. */
final class Jackson2Codec implements Codec {
  private final ObjectMapper mapper;

  /** @param writeForeign returns the JSON of a value that needs Jackson 3 */
  Jackson2Codec(ObjectMapper given, Function<Object, String> writeForeign) {
    var guard = new Guard(writeForeign);
    mapper = given.copy()
        .enable(JsonParser.Feature.STRICT_DUPLICATE_DETECTION)
        .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
        .enable(DeserializationFeature.FAIL_ON_NUMBERS_FOR_ENUMS)
        .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
        .disable(DeserializationFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE);
    refuse(LogicalType.Textual, CoercionInputShape.Integer, CoercionInputShape.Float, CoercionInputShape.Boolean);
    refuse(LogicalType.Boolean, CoercionInputShape.Integer);
    for (var type : List.of(LogicalType.Integer, LogicalType.Float, LogicalType.Boolean)) {
      refuse(type, CoercionInputShape.String, CoercionInputShape.EmptyString);
    }
    for (var type : READ_FROM_TEXT) {
      mapper.coercionConfigFor(type).setCoercion(CoercionInputShape.String, CoercionAction.TryConvert);
    }
    mapper.registerModule(new SimpleModule().setDeserializerModifier(new BeanDeserializerModifier() {
      @Override
      public JsonDeserializer<?> modifyDeserializer(
          DeserializationConfig config, BeanDescription bean, JsonDeserializer<?> own) {
        return own.logicalType() == LogicalType.Float ? new FiniteValue(own) : own;
      }
    }));
    mapper.setAnnotationIntrospectors(
        AnnotationIntrospector.pair(mapper.getSerializationConfig().getAnnotationIntrospector(), guard),
        AnnotationIntrospector.pair(mapper.getDeserializationConfig().getAnnotationIntrospector(), guard));
  }

  private void refuse(LogicalType type, CoercionInputShape... shapes) {
    for (var shape : shapes) {
      mapper.coercionConfigFor(type).setCoercion(shape, CoercionAction.Fail);
    }
  }

  JavaType typeOf(Type type) {
    return mapper.constructType(type);
  }

  JavaType specialize(JavaType type, Class<?> actual) {
    return mapper.getTypeFactory().constructSpecializedType(type, actual, true);
  }

  @Override
  public void write(OutputStream output, @Nullable Object value, @Nullable JavaType type) throws IOException {
    try (var generator = new FiniteNumbers(mapper.createGenerator(output))) {
      mapper.writerFor(type).writeValue(generator, value);
    }
  }

  @Override
  public <T> @Nullable T read(String json, JavaType type) throws IOException {
    try (var parser = new ExactNumbers(mapper.createParser(json))) {
      if (parser.nextToken() == null) {
        throw new JsonParseException(parser, "it is empty");
      }
      T value = mapper.readValue(parser, type);
      if (parser.nextToken() != null) {
        throw new JsonParseException(parser, "it has more than one value");
      }
      return value;
    }
  }

  @Override
  public boolean isMalformed(Exception error) {
    return error instanceof JsonParseException || error.getCause() instanceof JsonParseException;
  }

  @Override
  public String textOf(Exception error) {
    var path = new StringBuilder();
    if (error instanceof JsonMappingException mapping) {
      mapping.getPath().stream().limit(PATH_STEPS_MAX).forEach(step ->
          path.append(step.getFieldName() == null ? "[" + step.getIndex() + "]" : "." + step.getFieldName()));
    }
    String text = error instanceof JsonProcessingException json ? json.getOriginalMessage() : error.getMessage();
    return path.isEmpty() ? String.valueOf(text) : "at " + path + ": " + text;
  }

  /** Catches the classes of Jackson 3 that no declared type shows, such as those in a property of type Object. */
  private static final class Guard extends NopAnnotationIntrospector {
    private final transient Function<Object, String> writeForeign;

    Guard(Function<Object, String> writeForeign) {
      this.writeForeign = writeForeign;
    }

    @Override
    public @Nullable Object findSerializer(Annotated element) {
      if (!isForeign(element)) return null;
      return new JsonSerializer<Object>() {
        @Override
        public void serialize(Object value, JsonGenerator output, SerializerProvider context) throws IOException {
          output.writeRawValue(writeForeign.apply(value));
        }

        @Override
        public void serializeWithType(
            Object value, JsonGenerator output, SerializerProvider context, TypeSerializer types) {
          throw new ForeignClassException(value.getClass());
        }
      };
    }

    @Override
    public @Nullable Object findKeySerializer(Annotated element) {
      return findDeserializer(element);
    }

    @Override
    public @Nullable Object findDeserializer(Annotated element) {
      if (isForeign(element)) throw new ForeignClassException(element.getRawType());
      return null;
    }

    private static boolean isForeign(Annotated element) {
      return element instanceof AnnotatedClass && JacksonNeeds.of(element.getRawType()).jackson3() != null;
    }
  }

  /** Jackson would write NaN and the infinities as text. */
  private static final class FiniteNumbers extends JsonGeneratorDelegate {
    FiniteNumbers(JsonGenerator generator) {
      super(generator, false);
    }

    @Override
    public void writeNumber(double value) throws IOException {
      check(value);
      super.writeNumber(value);
    }

    @Override
    public void writeNumber(float value) throws IOException {
      check(value);
      super.writeNumber(value);
    }

    @Override
    public void writeArray(double[] values, int offset, int length) throws IOException {
      for (int i = 0; i < length; i++) {
        check(values[offset + i]);
      }
      super.writeArray(values, offset, length);
    }

    private void check(double value) throws IOException {
      if (!Double.isFinite(value)) {
        throw JsonMappingException.from(this, value + " is not a finite number");
      }
    }
  }

  /** Jackson would read such text as a number, whatever its settings. */
  private static final class FiniteValue extends DelegatingDeserializer {
    FiniteValue(JsonDeserializer<?> own) {
      super(own);
    }

    @Override
    protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> own) {
      return new FiniteValue(own);
    }

    @Override
    public Object deserialize(JsonParser parser, DeserializationContext context) throws IOException {
      Object value = super.deserialize(parser, context);
      if ((value instanceof Double || value instanceof Float) && !Double.isFinite(((Number) value).doubleValue())) {
        throw JsonMappingException.from(parser, value + " is not a finite number");
      }
      return value;
    }
  }

  /** Jackson would let numbers overflow, and round integers. */
  private static final class ExactNumbers extends JsonParserDelegate {
    ExactNumbers(JsonParser parser) {
      super(parser);
    }

    @Override
    public byte getByteValue() throws IOException {
      return checked(super.getByteValue());
    }

    @Override
    public float getFloatValue() throws IOException {
      return checked(super.getFloatValue());
    }

    @Override
    public double getDoubleValue() throws IOException {
      return checked(super.getDoubleValue());
    }

    @Override
    public Number getNumberValue() throws IOException {
      Number value = super.getNumberValue();
      return value instanceof Double ? checked(value) : value;
    }

    private <N extends Number> N checked(N value) throws IOException {
      if (!Codec.isExact(value, getText(), hasToken(JsonToken.VALUE_NUMBER_INT))) {
        throw JsonMappingException.from(this, getText() + " would become " + value);
      }
      return value;
    }
  }
}
