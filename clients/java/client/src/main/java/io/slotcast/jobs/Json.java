// Data, progress and results as JSON.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.google.protobuf.ByteString;
import io.slotcast.internal.Mappers;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/** Gives each value to the version of Jackson that its type was written for, and words the errors. */
final class Json {
  private static final ByteString NO_SIGNAL_VALUE = ByteString.copyFromUtf8("true");

  private final Mappers mappers;
  private final Jackson2Codec jackson2;
  /** It is made at its first use, because Jackson 3 is optional, and its mapper may be a bean that needs the client. */
  private volatile @Nullable Codec jackson3;

  Json(Mappers mappers) {
    this.mappers = mappers;
    jackson2 = new Jackson2Codec(mappers.jackson2() == null ? defaultMapper() : mappers.jackson2(), this::writeNested);
  }

  private static ObjectMapper defaultMapper() {
    return new ObjectMapper()
        .findAndRegisterModules()
        .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, DeserializationFeature.ACCEPT_FLOAT_AS_INT)
        .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS, SerializationFeature.WRITE_DURATIONS_AS_TIMESTAMPS);
  }

  /** @throws IllegalArgumentException if no mapper of this client can convert the type */
  JavaType typeOf(Type given) {
    JavaType type = jackson2.typeOf(given);
    check(JacksonNeeds.of(type));
    return type;
  }

  ByteString writeData(@Nullable Object data, JavaType type) {
    if (data == null && !takesNull(type)) {
      throw new IllegalArgumentException("the data is null");
    }
    return write("the data", data, type);
  }

  ByteString write(String what, @Nullable Object value, JavaType type) {
    // Only the declared type knows what a generic value holds, and only its class knows all of its properties.
    boolean isGeneric = value != null && type.hasGenericTypes();
    JavaType exact = isGeneric ? jackson2.specialize(type, value.getClass()) : null;
    return write(what, value, exact, JacksonNeeds.of(type));
  }

  ByteString writeSignal(@Nullable Object value, int bytesMax) {
    return write("the value of the signal", value, bytesMax);
  }

  <V> @Nullable V readSignal(String name, ByteString value, JavaType type) {
    return read("the value of the signal " + name, value.isEmpty() ? NO_SIGNAL_VALUE : value, type);
  }

  ByteString write(String what, @Nullable Object value, int bytesMax) {
    ByteString json = write(what, value, null, JacksonNeeds.NONE);
    if (json.size() > bytesMax) {
      throw new IllegalArgumentException(what + " has " + json.size() + " bytes of JSON, and may have " + bytesMax);
    }
    return json;
  }

  private String writeNested(Object value) {
    return write("a " + value.getClass().getSimpleName(), value, null, JacksonNeeds.NONE).toStringUtf8();
  }

  private ByteString write(String what, @Nullable Object value, @Nullable JavaType type, JacksonNeeds declared) {
    if (value instanceof Future) {
      throw new IllegalArgumentException("JSON cannot hold " + what + ": it is a future");
    }
    JacksonNeeds needs = value == null ? declared : declared.and(JacksonNeeds.of(value.getClass()));
    Codec codec = codecFor(needs);
    var output = ByteString.newOutput();
    try {
      codec.write(output, value, type);
      return output.toByteString();
    } catch (IOException | RuntimeException e) {
      JacksonNeeds more = needs.and(needsShownBy(e));
      if (!more.equals(needs)) return write(what, value, type, more);
      throw new IllegalArgumentException("JSON cannot hold " + what + ": " + codec.textOf(e), e);
    }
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
    return read(what, json.toStringUtf8(), type, JacksonNeeds.of(type));
  }

  private <T> @Nullable T read(String what, String json, JavaType type, JacksonNeeds needs) {
    Codec codec = codecFor(needs);
    try {
      return codec.read(json, type);
    } catch (IOException | RuntimeException e) {
      JacksonNeeds more = needs.and(needsShownBy(e));
      if (!more.equals(needs) && faultOf(more) == null) return read(what, json, type, more);
      String fault = codec.isMalformed(e) ? " is not JSON" : " does not fit " + type.getRawClass().getSimpleName();
      throw new DataException(what + fault + ": " + codec.textOf(e), e);
    }
  }

  /** A subtype may show its needs only when a value has it. Its writer and its reader then both change the codec. */
  private static JacksonNeeds needsShownBy(Exception error) {
    for (Throwable cause = error; cause != null; cause = cause.getCause()) {
      if (cause instanceof Codec.ForeignClassException foreign) return foreign.needs;
    }
    return JacksonNeeds.NONE;
  }

  private Codec codecFor(JacksonNeeds needs) {
    check(needs);
    if (needs.jackson3() == null && (needs.jackson2() != null || !mappers.prefersJackson3())) return jackson2;
    Codec codec = jackson3;
    if (codec == null) {
      // Two threads may each make one. A lock could deadlock with that of Spring's beans.
      codec = new Jackson3Codec(mappers.jackson3() == null ? null : mappers.jackson3().get(), this::writeNested);
      jackson3 = codec;
    }
    return codec;
  }

  private void check(JacksonNeeds needs) {
    String fault = faultOf(needs);
    if (fault != null) throw new IllegalArgumentException(fault);
  }

  private @Nullable String faultOf(JacksonNeeds needs) {
    if (needs.jackson3() == null) return null;
    if (needs.jackson2() != null) {
      return "a type must keep to one version of Jackson, but " + needs.jackson2() + " needs Jackson 2, and "
          + needs.jackson3() + " needs Jackson 3";
    }
    // The default mapper would lack the user's settings, such as a naming strategy.
    boolean lacksMapper = mappers.jackson2() != null && mappers.jackson3() == null;
    return lacksMapper ? needs.jackson3() + " needs Jackson 3: give the client a jsonMapper too" : null;
  }

  private static boolean takesNull(JavaType type) {
    return type.isJavaLangObject() || type.hasRawClass(Void.class);
  }
}
