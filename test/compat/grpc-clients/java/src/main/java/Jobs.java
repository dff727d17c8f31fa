// The program for the contract of jobs.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.slotcast.ReplyException;
import io.slotcast.Slotcast;
import io.slotcast.Tls;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.AddedJob;
import io.slotcast.jobs.DataException;
import io.slotcast.jobs.Job;
import io.slotcast.jobs.JobException;
import io.slotcast.jobs.JobFilter;
import io.slotcast.jobs.JobQueue;
import io.slotcast.jobs.JobState;
import io.slotcast.jobs.JobStatus;
import io.slotcast.jobs.NewJob;
import io.slotcast.jobs.QueueDescription;
import io.slotcast.jobs.QueueOptions;
import io.slotcast.jobs.QueueSettings;
import io.slotcast.jobs.RetryLaterException;
import io.slotcast.jobs.SettingsBuilder;
import io.slotcast.jobs.TenantLimits;
import io.slotcast.jobs.TenantSettings;
import io.slotcast.jobs.UnrecoverableException;
import io.slotcast.jobs.WorkOptions;
import io.slotcast.jobs.Worker;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.LoggerFactory;

/** Adds jobs and runs workers as job-program.ts tells it: {@code Jobs ADDRESSES}. */
public final class Jobs {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final OutputStream OUT = new FileOutputStream(FileDescriptor.out);

  private final Slotcast client;
  private final Map<String, Worker> lastWorkers = new ConcurrentHashMap<>();
  private final Map<String, List<AddedJob>> lastAdded = new ConcurrentHashMap<>();
  private final Set<String> postponed = ConcurrentHashMap.newKeySet();

  private Jobs(String addresses) {
    var builder = Slotcast.builder(addresses).deadline(Duration.ofSeconds(30));
    var env = System.getenv();
    if (env.containsKey("SLOTCAST_PASSWORD")) builder.login(env.get("SLOTCAST_USER"), env.get("SLOTCAST_PASSWORD"));
    if (env.containsKey("SLOTCAST_CACERT")) builder.tls(Tls.trusting(Path.of(env.get("SLOTCAST_CACERT"))));
    client = builder.connect();
  }

