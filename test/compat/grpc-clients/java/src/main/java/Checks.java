// The cases of java.test.ts. It runs the method that each line of its input names, and prints `ok` or the failure.

import checks.BatchChecks;
import checks.CallChecks;
import checks.OrderedLoad;
import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import io.slotcast.ClosedException;
import io.slotcast.ConsumeOptions;
import io.slotcast.Delivery;
import io.slotcast.Entry;
import io.slotcast.InDoubtException;
import io.slotcast.ReplyException;
import io.slotcast.Slotcast;
import io.slotcast.SlotcastException;
import io.slotcast.SubscribeOptions;
import io.slotcast.Subscription;
import io.slotcast.Tls;
import io.slotcast.UnavailableException;
import io.slotcast.internal.Cluster;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.JobServiceOuterClass.JobServiceGetRequest;

record Checks(Slotcast client, String address, String respAddress, Path authority) {
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  public static void main(String[] args) throws Exception {
    try (Slotcast client = Slotcast.builder(args[0]).deadline(PATIENCE).connect()) {
      var checks = new Checks(client, args[0], args[1], Path.of(args[2]));
      var batches = new BatchChecks(client, args[0]);
      var calls = new CallChecks(client, args[0]);
      var input = new Scanner(System.in);
      while (input.hasNextLine()) {
        try {
          String name = input.nextLine();
          Object owner = name.startsWith("batches.") ? batches : name.startsWith("calls.") ? calls : checks;
          owner.getClass().getDeclaredMethod(name.substring(name.indexOf('.') + 1)).invoke(owner);
          System.out.println("ok");
        } catch (InvocationTargetException failure) {
          Throwable error = failure.getCause();
          System.out.println((error + " " + Arrays.toString(error.getStackTrace())).replace('\n', ' '));
        }
      }
    }
  }

  void connecting() {
    client.call("ACL", "SETUSER", "ann", "on", ">a+b@ü", "+@all", "~ann*");
    try (var ann = Slotcast.builder("slotcast://ann:a+b%40ü@" + address).tls(Tls.trusting(authority)).connect()) {
      ann.ping();
      same("ann", ann.call("ACL", "WHOAMI"));
      fails(ReplyException.class, "NOPERM", () -> ann.append("other", Map.of("a", 1)));
      var secret = SubscribeOptions.builder().channels("secret").build();
      fails(ReplyException.class, "NOPERM", () -> ann.subscribe(secret, message -> {}).ready().join());
    }
    Slotcast.builder(address.replace("127.0.0.1", "localhost.")).tls(Tls.trusting(authority)).connect().close();
    fails(ReplyException.class, "WRONGPASS", () -> Slotcast.builder(address).login("ann", "wrong").connect());
    fails(UnavailableException.class, "certification path", () -> Slotcast.connect("slotcasts://" + address));
    fails(UnavailableException.class, "gRPC port", () -> Slotcast.connect(respAddress));
    Slotcast.connect(address.replace("127.0.0.1", "my_node")).close();
    fails(UnavailableException.class, "unknown host", () -> Slotcast.connect(address.replace("127.0.0.1", "absent")));
    fails(IllegalArgumentException.class, "PEM", () -> Tls.trusting(authority.resolveSibling("hosts")));
    Map.of("redis://a", "no Redis client", "a:70000", "address 1", "a,", "address 2", "slotcast://a:%z@b", "%25")
        .forEach((bad, why) -> fails(IllegalArgumentException.class, why, () -> Slotcast.builder(bad)));
  }

  void hangingDial() throws IOException {
    var cluster = new Cluster(List.of(address), InsecureChannelCredentials.create(), new Metadata(), null, PATIENCE);
    try (var mute = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      cluster.discover();
      var call = cluster.node("127.0.0.1:" + mute.getLocalPort())
          .unary(JobServiceGrpc.getGetMethod(), JobServiceGetRequest.getDefaultInstance());
      fails(UnavailableException.class, "no connection yet", call::join);
      // The dial ends although no call waits for it, or it would be in the way when the node is back.
      try (var dial = mute.accept()) {
        dial.setSoTimeout((int) PATIENCE.toMillis());
        dial.getInputStream().readAllBytes();
      }
    } finally {
      cluster.close();
    }
  }

