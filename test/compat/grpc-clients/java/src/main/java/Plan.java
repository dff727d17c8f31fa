// The steps, sleeps, signals and children of the program Jobs.

import com.fasterxml.jackson.databind.JsonNode;
import io.slotcast.jobs.Children;
import io.slotcast.jobs.ChildrenFailedException;
import io.slotcast.jobs.Job;
import io.slotcast.jobs.ParkedException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Follows the {@code plan} in a job's data, as job-program.ts describes it. */
record Plan(Jobs program, Job<JsonNode> job) {
  private static final Map<Integer, CompletableFuture<JsonNode>> REPLIES = new ConcurrentHashMap<>();
  private static final AtomicInteger TICKETS = new AtomicInteger();

  /** It is checked, and has none of the usual constructors. */
  static final class Declined extends Exception {
    final int code;

    Declined(int code, String message) {
      super(message);
      this.code = code;
    }
  }

  static final class Outage extends RuntimeException {
    Outage(String message) {
      super(message);
    }
  }

  static void reply(JsonNode order) {
    REPLIES.remove(order.get("ticket").asInt()).complete(order);
  }

  List<Object> follow() throws Exception {
    return inTurn(job.data().get("plan"));
  }

  private List<Object> inTurn(JsonNode items) throws Exception {
    var values = new ArrayList<Object>();
    for (JsonNode item : items) values.add(valueOf(item));
    return values;
  }

  private Object valueOf(JsonNode item) throws Exception {
    try {
      return perform(item);
    } catch (Exception error) {
      if (!item.path("catches").asBoolean()) throw error;
      if (!(error instanceof ChildrenFailedException failed)) return Jobs.map("caught", error.getMessage());
      return Jobs.map("caught", error.getMessage(), "outcomes", failed.outcomes().stream().map(each -> Jobs.map(
          "state", Jobs.word(each.state()), "result", each.result(), "error", each.error(), "id", each.id())).toList());
    }
  }

  private Object perform(JsonNode item) throws Exception {
    if (item.has("all")) return together(item.get("all"));
    if (item.has("seq")) return inTurn(item.get("seq"));
    if (item.has("race")) return race(item);
    if (item.has("try")) return tryTo(item);
    if (item.has("ask")) return ask(Jobs.text(item, "ask"));
    if (item.has("step")) return job.step(Jobs.text(item, "step"), Object.class, () -> step(item));
    if (item.has("children")) return children(item);
    if (item.has("sleep")) {
      job.sleep(Jobs.text(item, "sleep"), Jobs.ms(item.get("ms")));
      return null;
    }
    String name = Jobs.text(item, "waitFor");
    if (!item.has("timeoutMs")) return job.waitFor(name, JsonNode.class);
    return job.waitFor(name, JsonNode.class, Jobs.ms(item.get("timeoutMs"))).orElse(null);
  }

  private Object step(JsonNode item) throws Exception {
    Jobs.tell("event", "ran", "queue", job.queue(), "entryId", job.entryId(), "name", item.get("step"));
    Thread.sleep(item.path("sleepMs").asLong());
    if (item.has("fail")) throw new IOException(Jobs.text(item, "fail"));
    if (item.has("body")) return valueOf(item.get("body"));
    return item.has("resultBytes") ? "x".repeat(item.get("resultBytes").asInt()) : item.get("value");
  }

  private Object children(JsonNode item) {
    var children = Children.in(program.open(Jobs.text(item, "queue"), item));
    item.get(job.delivery() > 1 && item.has("laterJobs") ? "laterJobs" : "jobs")
        .forEach(child -> children.add(child.get("data"), Jobs.addOptions(child)));
    if (item.has("timeoutMs")) children.waitTimeout(Jobs.ms(item.get("timeoutMs")));
    return job.children(Jobs.text(item, "children"), children, JsonNode.class);
  }

  private Object ask(String name) throws Exception {
    int ticket = TICKETS.incrementAndGet();
    var reply = new CompletableFuture<JsonNode>();
    REPLIES.put(ticket, reply);
    Jobs.tell("event", "asked", "queue", job.queue(), "id", job.id(), "entryId", job.entryId(),
        "delivery", job.delivery(), "name", name, "ticket", ticket);
    JsonNode order = reply.join();
    if (!order.hasNonNull("throws")) return order.get("value");
    Exception error = switch (Jobs.text(order, "throws")) {
      case "Declined" -> new Declined(order.path("code").asInt(), name);
      case "Outage" -> new Outage(name);
      default -> new Exception(name);
    };
    throw order.path("wrapped").asBoolean() ? new Exception("wrapped", error) : error;
  }

  private Object tryTo(JsonNode item) throws Exception {
    try {
      return valueOf(item.get("try"));
    } catch (Exception error) {
      for (Throwable cause = error; cause != null; cause = cause.getCause()) {
        List<String> kind = switch (cause) {
          case Declined declined -> List.of("Declined", declined.getMessage() + " " + declined.code);
          case Outage _ -> List.of("Outage", "");
          case ChildrenFailedException failed -> List.of("ChildrenFailed",
              failed.outcomes().stream().map(each -> Jobs.word(each.state())).collect(Collectors.joining(",")));
          default -> List.of("Error", "");
        };
        if (!item.get("catch").has(kind.get(0))) continue;
        Object value = valueOf(item.get("catch").get(kind.get(0)));
        if (!item.hasNonNull("rethrow")) return Arrays.asList(kind.get(0), kind.get(1), value);
        throw Jobs.text(item, "rethrow").equals("wrapped") ? new Exception("wrapped", error) : error;
      }
      throw error;
    }
  }

  private static CompletableFuture<Object> branch(Callable<Object> work) {
    return CompletableFuture.supplyAsync(() -> {
      try {
        return work.call();
      } catch (Exception error) {
        throw new CompletionException(error);
      }
    }, Thread::startVirtualThread);
  }

  private Object race(JsonNode item) throws Exception {
    JsonNode items = item.get("race");
    var first = (List<?>) CompletableFuture.anyOf(IntStream.range(0, items.size())
        .mapToObj(i -> branch(() -> Arrays.asList(i, valueOf(items.get(i))))).toArray(CompletableFuture[]::new)).get();
    return Arrays.asList(first.get(0), first.get(1), valueOf(item.get("winners").get((Integer) first.get(0))));
  }

  private static boolean hasParked(CompletableFuture<?> branch) {
    Throwable error = branch.isCompletedExceptionally() ? branch.exceptionNow() : null;
    while (error != null && !(error instanceof ParkedException)) error = error.getCause();
    return error != null;
  }

  private Object together(JsonNode items) throws Exception {
    var branches = items.valueStream().map(item -> branch(() -> valueOf(item))).toList();
    CompletableFuture.allOf(branches.toArray(CompletableFuture[]::new)).exceptionally(_ -> null).join();
    // Of several errors, allOf throws the first in its list, so the manual asks to put the waits last.
    var waitsLast = branches.stream().sorted(Comparator.comparing(Plan::hasParked));
    CompletableFuture.allOf(waitsLast.toArray(CompletableFuture[]::new)).get();
    return branches.stream().map(CompletableFuture::join).toList();
  }
}
