// What queues promise about JSON, with either version of Jackson.

package checks;

import static checks.Expect.WAIT;
import static checks.Expect.fails;
import static checks.Expect.same;
import static checks.Expect.until;

import io.slotcast.Slotcast;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.DataException;
import io.slotcast.jobs.JobException;
import io.slotcast.jobs.JobQueue;
import io.slotcast.jobs.JobStatus;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

public final class JsonChecks {
  enum Size { SMALL, LARGE }

  record Mail(String to, int copies, Size size, Double weight, Byte flags, Long big, Boolean urgent, Character mark) {}

  record Mails(List<Mail> all) {}

  static final class Secret {
    private final String unreadable = "x";
  }

  static final class Basket {
    private final List<String> items = new ArrayList<>();

    public List<String> getItems() {
      return items;
    }
  }

  private JsonChecks() {}

  public static void run(Slotcast client) {
    unfitData(client);
    exactData(client);
  }

  private static void unfitData(Slotcast client) {
    var loose = client.queue("java-unfit", Object.class);
    client.queue(loose.name(), Mail.class).serve(job -> job.data().big());
    Object[][] misfits = {
      {"to", 5}, {"to", true}, {"to", List.of("ann")}, {"copies", 1.5}, {"copies", "2"}, {"copies", null},
      {"copies", 1L << 40}, {"size", 1}, {"size", "HUGE"}, {"weight", new BigDecimal("1e999")}, {"weight", "NaN"},
      {"weight", new BigDecimal("1e-999")}, {"weight", (1L << 53) + 1}, {"flags", 200}, {"big", ""}, {"big", "1.5"},
      {"urgent", 2},
    };
    for (Object[] misfit : misfits) {
      var data = new HashMap<Object, Object>(Map.of("copies", 1));
      data.put(misfit[0], misfit[1]);
      fails(JobException.class, "does not fit Mail: at ." + misfit[0], () -> loose.run(data, Long.class, WAIT));
    }
    for (Object data : Arrays.asList(null, "", "ann", 7, List.of(), Map.of("to", "ann"))) {
      fails(JobException.class, "is dead: the data does not fit Mail", () -> loose.run(data, Long.class, WAIT));
    }
    for (String text : List.of("{\"copies\":1,\"copies\":2}", "{\"copies\":1} 2", "{\"copies\":")) {
      client.append(loose.name(), Map.of("data", text));
    }
    until("malformed jobs are dead", () -> 3 == loose.deadLetters().stream()
        .filter(job -> job.error().startsWith("the data is not JSON")).count());
    same(List.of(1), loose.deadLetters().stream().map(JobStatus::deliveries).distinct().toList());
    var large = Map.of("copies", 1, "big", "9007199254740993");
    same(9007199254740993L, loose.run(large, Long.class, WAIT));
    fails(DataException.class, "the result does not fit", () -> loose.run(large, Double.class, WAIT));
  }

  private static void exactData(Slotcast client) {
    var mails = List.of(new Mail("Zo\u00eb \ud83c", -1, Size.LARGE, 0.1, (byte) -128, Long.MAX_VALUE, true, 'x'));
    JobQueue<List<Mail>> queue = client.queue("java-exact", Mails.class.getRecordComponents()[0].getGenericType());
    queue.serve(job -> CompletableFuture.supplyAsync(() -> new Mails(job.data())));
    same(mails, queue.run(mails, Mails.class, WAIT).all());
    var baskets = client.queue("java-final", Basket.class);
    baskets.serve(job -> job.data().getItems());
    var basket = new Basket();
    basket.getItems().add("book");
    same(List.of("book"), baskets.run(basket, List.class, WAIT));
    var loose = client.queue("java-refused", Object.class);
    for (Object data : List.of(Map.of("a", Float.NaN), new double[] {1 / 0.0}, new CompletableFuture<>(),
        new Secret())) {
      fails(IllegalArgumentException.class, "JSON cannot hold", () -> loose.add(data));
    }
    fails(IllegalArgumentException.class, "Unicode", () -> AddOptions.builder().id("\ud83c"));
    same(0L, loose.describe().counts().waiting());
  }
}