  public static void main(String[] args) throws IOException {
    var program = new Jobs(args[0]);
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      program.client.close();
      // After SIGTERM the JVM would end with 143.
      Runtime.getRuntime().halt(0);
    }));
    tell("event", "ready");
    var threads = Executors.newCachedThreadPool();
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      JsonNode order = JSON.readTree(line);
      if (text(order, "do").equals("work")) program.work(order);
      else if (text(order, "do").equals("reply")) Plan.reply(order);
      else threads.execute(() -> program.answer(order));
    }
    System.exit(0);
  }

  static Map<String, Object> map(Object... pairs) {
    var map = new LinkedHashMap<String, Object>();
    for (int i = 0; i < pairs.length; i += 2) {
      map.put((String) pairs[i], pairs[i + 1] instanceof Optional<?> value ? value.orElse(null) : pairs[i + 1]);
    }
    return map;
  }

  /** One write for each line, since several programs may share a file. */
  static synchronized void tell(Object... pairs) {
    try {
      OUT.write((JSON.writeValueAsString(map(pairs)) + "\n").getBytes(StandardCharsets.UTF_8));
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  static String text(JsonNode order, String name) {
    return order.path(name).textValue();
  }

  static Duration ms(JsonNode value) {
    return Duration.ofMillis(value.asLong());
  }

  private static void with(JsonNode order, String name, Consumer<JsonNode> use) {
    if (order.hasNonNull(name)) use.accept(order.get(name));
  }

  JobQueue<JsonNode> open(String name, JsonNode order) {
    var options = QueueOptions.builder();
    with(order, "partitions", v -> options.partitions(v.asInt()));
    with(order, "rememberIdsMs", v -> options.rememberIds(ms(v)));
    return client.queue(name, JsonNode.class, options.build());
  }

  static AddOptions addOptions(JsonNode job) {
    var options = AddOptions.builder();
    with(job, "id", v -> options.id(v.asText()));
    with(job, "tenant", v -> options.tenant(v.asText()));
    with(job, "order", v -> options.order(v.asText()));
    with(job, "delayMs", v -> options.delay(ms(v)));
    with(job, "timeoutMs", v -> options.timeout(ms(v)));
    with(job, "skipIfWaiting", v -> options.skipIfWaiting(v.asBoolean()));
    with(job, "keepResult", v -> options.keepResult(v.asBoolean()));
    with(job, "unique", v -> options.unique(v.asText()));
    with(job, "replace", v -> options.replace(v.asBoolean()));
    with(job, "traceparent", v -> options.traceContext(Map.of("traceparent", v.asText())));
    with(job, "every", v -> {
      if (v.get("rule").isNumber()) options.every(text(v, "name"), ms(v.get("rule")));
      else options.every(text(v, "name"), text(v, "rule"));
    });
    return options.build();
  }

  private static <B extends SettingsBuilder<B>> B settings(JsonNode order, B settings) {
    with(order, "leaseMs", v -> settings.lease(ms(v)));
    with(order, "maxDeliveries", v -> settings.maxDeliveries(v.asInt()));
    with(order, "backoffMs", v -> settings.backoff(ms(v.get(0)), ms(v.get(1))));
    with(order, "rate", v -> settings.rate(v.get("count").asInt(), ms(v.get("perMs"))));
    if (order.path("rate").isNull()) settings.rate(0, Duration.ZERO);
    with(order, "keepFinished", v -> settings.keepFinished(v.asLong()));
    with(order, "timeoutMs", v -> settings.timeout(ms(v)));
    return settings;
  }

  private static TenantSettings limits(JsonNode order) {
    var limits = TenantSettings.builder();
    with(order, "concurrency", v -> limits.concurrency(v.asInt()));
    with(order, "rate", v -> limits.rate(v.get("count").asInt(), ms(v.get("perMs"))));
    if (order.path("rate").isNull()) limits.rate(0, Duration.ZERO);
    with(order, "weight", v -> limits.weight(v.asInt()));
    with(order, "paused", v -> limits.paused(v.asBoolean()));
    with(order, "pausedForMs", v -> limits.pausedFor(ms(v)));
    with(order, "reset", v -> limits.reset(v.asBoolean()));
    return limits.build();
  }

  private static Object limits(TenantLimits s) {
    var rate = s.rateCount() == 0 ? null : map("count", s.rateCount(), "perMs", s.ratePeriod().toMillis());
    return map("concurrency", s.concurrency(), "rate", rate, "weight", s.weight(), "paused", s.paused());
  }

  private static JobFilter filter(JsonNode order) {
    var filter = JobFilter.builder();
    with(order, "tenant", v -> filter.tenant(v.asText()));
    with(order, "idPrefix", v -> filter.idPrefix(v.asText()));
    with(order, "errorContains", v -> filter.errorContains(v.asText()));
    with(order, "parked", v -> filter.parked(v.asBoolean()));
    return filter.build();
  }

  static String word(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }

  private static JobState state(JsonNode order) {
    return JobState.valueOf(text(order, "state").toUpperCase(Locale.ROOT));
  }

  private void answer(JsonNode order) {
    boolean adds = text(order, "do").equals("add");
    try {
      Object value = call(open(text(order, "queue"), order), order);
      tell("event", adds ? "added" : "answered", "tag", order.get("tag"), adds ? "entryId" : "value", value);
    } catch (RuntimeException error) {
      String why = error instanceof JobException job ? job.why().name().toLowerCase(Locale.ROOT) : null;
      String reason = error instanceof ReplyException reply ? reply.reason() : null;
      tell("event", adds ? "failed" : "refused", "tag", order.get("tag"), "text", error.getMessage(), "why", why,
          "reason", reason);
    }
  }

  private Object call(JobQueue<JsonNode> queue, JsonNode order) {
    String id = text(order, "id");
    String tenant = order.path("tenant").asText("");
    boolean filters = Stream.of("tenant", "idPrefix", "errorContains", "parked").anyMatch(order::has);
    Supplier<Stream<JobStatus<JsonNode>>> listed =
        () -> filters ? queue.list(state(order), filter(order)) : queue.list(state(order));
    if (order.has("added")) return callOn(lastAdded.get(queue.name()).get(order.get("added").asInt()), queue, order);
    return switch (text(order, "do")) {
      case "add" -> queue.add(order.get("data"), addOptions(order));
      case "addMany" -> {
        var added = queue.addMany(
            order.get("jobs").valueStream().map(job -> new NewJob<>(job.get("data"), addOptions(job))).toList());
        lastAdded.put(queue.name(), added);
        yield added;
      }
      case "run" -> queue.run(order.get("data"), JsonNode.class, ms(order.get("waitMs")), addOptions(order));
      case "wait" -> queue.await(id, tenant, JsonNode.class, ms(order.get("waitMs")));
      case "get" -> queue.get(id, tenant).map(Jobs::status);
      case "list" -> listed.get().map(Jobs::status).toList();
      case "retry" -> id == null ? queue.retry(listed.get().findFirst().orElseThrow()) : queue.retry(id, tenant);
      case "remove" -> id == null ? queue.remove(listed.get().findFirst().orElseThrow()) : queue.remove(id, tenant);
      case "signal" -> word(hasValue(order) || !tenant.isEmpty()
          ? queue.signal(id, tenant, text(order, "name"), hasValue(order) ? order.get("value") : true)
          : queue.signal(id, text(order, "name")));
      case "retryAll" -> queue.retryAll(state(order), filter(order));
      case "removeAll" -> queue.removeAll(state(order), filter(order));
      case "limits" -> {
        var settings = queue.describe().settings();
        yield map("maxRunning", settings.maxRunning(), "tenants", limits(settings.tenants()));
      }
      case "tenants" -> queue.tenants().map(t -> map(
          "name", t.name(), "waiting", t.waiting(), "running", t.running(), "dead", t.dead(),
          "oldestWaitMs", t.oldestWait().toMillis(), "settings", limits(t.settings()))).toList();
      case "schedules" -> queue.schedules().stream()
          .map(job -> map("name", job.schedule(), "rule", job.rule(), "data", data(job), "dueAt", unix(job.dueAt())))
          .toList();
      case "removeSchedule" -> queue.removeSchedule(text(order, "name"));
      case "describe" -> description(queue.describe());
      case "deadLetters" -> queue.deadLetters().stream()
          .map(job -> map("data", data(job), "reason", job.error())).toList();
      case "deadIds" -> queue.deadLetters(order.path("count").asInt(100), text(order, "after")).stream()
          .map(JobStatus::entryId).toList();
      case "redrive" -> order.has("count") ? queue.redrive(order.get("count").asInt()) : queue.redrive();
      case "cancel" -> queue.cancel(text(order, "entryId"));
      case "delete" -> queue.delete();
      case "deleteGroup" -> queue.deleteGroup(text(order, "group"));
      default -> {
        perform(queue, order);
        yield null;
      }
    };
  }

  private static boolean hasValue(JsonNode order) {
    return order.has("value") || order.has("missing");
  }

  private static Object callOn(AddedJob job, JobQueue<JsonNode> queue, JsonNode order) {
    return switch (text(order, "do")) {
      case "wait" -> queue.await(job, JsonNode.class, ms(order.get("waitMs")));
      case "get" -> queue.get(job).map(Jobs::status);
      case "retry" -> queue.retry(job);
      case "remove" -> queue.remove(job);
      case "signal" -> word(hasValue(order)
          ? queue.signal(job, text(order, "name"), order.get("value"))
          : queue.signal(job, text(order, "name")));
      default -> throw new IllegalArgumentException("cannot do " + order);
    };
  }

  private void perform(JobQueue<JsonNode> queue, JsonNode order) {
    switch (text(order, "do")) {
      case "configure" -> {
        var settings = settings(order, QueueSettings.builder());
        with(order, "paused", v -> settings.paused(v.asBoolean()));
        with(order, "retentionMs", v -> settings.retention(ms(v)));
        order.path("groups").forEach(v -> settings.groups(v.asText()));
        with(order, "maxRunning", v -> settings.maxRunning(v.asInt()));
        with(order, "tenants", v -> settings.tenants(limits(v)));
        queue.configure(settings.build());
      }
      case "configureTenant" -> queue.configureTenant(text(order, "name"), limits(order));
      case "seek" -> queue.seek(text(order, "group"), Instant.ofEpochMilli(order.get("time").asLong()));
      case "close" -> {
        if (order.has("timeoutMs")) lastWorkers.get(queue.name()).close(ms(order.get("timeoutMs")));
        else lastWorkers.get(queue.name()).close();
      }
      default -> throw new IllegalArgumentException("cannot do " + order);
    }
  }

  private static Object data(JobStatus<JsonNode> job) {
    try {
      return job.data();
    } catch (DataException unreadable) {
      return null;
    }
  }

  private static Object unix(Optional<Instant> time) {
    return time.map(Instant::toEpochMilli);
  }

  private static Object status(JobStatus<JsonNode> job) {
    return map(
        "id", job.id(), "state", job.state().name().toLowerCase(Locale.ROOT), "data", data(job),
        "deliveries", job.deliveries(), "progress", job.progress(JsonNode.class), "result", job.result(JsonNode.class),
        "error", job.error(), "worker", job.worker(), "addedAt", unix(job.addedAt()), "dueAt", unix(job.dueAt()),
        "startedAt", unix(job.startedAt()), "endedAt", unix(job.endedAt()), "tenant", job.tenant(),
        "waitsFor", job.waitsFor(), "parent", job.parent(), "cells", job.cells().stream().map(cell -> map(
            "name", cell.name(), "kind", cell.kind(), "state", cell.state(), "value", cell.value(JsonNode.class),
            "children", cell.children())).toList());
  }

  private static Object description(QueueDescription queue) {
    var settings = Optional.ofNullable(queue.settings()).map(s -> map(
        "leaseMs", s.lease().toMillis(), "maxDeliveries", s.maxDeliveries(), "keepFinished", s.keepFinished(),
        "backoffMs", List.of(s.backoffMin().toMillis(), s.backoffMax().toMillis()),
        "rate", map("count", s.rateCount(), "perMs", s.ratePeriod().toMillis()), "timeoutMs", s.timeout().toMillis(),
        "paused", s.paused(), "retentionMs", s.retention().toMillis(), "groups", s.groups()));
    return map("counts", queue.counts(), "settings", settings, "partitions", queue.partitions());
  }

  private void work(JsonNode order) {
    var options = settings(order, WorkOptions.builder()).concurrency(order.get("concurrency").asInt());
    with(order, "group", v -> options.group(v.asText()));
    options.onFailure(Jobs::failed);
    var queues = order.path("queues").valueStream().map(name -> open(name.asText(), order)).toList();
    Worker worker = queues.isEmpty()
        ? open(text(order, "queue"), order).serve(this::handle, options.build())
        : client.jobs().serve(queues, this::handle, options.build());
    lastWorkers.put(text(order, "queue"), worker);
    worker.closed().whenComplete((none, error) -> {
      if (error != null) tell("event", "failed", "text", error.getMessage());
    });
  }

  private static void failed(Throwable error, Job<?> job) {
    LoggerFactory.getLogger(Worker.class).error("The {} has failed", job, error);
    if (!((JsonNode) job.data()).has("plan")) return;
    tell("event", "failureHook", "queue", job.queue(), "entryId", job.entryId(), "text", error.getMessage());
  }

  /** An older node sends no key. */
  private static String keyOf(Job<?> job) {
    try {
      return job.idempotencyKey();
    } catch (IllegalStateException none) {
      return "";
    }
  }

  private Object handle(Job<JsonNode> job) throws Exception {
    JsonNode wish = job.data();
    tell("event", "started", "queue", job.queue(), "id", job.id(), "entryId", job.entryId(),
        "tenant", job.tenant(), "delivery", job.delivery(), "data", wish, "traceparent", job.fields().get("traceparent"),
        "idempotencyKey", keyOf(job));
    with(wish, "progress", job::progress);
    Consumer<JsonNode> hang =
        v -> new CompletableFuture<>().completeOnTimeout(0, v.asLong(), TimeUnit.MILLISECONDS).join();
    with(wish, "blockMs", hang);
    List<Object> values = wish.has("plan") ? new Plan(this, job).follow() : null;
    with(wish, "hangMs", hang);
    try {
      Thread.sleep(wish.path("sleepMs").asLong());
    } catch (InterruptedException interrupt) {
      if (!job.isCancelled()) throw interrupt;
    }
    if (job.isCancelled()) {
      tell("event", "lost", "queue", job.queue(), "entryId", job.entryId());
      return null;
    }
    if (wish.has("laterMs") && postponed.add(job.queue() + " " + job.entryId())) {
      throw new RetryLaterException(ms(wish.get("laterMs")));
    }
    if (wish.has("fail")) throw new IOException(text(wish, "fail"));
    if (wish.has("reject")) throw new UnrecoverableException(text(wish, "reject"));
    tell("event", "finished", "queue", job.queue(), "entryId", job.entryId());
    if (wish.has("resultBytes")) return "x".repeat(wish.get("resultBytes").asInt());
    if (wish.has("badResult")) return Double.NaN;
    return wish.has("result") ? wish.get("result") : values;
  }
}
