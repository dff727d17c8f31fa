// Data, progress and results as JSON.

package io.slotcast.jobs;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParseException;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.util.JsonGeneratorDelegate;
import com.fasterxml.jackson.core.util.JsonParserDelegate;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.cfg.CoercionAction;
import com.fasterxml.jackson.databind.cfg.CoercionInputShape;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.type.LogicalType;
import com.google.protobuf.ByteString;
import java.io.IOException;
import java.lang.reflect.Type;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.List;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/** Reads and writes JSON with the user's mapper, but refuses what Jackson would silently change. */
final class Json {
  private final ObjectMapper mapper;

  Json(ObjectMapper given) {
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
    // JavaScript sends large numbers as text, and Jackson takes characters for integers.
    for (var type : List.of(long.class, Long.class, BigInteger.class, BigDecimal.class, char.class, Character.class)) {
      mapper.coercionConfigFor(type).setCoercion(CoercionInputShape.String, CoercionAction.TryConvert);
    }
    mapper.registerModule(new SimpleModule().setDeserializerModifier(new BeanDeserializerModifier() {
      @Override
      public JsonDeserializer<?> modifyDeserializer(
          DeserializationConfig config, BeanDescription bean, JsonDeserializer<?> own) {
        return own.logicalType() == LogicalType.Float ? new FiniteValue(own) : own;
      }
    }));
  }

  private void refuse(LogicalType type, CoercionInputShape... shapes) {
    for (var shape : shapes) {
      mapper.coercionConfigFor(type).setCoercion(shape, CoercionAction.Fail);
    }
  }

  JavaType typeOf(Type type) {
    return mapper.constructType(type);
  }

  ByteString writeData(@Nullable Object data, JavaType type) {
    if (data == null && !takesNull(type)) {
      throw new IllegalArgumentException("the data is null");
    }
    // Only the declared type knows what a generic value holds, and only its class knows all of its properties.
    boolean isGeneric = data != null && type.hasGenericTypes();
    var exact = isGeneric ? mapper.getTypeFactory().constructSpecializedType(type, data.getClass(), true) : null;
    return write("the data", data, exact, Integer.MAX_VALUE);
  }

  ByteString write(String what, @Nullable Object value, @Nullable JavaType type, int bytesMax) {
    if (value instanceof Future) {
      throw new IllegalArgumentException("JSON cannot hold " + what + ": it is a future");
    }
    var output = ByteString.newOutput();
    try (var generator = new FiniteNumbers(mapper.createGenerator(output))) {
      mapper.writerFor(type).writeValue(generator, value);
    } catch (IOException e) {
      throw new IllegalArgumentException("JSON cannot hold " + what + ": " + textOf(e), e);
    }
    if (output.size() > bytesMax) {
      throw new IllegalArgumentException(what + " has " + output.size() + " bytes of JSON, and may have " + bytesMax);
    }
    return output.toByteString();
  }

  <T> T readData(ByteString json, JavaType type) {
    T data = read("the data", json, type);
    if (data == null && !takesNull(type)) {
      throw new DataException("the data does not fit " + type.getRawClass().getSimpleName() + ": it is null", null);
    }
    return data;
  }

  <T> @Nullable T read(String what, ByteString json, JavaType type) {
    if (!json.isValidUtf8()) {
      throw new DataException(what + " is not JSON in UTF-8", null);
    }
    try (var parser = new ExactNumbers(mapper.createParser(json.toStringUtf8()))) {
      if (parser.nextToken() == null) {
        throw new JsonParseException(parser, "it is empty");
      }
      T value = mapper.readValue(parser, type);
      if (parser.nextToken() != null) {
        throw new JsonParseException(parser, "it has more than one value");
      }
      return value;
    } catch (IOException | RuntimeException e) {
      boolean isMalformed = e instanceof JsonParseException || e.getCause() instanceof JsonParseException;
      String fault = isMalformed ? " is not JSON" : " does not fit " + type.getRawClass().getSimpleName();
      throw new DataException(what + fault + ": " + textOf(e), e);
    }
  }

  private static boolean takesNull(JavaType type) {
    return type.isJavaLangObject() || type.hasRawClass(Void.class);
  }

  /** The place comes first, since a dead letter keeps only the beginning. */
  private static String textOf(Exception error) {
    var place = new StringBuilder();
    if (error instanceof JsonMappingException mapping) {
      mapping.getPath().stream().limit(8).forEach(step ->
          place.append(step.getFieldName() == null ? "[" + step.getIndex() + "]" : "." + step.getFieldName()));
    }
    String text = error instanceof JsonProcessingException json ? json.getOriginalMessage() : error.getMessage();
    return place.isEmpty() ? String.valueOf(text) : "at " + place + ": " + text;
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

  /** Jackson would let numbers overflow, and round integers. Only a fraction may become its nearest double. */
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
      double read = value.doubleValue();
      boolean fits = Double.isFinite(read);
      if (fits && (read == 0 || hasToken(JsonToken.VALUE_NUMBER_INT))) {
        var written = new BigDecimal(getText());
        fits = written.compareTo(new BigDecimal(read)) == 0 || written.compareTo(new BigDecimal(value.toString())) == 0;
      }
      if (!fits) {
        throw JsonMappingException.from(this, getText() + " would become " + value);
      }
      return value;
    }
  }
}
