// The steps, sleeps, signals and children of the program Jobs.

import com.fasterxml.jackson.databind.JsonNode;
import io.slotcast.jobs.Children;
import io.slotcast.jobs.ChildrenFailedException;
import io.slotcast.jobs.Job;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.FutureTask;

/** Follows the {@code plan} in a job's data, as job-program.ts describes it. */
record Plan(Jobs program, Job<JsonNode> job) {
  List<Object> follow() throws Exception {
    var values = new ArrayList<Object>();
    for (JsonNode item : job.data().get("plan")) values.add(valueOf(item));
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
    return item.has("resultBytes") ? "x".repeat(item.get("resultBytes").asInt()) : item.get("value");
  }

  private Object children(JsonNode item) {
    var children = Children.in(program.open(Jobs.text(item, "queue"), item));
    item.get("jobs").forEach(child -> children.add(child.get("data"), Jobs.addOptions(child)));
    if (item.has("timeoutMs")) children.waitTimeout(Jobs.ms(item.get("timeoutMs")));
    return job.children(Jobs.text(item, "children"), children, JsonNode.class);
  }

  /** The first error ends this at once, and leaves the other threads to the library. */
  private Object together(JsonNode items) throws Exception {
    var start = new CyclicBarrier(items.size());
    var tasks = items.valueStream().map(item -> new FutureTask<>(() -> {
      start.await();
      return valueOf(item);
    })).toList();
    tasks.forEach(task -> new Thread(task).start());
    var values = new ArrayList<Object>();
    for (var task : tasks) values.add(task.get());
    return values;
  }
}