  void commands() {
    same(2L, client.call("hset", "hash", "ü", 1.5, "b", 7));
    same(Map.of("ü", "1.5", "b", "7"), client.call("HGETALL", "hash"));
    same(Arrays.asList("7", null), client.callAsync("HMGET", "hash", "b", "c").join());
    var large = new byte[5 << 20];
    large[0] = -1;
    client.call("SET", "large", large);
    same(large, client.callBinary("GET", "large"));
    fails(ReplyException.class, "WRONGTYPE", () -> client.append("hash", Map.of("a", 1)));
    fails(IllegalArgumentException.class, "MULTI", () -> client.call("multi"));
    fails(IllegalArgumentException.class, "Duration", () -> client.call("EXPIRE", "hash", PATIENCE));
    fails(IllegalArgumentException.class, "surrogate", () -> client.call("GET", "\ud800"));
    fails(IllegalArgumentException.class, "16 MiB", () -> client.call("SET", "large", new byte[17 << 20]));
    // More writes than a producer's window pass one that blocks.
    var popped = client.callAsync("BLPOP", "{n}list", 0);
    IntStream.range(0, 600).mapToObj(i -> client.callAsync("INCR", "n")).toList().forEach(CompletableFuture::join);
    client.call("RPUSH", "{n}list", client.call("GET", "n"));
    same(List.of("{n}list", "600"), popped.join());
  }

  void closing() {
    var other = Slotcast.builder(address).deadline(PATIENCE).connect();
    var read = other.callAsync("XREAD", "BLOCK", 0, "STREAMS", "empty", 0);
    var write = other.callAsync("BLPOP", "nothing", 0);
    Subscription tail = other.tail("empty", "0", entry -> {});
    other.close();
    tail.closed().join();
    fails(ClosedException.class, "closed", read::join);
    fails(InDoubtException.class, "closed", write::join);
    fails(ClosedException.class, "closed", () -> other.append("empty", Map.of("a", 1)));
    fails(ClosedException.class, "closed", () -> other.tail("empty", "0", entry -> {}));
  }

  void channels() throws Exception {
    BlockingQueue<String> heard = new LinkedBlockingQueue<>();
    var options = SubscribeOptions.builder().channels("news").patterns("n*").sharded("room").build();
    try (Subscription subscription = client.subscribe(options, message -> {
      heard.add(message.channel() + " " + message.pattern() + " " + message.text());
      throw new IllegalStateException("the next message still comes");
    })) {
      subscription.ready().join();
      same(2L, client.publish("news", "ü"));
      same(1L, client.spublishAsync("room", 7).join());
      same(Set.of("news null ü", "news n* ü", "room null 7"), Set.of(heard.take(), heard.take(), heard.take()));
    }
    until(() -> client.spublish("room", "") == 0);
  }

  void failingHandlers() throws Exception {
    fails(ReplyException.class, "NOGROUP", () -> client.consume(reading("bad").build(), Delivery::ack).ready().join());
    String id = managed("bad", "MAXDELIVERIES", 1);
    try (Subscription consumer = client.consume(reading("bad").build(), delivery -> {
      throw new Error("ü".repeat(200));
    })) {
      until(() -> client.call("XLEN", "{bad}:dead:g").equals(1L));
    }
    same("java.lang.Error: " + "ü".repeat(119), client.range("{bad}:dead:g", "-", "+", 1).get(0).get("@reason"));
    Subscription tail = client.tail("bad", "0", entry -> Integer.parseInt("x"));
    fails(SlotcastException.class, "failed at " + id, tail.closed()::join);
  }

