// The loads on the library for Java.

import com.fasterxml.jackson.databind.ObjectMapper;
import io.slotcast.Slotcast;
import io.slotcast.jobs.JobQueue;
import io.slotcast.jobs.NewJob;
import io.slotcast.jobs.WorkOptions;
import io.slotcast.jobs.Worker;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The Java side of phase-java.ts: {@code Workers ADDRESS QUEUE CONCURRENCY}. It answers each line {@code work COUNT},
 * {@code work COUNT ids} or {@code weigh COUNT} with a line of JSON.
 */
public final class Workers {
  private static final int SAMPLES = 5;
  private static final int BATCH = 1000;

  record Data(String payload) {}

  record Driven(int commands, double seconds) {}

  record Sample(double heap, int threads) {}

  private Workers() {}

  public static void main(String[] args) throws Exception {
    var options = WorkOptions.builder().concurrency(Integer.parseInt(args[2])).build();
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var json = new ObjectMapper();
    try (var client = Slotcast.connect(args[0])) {
      var queue = client.queue(args[1], Data.class);
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        int count = Integer.parseInt(line.split(" ")[1]);
        Object answer = line.startsWith("work")
            ? work(queue, options, count, line.endsWith(" ids"))
            : weigh(queue, options, count);
        System.out.println(json.writeValueAsString(answer));
      }
    }
  }

  /** Runs jobs that wait already. The time includes the worker's start, and its last acks. */
  private static Driven work(JobQueue<Data> queue, WorkOptions options, int count, boolean withIds)
      throws InterruptedException {
    var left = new CountDownLatch(count);
    var lacksId = new AtomicBoolean();
    long since = System.nanoTime();
    Worker worker = queue.work(job -> {
      if (withIds && job.id().equals(job.entryId())) lacksId.set(true);
      left.countDown();
    }, options);
    await(left);
    worker.close();
    if (lacksId.get()) throw new IllegalStateException("a job has no id");
    return new Driven(count, (System.nanoTime() - since) / 1e9);
  }

  /** Adds and runs jobs with one worker. After each fifth, it notes the MiB that a full GC leaves, and the threads. */
  private static List<Sample> weigh(JobQueue<Data> queue, WorkOptions options, int count) throws InterruptedException {
    var left = new AtomicReference<CountDownLatch>();
    var batch = Collections.nCopies(BATCH, new NewJob<>(new Data("x")));
    var samples = new ArrayList<Sample>();
    Worker worker = queue.work(job -> left.get().countDown(), options);
    while (samples.size() < SAMPLES) {
      for (int done = 0; done < count / SAMPLES; done += BATCH) {
        left.set(new CountDownLatch(BATCH));
        queue.addMany(batch);
        await(left.get());
      }
      System.gc();
      long bytes = ManagementFactory.getMemoryPoolMXBeans().stream()
          .map(pool -> pool.getCollectionUsage()).filter(Objects::nonNull).mapToLong(usage -> usage.getUsed()).sum();
      samples.add(new Sample(bytes / 1024.0 / 1024, ManagementFactory.getThreadMXBean().getThreadCount()));
    }
    worker.close();
    return samples;
  }

  private static void await(CountDownLatch left) throws InterruptedException {
    if (!left.await(1, TimeUnit.MINUTES)) throw new IllegalStateException(left.getCount() + " jobs were not done");
  }
}
