// The data of jobs, with either version of Jackson.

package io.slotcast.jobs;

import static io.slotcast.Expect.fails;
import static io.slotcast.Expect.refuses;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.ByteString;
import io.slotcast.internal.Mappers;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.annotation.JsonNaming;
import tools.jackson.databind.json.JsonMapper;

class JsonTest {
  private static final Json JACKSON_2 = new Json(new Mappers(null, null, false));
  private static final List<Json> BOTH = List.of(JACKSON_2, new Json(new Mappers(null, JsonMapper::shared, true)));

  record Mail(String to, int copies, Instant at) {}

  record Parcel(double weight, boolean urgent, char mark) {}

  @JsonNaming(PropertyNamingStrategies.SnakeCaseStrategy.class)
  record Account(String userId) {}

  record Mixed(Account account, com.fasterxml.jackson.databind.JsonNode rest) {}

  private static <T> T read(Json json, String text, Class<T> type) {
    return json.readData(ByteString.copyFromUtf8(text), json.typeOf(type));
  }

  private static String write(Json json, Object data) {
    return json.writeData(data, json.typeOf(data.getClass())).toStringUtf8();
  }

  @Test
  void timesAreTextAndUnknownPropertiesAreIgnored() {
    var mail = new Mail("Zoë", 2, Instant.ofEpochSecond(1));
    String text = "{\"to\":\"Zoë\",\"copies\":2,\"at\":\"1970-01-01T00:00:01Z\"}";
    for (Json json : BOTH) {
      assertEquals(text, write(json, mail));
      assertEquals(mail, read(json, text.replace("{", "{\"later\":1,"), Mail.class));
    }
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      {"copies":1.5}          | does not fit Mail: at .copies
      {"copies":"2"}          | does not fit Mail: at .copies
      {"copies":4294967296}   | does not fit Mail: at .copies
      {"copies":1,"to":5}     | does not fit Mail: at .to
      {"to":"ann"}            | does not fit Mail
      null                    | does not fit Mail: it is null
      {"copies":1,"copies":2} | is not JSON
      {"copies":1} 2          | is not JSON
      """)
  void dataIsNeverChangedToFit(String text, String why) {
    for (Json json : BOTH) fails(DataException.class, why, () -> read(json, text, Mail.class));
  }

  @ParameterizedTest
  @CsvSource(delimiter = '|', textBlock = """
      {"urgent":true,"mark":"x"}                | weight
      {"weight":"NaN","urgent":true,"mark":"x"} | weight
      {"weight":1.5,"mark":"x"}                 | urgent
      {"weight":1.5,"urgent":true}              | mark
      """)
  void eachKindOfPrimitiveNeedsAValue(String text, String name) {
    for (Json json : BOTH) fails(DataException.class, "at ." + name, () -> read(json, text, Parcel.class));
  }

  @Test
  void whatJsonCannotHoldIsRefused() {
    for (Json json : BOTH) {
      refuses("JSON cannot hold", () -> write(json, Map.of("a", Double.NaN)));
      refuses("it is a future", () -> json.write("the result", new CompletableFuture<>(), 10));
      refuses("has 11 bytes of JSON, and may have 10", () -> json.write("the progress", "123456789", 10));
    }
  }

  @Test
  void aTypeGetsTheVersionOfItsAnnotations() {
    assertEquals("{\"user_id\":\"7\"}", write(JACKSON_2, new Account("7")));
    assertEquals(new Account("7"), read(JACKSON_2, "{\"user_id\":\"7\"}", Account.class));
    refuses("one version of Jackson", () -> JACKSON_2.typeOf(Mixed.class));
  }
}
