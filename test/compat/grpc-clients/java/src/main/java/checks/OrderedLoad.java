// Appends and jobs that one thread starts without waiting, and the check of their order.

package checks;

import static checks.Expect.same;

import io.slotcast.Entry;
import io.slotcast.Slotcast;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.JobQueue;
import io.slotcast.jobs.JobState;
import io.slotcast.jobs.JobStatus;
import io.slotcast.jobs.QueueOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/** Fills a stream, a plain queue in the same slot, and a partitioned queue whose jobs have ids. */
public final class OrderedLoad {
  private final Slotcast client;
  private final String stream;
  private final List<JobQueue<Integer>> queues;
  private final List<CompletableFuture<String>> appends = new ArrayList<>();
  private final List<List<CompletableFuture<String>>> adds = List.of(new ArrayList<>(), new ArrayList<>());

  /** @param stream has a hash tag */
  public OrderedLoad(Slotcast client, String stream) {
    this.client = client;
    this.stream = stream;
    var split = QueueOptions.builder().partitions(2).build();
    var plain = client.queue(stream + "-jobs", Integer.class);
    queues = List.of(plain, client.queue(stream.replaceAll("[{}]", ""), Integer.class, split));
  }

  public void append(int count) {
    for (int i = 0; i < count; i++) appends.add(client.appendAsync(stream, Map.of("n", appends.size())));
  }

  public void add(int count) {
    for (int i = 0; i < count; i++) {
      int n = adds.get(0).size();
      adds.get(0).add(queues.get(0).addAsync(n, AddOptions.builder().order("k").build()));
      adds.get(1).add(queues.get(1).addAsync(n, AddOptions.builder().order("k").id("j" + n).build()));
    }
  }

  /** Waits for all answers, and reads with another client, which has no quota. */
  public void check(Slotcast reader) {
    List<String> ids = joined(appends);
    List<Entry> entries = reader.range(stream, "-", "+", ids.size() + 1);
    same(numbers(ids.size()), entries.stream().map(entry -> Integer.valueOf(entry.get("n"))).toList());
    same(ids, entries.stream().map(Entry::id).toList());
    for (int i = 0; i < queues.size(); i++) {
      ids = joined(adds.get(i));
      var jobs = reader.queue(queues.get(i).name(), Integer.class).list(JobState.WAITING).toList();
      same(numbers(ids.size()), jobs.stream().map(job -> job.data().orElseThrow()).toList());
      same(ids, jobs.stream().map(JobStatus::entryId).toList());
    }
  }

  static List<Integer> numbers(int count) {
    return IntStream.range(0, count).boxed().toList();
  }

  static <T> List<T> joined(List<CompletableFuture<T>> futures) {
    return futures.stream().map(CompletableFuture::join).toList();
  }
}
