// The contract that every client keeps (test/compat/grpc-clients): appends to streams and consumes them, publishes and
// listens.
//
//     java -jar contract.jar ADDRESS[,ADDRESS...] STREAM[,STREAM...] CHANNEL[,CHANNEL...] GROUP RATE
//
// Appends RATE entries a second and publishes until a line `stop` comes in, and consumes and listens until
// `end` or the end of the input. Tells what happens as lines of JSON; the last one counts them. Without a
// cluster, and when something fails for good, it ends with status 1.
package slotcast.contract;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import com.google.protobuf.ByteString;
import com.google.protobuf.Duration;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.TlsChannelCredentials;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.stream.Stream;
import slotcast.client.Slotcast;
import slotcast.v1.ClusterServiceGrpc;
import slotcast.v1.ClusterServiceOuterClass.GetTopologyRequest;
import slotcast.v1.Consume.ConsumeOpen;
import slotcast.v1.Delivery.Backoff;
import slotcast.v1.Delivery.GroupSettings;
import slotcast.v1.Stream.Field;

public final class Main {
  private static final int AT_ONCE = 64;
  private static final int MESSAGES_A_SECOND = 20;
  private static final int CREDIT = 512;
  private static final long SETTLE_S_MAX = 40;
  private static final long FIRST_ANSWER_S = 5;
  private static final long DRAIN_S = 5;
  private static final ByteString FIELD = ByteString.copyFromUtf8("value");
  /** The broker delivers an entry again if its consumer dies or nacks it. After the third failure it is dead. */
  private static final GroupSettings SETTINGS = GroupSettings.newBuilder()
      .setLease(Duration.newBuilder().setSeconds(10))
      .setMaxDeliveries(3)
      .setBackoff(Backoff.newBuilder()
          .setMin(Duration.newBuilder().setNanos(100_000_000))
          .setMax(Duration.newBuilder().setSeconds(5)))
      .build();
  /** How often each event was told. */
  private static final ConcurrentHashMap<String, Long> TOLD = new ConcurrentHashMap<>();

  private final ExecutorService threads = Executors.newCachedThreadPool();
  /** When all its threads are busy, the thread that consumes does the work itself. */
  private final ExecutorService workers = new ThreadPoolExecutor(AT_ONCE, AT_ONCE, 1, SECONDS,
      new ArrayBlockingQueue<>(CREDIT), new ThreadPoolExecutor.CallerRunsPolicy());
  private final Slotcast client;
  private final List<ByteString> streams;
  private final List<ByteString> channels;
  private final long rate;
  private volatile boolean isStopped;

  private Main(Slotcast client, List<ByteString> streams, List<ByteString> channels, long rate) {
    this.client = client;
    this.streams = streams;
    this.channels = channels;
    this.rate = rate;
  }

  public static void main(String[] args) throws IOException, InterruptedException {
    if (args.length != 5) {
      System.err.println("ADDRESS[,ADDRESS...] STREAM[,STREAM...] CHANNEL[,CHANNEL...] GROUP RATE");
      System.exit(2);
    }
    var addresses = List.of(args[0].split(","));
    // For TLS, this names the file with the authority that signs the nodes' certificates.
    var caFile = System.getenv("SLOTCAST_CACERT");
    var credentials = caFile == null
        ? InsecureChannelCredentials.create()
        : TlsChannelCredentials.newBuilder().trustManager(new File(caFile)).build();
    try (var client = new Slotcast(addresses, credentials, login())) {
      findCluster(client, addresses);
      var main = new Main(client, names(args[1]), names(args[2]), Long.parseLong(args[4]));
      main.run(ByteString.copyFromUtf8(args[3]));
      tell("done", "redirects", client.redirects.get(), "appended", count("appended"), "settled", count("settled"),
          "published", count("published"), "message", count("message"));
    }
  }

