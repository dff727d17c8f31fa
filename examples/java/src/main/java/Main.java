// Appends to streams and consumes them, publishes and listens: the contract of every client (test/compat/grpc-clients).
//
// It appends RATE entries a second and publishes until a line `stop` comes in, and consumes and listens until `end` or
// the end of the input. It tells what happens as lines of JSON; the last one counts them.

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.slotcast.ConsumeOptions;
import io.slotcast.Delivery;
import io.slotcast.InDoubtException;
import io.slotcast.ReplyException;
import io.slotcast.Slotcast;
import io.slotcast.SlotcastException;
import io.slotcast.SubscribeOptions;
import io.slotcast.Tls;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;

final class Main {
  private static final int AT_ONCE = 256;
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Map<String, Long> COUNTS =
      new ConcurrentHashMap<>(Map.of("appended", 0L, "settled", 0L, "published", 0L, "message", 0L));
  private static volatile boolean stopped;

  public static void main(String[] args) throws InterruptedException {
    if (args.length != 5) {
      System.err.println("usage: java -jar example.jar ADDRESS[,...] STREAM[,...] CHANNEL[,...] GROUP RATE");
      System.exit(2);
    }
    Thread.setDefaultUncaughtExceptionHandler((_, error) -> fail(error));
    String[] streams = args[1].split(",");
    String[] channels = args[2].split(",");
    try (Slotcast client = connect(args[0])) {
      for (String stream : streams) consume(client, stream, args[3]);
      listen(client, channels);
      List<Thread> producers = new ArrayList<>();
      producers.add(new Thread(() -> append(client, streams, Double.parseDouble(args[4]))));
      for (String channel : channels) producers.add(new Thread(() -> publish(client, channel, channels)));
      producers.forEach(Thread::start);

      var input = new Scanner(System.in);
      boolean goesOn = "stop".equals(input.findWithinHorizon("stop|end", 0));
      stopped = true;
      for (Thread producer : producers) producer.join();
      tell("stopped", Map.of());
      if (goesOn) input.findWithinHorizon("end", 0);
      // Not for ever, since others of the group may have some of the entries.
      for (int i = 0; i < 100 && COUNTS.get("settled") < COUNTS.get("appended"); i++) Thread.sleep(50);
      COUNTS.put("redirects", client.redirects());
    }
    tell("done", COUNTS);
  }

  private static Slotcast connect(String addresses) {
    Slotcast.Builder builder = Slotcast.builder(addresses).deadline(Duration.ofSeconds(30));
    String authority = System.getenv("SLOTCAST_CACERT");
    if (authority != null) builder.tls(Tls.trusting(Path.of(authority)));
    String password = System.getenv("SLOTCAST_PASSWORD");
    if (password != null) builder.login(System.getenv("SLOTCAST_USER"), password);
    return builder.connect();
  }

  private static void append(Slotcast client, String[] streams, double rate) {
    var room = new Semaphore(AT_ONCE);
    long begin = System.nanoTime();
    for (int number = 0; !stopped; number++) {
      LockSupport.parkNanos(begin + (long) (number * 1e9 / rate) - System.nanoTime());
      room.acquireUninterruptibly();
      String stream = streams[number % streams.length];
      String value = "java-" + number;
      client.appendAsync(stream, Map.of("value", value))
          .thenAccept(id -> tell("appended", Map.of("key", stream, "id", id, "value", value)))
          .thenRun(room::release)
          .exceptionally(Main::fail);
    }
    room.acquireUninterruptibly(AT_ONCE);
  }

  private static void consume(Slotcast client, String stream, String group) {
    try {
      client.call("XGROUP", "CREATE", stream, group, 0, "MKSTREAM");
    } catch (ReplyException error) {
      if (!error.code().equals("BUSYGROUP")) throw error;
    }
    // An entry is delivered again if its consumer dies or nacks it. After the third failure it is a dead letter.
    client.call("XGROUP", "CFGSET", stream, group, "RESET", "LEASE", 10_000, "MAXDELIVERIES", 3, "BACKOFF", 100, 5000);
    var options = ConsumeOptions.builder(stream, group, "java").concurrency(AT_ONCE).build();
    client.consume(options, delivery -> handle(stream, delivery)).closed().exceptionally(Main::fail);
  }

  private static void handle(String stream, Delivery delivery) throws InterruptedException {
    String id = delivery.entry().id();
    String value = delivery.entry().get("value");
    long deliveries = delivery.deliveries();
    if (value == null) {
      delivery.nack("it has no value");
      tell("nacked", Map.of("key", stream, "id", id, "deliveries", deliveries));
      return;
    }
    tell("entry", Map.of(
        "key", stream, "id", id, "deliveries", deliveries, "value", value, "redelivered", delivery.redelivered()));
    Thread.sleep(Long.parseLong(delivery.entry().toMap().getOrDefault("work_ms", "0")));
    boolean wasPending = delivery.ack();
    tell("settled", Map.of("key", stream, "id", id, "deliveries", deliveries, "count", wasPending ? 1 : 0));
  }

  /** All channels together get 20 messages a second. */
  private static void publish(Slotcast client, String channel, String[] all) {
    for (int number = List.of(all).indexOf(channel); !stopped; number += all.length) {
      LockSupport.parkNanos(50_000_000L * all.length);
      String value = "java-" + number;
      try {
        tell("published", Map.of("key", channel, "value", value, "count", client.spublish(channel, value)));
      } catch (InDoubtException _) {
        // Sending it again could deliver it twice.
      }
    }
  }

  private static void listen(Slotcast client, String[] channels) {
    var options = SubscribeOptions.builder()
        .sharded(channels)
        .onSubscribed(channel -> tell("subscribed", Map.of("key", channel)))
        .build();
    client.subscribe(options, message -> tell("message", Map.of("key", message.channel(), "value", message.text())))
        .closed().exceptionally(Main::fail);
  }

  private static void tell(String event, Map<String, ?> values) {
    ObjectNode line = JSON.createObjectNode().put("event", event);
    values.forEach(line::putPOJO);
    System.out.println(line);
    COUNTS.computeIfPresent(event, (_, count) -> count + 1);
  }

  private static Void fail(Throwable error) {
    System.err.println(error instanceof SlotcastException ? error.getMessage() : error);
    System.exit(1);
    return null;
  }
}