  void plainGroups() throws Exception {
    BlockingQueue<String> seen = new LinkedBlockingQueue<>();
    String id;
    try (var first = client.consume(reading("plain").createFrom("$").build(), each -> seen.add(each.entry().id()))) {
      first.ready().join();
      id = client.append("plain", Map.of("a", 1));
      same(id, seen.take());
    }
    var claiming = ConsumeOptions.builder("plain", "g", "heir").claimMinIdle(Duration.ofMillis(1)).build();
    try (var heir = client.consume(claiming, each -> seen.add(each.entry().id() + each.redelivered() + each.ack()))) {
      same(id + true + true, seen.take());
    }
  }

  void leases() throws Exception {
    String id = managed("held", "LEASE", 600_000);
    BlockingQueue<Delivery> held = new LinkedBlockingQueue<>();
    var finish = new Semaphore(0);
    // Even an executor that runs handlers in its caller must not stop the consumer.
    try (var direct = Slotcast.builder(address).executor(Runnable::run).connect()) {
      Subscription slow = direct.consume(reading("held").concurrency(2).build(), delivery -> {
        held.add(delivery);
        finish.acquire();
      });
      Delivery stolen = held.take();
      client.call("XCLAIM", "held", "g", "thief", 0, id);
      until(stolen::isLost);
      same(false, stolen.nack("too late"));
      client.append("held", Map.of("a", 2));
      Delivery abandoned = held.take();
      slow.close(Duration.ZERO);
      same(true, abandoned.isLost());
      finish.release(2);
    }
    try (Subscription next = client.consume(reading("held").build(), delivery -> {
      held.add(delivery);
      Thread.sleep(200);
      delivery.ack();
    })) {
      same(2L, held.take().deliveries());
    }
    same(List.of(), client.call("XPENDING", "held", "g", "-", "+", 10, "c"));
  }

  /** The test kills the stream's leader, which has the client's only seed, amid the appends and the jobs. */
  void failover() throws Exception {
    client.call("XGROUP", "CREATE", "{log}", "g", 0, "MKSTREAM");
    BlockingQueue<Entry> read = new LinkedBlockingQueue<>();
    client.tail("{log}", "$", read::add).ready().join();
    var load = new OrderedLoad(client, "{log}");
    for (int roundsLeft = 10; roundsLeft > 0; Thread.sleep(10)) {
      if (!isSeedListening()) roundsLeft--;
      load.append(60);
      load.add(10);
    }
    load.check(client);
    for (Entry entry : client.range("{log}", "-", "+", Integer.MAX_VALUE)) same(entry, read.take());
    client.ping();
  }

  private boolean isSeedListening() {
    String[] parts = respAddress.split(":");
    try (var socket = new Socket(parts[0], Integer.parseInt(parts[1]))) {
      return socket.isConnected();
    } catch (IOException refused) {
      return false;
    }
  }

  void withoutBatches() {
    var load = new OrderedLoad(client, "{log}old");
    load.append(1500);
    load.add(40);
    load.check(client);
  }

  /** Makes a managed group with one entry, and returns its ID. */
  private String managed(String stream, String setting, int value) {
    client.call("XGROUP", "CREATE", stream, "g", 0, "MKSTREAM");
    client.call("XGROUP", "CFGSET", stream, "g", setting, value);
    return client.append(stream, Map.of("a", 1));
  }

  private static ConsumeOptions.Builder reading(String stream) {
    return ConsumeOptions.builder(stream, "g", "c");
  }

  private static void until(BooleanSupplier holds) throws InterruptedException {
    while (!holds.getAsBoolean()) Thread.sleep(20);
  }

  private static void same(Object expected, Object actual) {
    if (!Objects.deepEquals(expected, actual)) throw new AssertionError(actual + " is not " + expected);
  }

  private static void fails(Class<?> type, String text, Runnable action) {
    Throwable error = null;
    try {
      action.run();
    } catch (RuntimeException thrown) {
      error = thrown instanceof CompletionException ? thrown.getCause() : thrown;
    }
    if (!type.isInstance(error) || !error.getMessage().contains(text)) {
      throw new AssertionError(error + " is no " + type.getSimpleName() + " with " + text);
    }
  }
}