  /** Names the user SLOTCAST_USER in each call, if there is a SLOTCAST_PASSWORD. */
  private static Metadata login() {
    var headers = new Metadata();
    var password = System.getenv("SLOTCAST_PASSWORD");
    if (password == null || password.isEmpty()) return headers;
    var text = System.getenv().getOrDefault("SLOTCAST_USER", "default") + ":" + password;
    var authorization = "Basic " + Base64.getEncoder().encodeToString(text.getBytes(UTF_8));
    headers.put(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), authorization);
    return headers;
  }

  /** Ends the program with one line when no node answers. */
  private static void findCluster(Slotcast client, List<String> addresses) {
    var silent = new ArrayList<String>();
    for (var address : addresses) {
      try {
        ClusterServiceGrpc.newBlockingStub(client.channel(address)).withDeadlineAfter(FIRST_ANSWER_S, SECONDS)
            .getTopology(GetTopologyRequest.getDefaultInstance());
        return;
      } catch (StatusRuntimeException error) {
        var cause = error.getCause() == null ? error : error.getCause();
        silent.add(address + ": " + cause.getMessage());
      }
    }
    System.err.println("no cluster answers: " + String.join("; ", silent));
    System.exit(1);
  }

  private static long count(String event) {
    return TOLD.getOrDefault(event, 0L);
  }

  private static List<ByteString> names(String words) {
    return Stream.of(words.split(",")).map(ByteString::copyFromUtf8).toList();
  }

  private void run(ByteString group) throws IOException, InterruptedException {
    var lines = new BufferedReader(new InputStreamReader(System.in));
    for (var key : streams) client.configure(key, group, SETTINGS);
    var open = ConsumeOpen.newBuilder().setGroup(group).setConsumer(ByteString.copyFromUtf8("java"));
    try (var consumer = new Slotcast.Consumer(client, streams, open, CREDIT);
        var subscriber = new Slotcast.Subscriber(client, channels)) {
      start(threads, () -> consume(consumer));
      start(threads, () -> listen(subscriber));
      var working = new ArrayList<Future<?>>();
      working.add(start(threads, this::append));
      for (var turn = 0; turn < channels.size(); turn++) {
        var first = turn;
        working.add(start(threads, () -> publish(first)));
      }
      for (String line; (line = lines.readLine()) != null && !line.equals("end"); )
        if (line.equals("stop")) stop(working);
      stop(working);
      // Others of the group may have some of it.
      for (var end = System.nanoTime() + SECONDS.toNanos(DRAIN_S);
          count("settled") < count("appended") && System.nanoTime() < end; ) Thread.sleep(50);
      threads.shutdownNow();
      threads.awaitTermination(1, SECONDS);
      workers.shutdown();
      workers.awaitTermination(SETTLE_S_MAX, SECONDS);
    }
  }

  private void stop(List<Future<?>> working) throws InterruptedException {
    if (isStopped) return;
    isStopped = true;
    for (var work : working) await(work);
    tell("stopped");
  }

  /** Work that ends the program when it fails. */
  private static Future<?> start(ExecutorService threads, Callable<Void> work) {
    return threads.submit(() -> {
      try {
        work.call();
      } catch (InterruptedException end) {
        // As was asked.
      } catch (Exception error) {
        tell("failed", "text", error.toString());
        System.exit(1);
      }
    });
  }

  private static void await(Future<?> work) throws InterruptedException {
    try {
      work.get();
    } catch (ExecutionException told) {
      // By itself.
    }
  }

  private Void append() throws InterruptedException {
    var room = new Semaphore(AT_ONCE);
    var begin = System.nanoTime();
    for (var number = 0L; !isStopped; number++) {
      room.acquire();
      var key = streams.get((int) (number % streams.size()));
      var value = "java-" + number;
      start(threads, () -> {
        try {
          var field = Field.newBuilder().setName(FIELD).setValue(ByteString.copyFromUtf8(value));
          var id = client.append(key, List.of(field.build()));
          tell("appended", "key", key.toStringUtf8(), "id", id, "value", value);
        } finally {
          room.release();
        }
        return null;
      });
      NANOSECONDS.sleep(begin + SECONDS.toNanos(number + 1) / rate - System.nanoTime());
    }
    room.acquire(AT_ONCE);
    return null;
  }

  /** The messages of one channel, one after the other: each waits for what became of the one before. */
  private Void publish(int turn) throws InterruptedException {
    var channel = channels.get(turn);
    for (var number = turn; ; number += channels.size()) {
      NANOSECONDS.sleep(SECONDS.toNanos(channels.size()) / MESSAGES_A_SECOND);
      if (isStopped) return null;
      var value = "java-" + number;
      try {
        var count = client.publish(channel, ByteString.copyFromUtf8(value));
        tell("published", "key", channel.toStringUtf8(), "value", value, "count", count);
      } catch (StatusRuntimeException error) {
        if (!Slotcast.IN_DOUBT.contains(error.getStatus().getCode())) throw error;
      }
    }
  }

  private Void consume(Slotcast.Consumer consumer) throws InterruptedException {
    while (true) {
      var entry = consumer.next();
      start(workers, () -> handle(consumer, entry));
    }
  }

  private Void handle(Slotcast.Consumer consumer, Slotcast.Entry entry) throws InterruptedException {
    var key = entry.key().toStringUtf8();
    var found = entry.consumed();
    var id = found.getEntry().getId();
    var deliveries = found.getDeliveriesBefore() + 1;
    var fields = new HashMap<String, String>();
    for (var field : found.getEntry().getFieldsList())
      fields.put(field.getName().toStringUtf8(), field.getValue().toStringUtf8());
    if (!fields.containsKey("value")) {
      consumer.nack(entry, "it has no value");
      tell("nacked", "key", key, "id", id, "deliveries", deliveries);
      return null;
    }
    tell("entry", "key", key, "id", id, "deliveries", deliveries, "value", fields.get("value"),
        "redelivered", found.getRedelivered());
    if (fields.getOrDefault("work_ms", "").matches("\\d{1,9}")) Thread.sleep(Long.parseLong(fields.get("work_ms")));
    tell("settled", "key", key, "id", id, "deliveries", deliveries, "count", consumer.ack(entry));
    return null;
  }

  private Void listen(Slotcast.Subscriber subscriber) throws InterruptedException {
    while (true) {
      var event = subscriber.next();
      var key = event.hasStarted() ? event.getStarted().getName() : event.getMessage().getChannel();
      var value = event.getMessage().getPayload().toStringUtf8();
      if (event.hasStarted()) tell("subscribed", "key", key.toStringUtf8());
      else tell("message", "key", key.toStringUtf8(), "value", value);
    }
  }

  /** @param values names of values, each before its value */
  private static void tell(String event, Object... values) {
    TOLD.merge(event, 1L, Long::sum);
    var line = new StringBuilder("{\"event\":\"").append(event).append('"');
    for (var i = 0; i < values.length; i += 2) {
      line.append(",\"").append(values[i]).append("\":");
      if (values[i + 1] instanceof String text) line.append('"').append(escaped(text)).append('"');
      else line.append(values[i + 1]);
    }
    System.out.println(line.append('}'));
  }

  private static String escaped(String text) {
    var escaped = new StringBuilder();
    for (var each : text.toCharArray()) {
      if (each == '"' || each == '\\') escaped.append('\\').append(each);
      else if (each < ' ') escaped.append(String.format("\\u%04x", (int) each));
      else escaped.append(each);
    }
    return escaped.toString();
  }
}
