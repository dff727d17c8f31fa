// Both versions of Jackson, under Spring Boot 4 and in plain Java. It checks them itself: `Mapping ADDRESS`.

package mapping;

import static checks.Expect.WAIT;
import static checks.Expect.fails;
import static checks.Expect.same;

import checks.JsonChecks;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.slotcast.Slotcast;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.Job;
import io.slotcast.spring.SlotcastAutoConfiguration;
import io.slotcast.spring.SlotcastWorker;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.jackson.autoconfigure.JacksonAutoConfiguration;
import org.springframework.boot.jackson.autoconfigure.JsonMapperBuilderCustomizer;
import org.springframework.context.annotation.Bean;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.PropertyNamingStrategies;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.annotation.JsonNaming;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.json.JsonMapper;

@ImportAutoConfiguration({SlotcastAutoConfiguration.class, JacksonAutoConfiguration.class})
public class Mapping {
  private static final JsonNode TREE_3 = new JsonMapper().readTree("{\"to\":\"ann\"}");
  private static final ObjectNode TREE_2 = new ObjectMapper().createObjectNode().put("to", "bob");

  record Plain(String userId) {}

  @JsonNaming(PropertyNamingStrategies.SnakeCaseStrategy.class)
  record Mail(String userId) {}

  @com.fasterxml.jackson.databind.annotation.JsonNaming(
      com.fasterxml.jackson.databind.PropertyNamingStrategies.SnakeCaseStrategy.class)
  record OldMail(String userId) implements Message {}

  @JsonNaming(PropertyNamingStrategies.SnakeCaseStrategy.class)
  @com.fasterxml.jackson.databind.annotation.JsonNaming(
      com.fasterxml.jackson.databind.PropertyNamingStrategies.SnakeCaseStrategy.class)
  record ForBoth(String userId) {}

  @JsonTypeInfo(use = JsonTypeInfo.Id.CLASS)
  interface Message {}

  static class Mask extends ValueSerializer<String> {
    @Override
    public void serialize(String number, JsonGenerator output, SerializationContext context) {
      output.writeString("****" + number.substring(12));
    }
  }

  record Card(@JsonSerialize(using = Mask.class) String number) {}

  record Nested(Map<String, List<Mail[]>> mails, JsonNode tree) {}

  record OldNested(List<OldMail> mails, com.fasterxml.jackson.databind.JsonNode tree) {}

  record Envelope(String sentBy, Message message) {}

  record Mixed(List<Mail> mails, OldMail old) {}

  /** The application's mapper may depend on the client. */
  @Bean
  JsonMapperBuilderCustomizer kebabCase(Slotcast client) {
    return builder -> builder.propertyNamingStrategy(PropertyNamingStrategies.KEBAB_CASE);
  }

  @SlotcastWorker("plain")
  Plain plain(Job<Plain> job) {
    job.progress(job.data());
    return new Plain(job.data().userId() + "!");
  }

  @SlotcastWorker("snake")
  String snake(List<Mail> mails) {
    return mails.toString();
  }

  public static void main(String[] args) {
    var application = new SpringApplicationBuilder(Mapping.class)
        .properties("slotcast.address=" + args[0], "slotcast.deadline=30s");
    try (var context = application.run()) {
      var client = context.getBean(Slotcast.class);
      var plain = client.queue("plain", Map.class);
      var withId = AddOptions.builder().id("a").build();
      same(Map.of("user-id", "7!"), plain.run(Map.of("user-id", "7"), Map.class, WAIT, withId));
      same(Map.of("user-id", "7"), plain.get("a").orElseThrow().progress(Map.class).orElseThrow());
      var snake = client.queue("snake", List.class);
      same("[Mail[userId=7]]", snake.run(List.of(Map.of("user_id", "7")), String.class, WAIT));
      roundTrip(client, Plain.class, new Plain("7"), "{'user-id':'7'}");
      eitherVersion(client);
      JsonChecks.run(client);
    }
    try (var client = Slotcast.builder(args[0]).deadline(WAIT).connect()) {
      roundTrip(client, Plain.class, new Plain("7"), "{'userId':'7'}");
      eitherVersion(client);
    }
    try (var client = Slotcast.builder(args[0]).deadline(WAIT).objectMapper(new ObjectMapper()).connect()) {
      fails(IllegalArgumentException.class, "give the client a jsonMapper", () -> client.queue("none", Nested.class));
      fails(IllegalArgumentException.class, "jsonMapper",
          () -> client.queue("none", Object.class).add(List.of(TREE_3)));
    }
    var both = Slotcast.builder(args[0]).deadline(WAIT).jsonMapper(JsonMapper::new).objectMapper(new ObjectMapper()
        .setPropertyNamingStrategy(com.fasterxml.jackson.databind.PropertyNamingStrategies.UPPER_CAMEL_CASE));
    try (var client = both.connect()) {
      roundTrip(client, Plain.class, new Plain("7"), "{'UserId':'7'}");
      roundTrip(client, Mail.class, new Mail("7"), "{'user_id':'7'}");
    }
  }

  private static void eitherVersion(Slotcast client) {
    roundTrip(client, JsonNode.class, TREE_3, "{'to':'ann'}");
    roundTrip(client, ObjectNode.class, TREE_2, "{'to':'bob'}");
    roundTrip(client, Mail.class, new Mail("7"), "{'user_id':'7'}");
    roundTrip(client, ForBoth.class, new ForBoth("7"), "{'user_id':'7'}");
    var old = new OldMail("7");
    String oldJson = "{'@class':'mapping.Mapping$OldMail','user_id':'7'}";
    roundTrip(client, OldNested.class, new OldNested(List.of(old), TREE_2),
        "{'mails':[" + oldJson + "],'tree':{'to':'bob'}}");
    roundTrip(client, Envelope.class, new Envelope("ann", old), "{'sentBy':'ann','message':" + oldJson + "}");
    store(client, Card.class, new Card("4111111111111234"), "{'number':'****1234'}");
    Mail[] mails = {new Mail("7")};
    var nested = store(client, Nested.class, new Nested(Map.of("a", List.<Mail[]>of(mails)), TREE_3),
        "{'mails':{'a':[[{'user_id':'7'}]]},'tree':{'to':'ann'}}");
    same(new Mail("7"), nested.mails().get("a").get(0)[0]);
    store(client, Object.class, List.of(TREE_2, Map.of("a", TREE_3), new Mail("7")),
        "[{'to':'bob'},{'a':{'to':'ann'}},{'user_id':'7'}]");
    fails(IllegalArgumentException.class, "one version of Jackson", () -> client.queue("none", Mixed.class));
    fails(IllegalArgumentException.class, "one version of Jackson",
        () -> client.queue("none", Object.class).add(List.of(new Mixed(List.of(), old))));
  }

  private static <T> void roundTrip(Slotcast client, Class<T> type, T data, String json) {
    same(data, store(client, type, data, json));
  }

  /** Adds a job, compares its JSON, and reads it back. */
  private static <T> T store(Slotcast client, Class<T> type, T data, String json) {
    var queue = client.queue("mapping", type);
    String id = UUID.randomUUID().toString();
    queue.add(data, AddOptions.builder().id(id).build());
    var job = queue.get(id).orElseThrow();
    same(json.replace('\'', '"'), job.rawData());
    return job.data().orElseThrow();
  }
}
