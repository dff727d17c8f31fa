// The job for unit tests.

package io.slotcast.testing;

import static io.slotcast.Expect.fails;
import static io.slotcast.Expect.refuses;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;

import io.slotcast.jobs.JobHandler;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class TestJobTest {
  @Test
  void itIsAFirstDeliveryUnlessTheTestSaysOtherwise() {
    var job = TestJob.of("ann");
    assertEquals(List.of("ann", "1-0", "test", "workers", 1, Map.of()),
        List.of(job.data(), job.id(), job.queue(), job.group(), job.delivery(), job.fields()));
    assertEquals("5-1", job.withEntryId("5-1").id());
    job.withId("a").withQueue("mail").withGroup("audit").withDelivery(3).withField("order", "k");
    assertEquals(List.of("a", "5-1", "mail", "audit", 3, Map.of("order", "k")),
        List.of(job.id(), job.entryId(), job.queue(), job.group(), job.delivery(), job.fields()));
    assertEquals("", job.tenant());
    assertEquals("acme", job.withTenant("acme").tenant());
    refuses("the delivery is 0", () -> job.withDelivery(0));
    refuses("the id is empty", () -> job.withId(""));
  }

  @Test
  void itRecordsProgress() throws Exception {
    JobHandler<Integer> handler = job -> {
      job.progress(job.data());
      job.progress(null);
    };
    var job = TestJob.of(50);
    handler.handle(job);
    assertEquals(Arrays.asList(50, null), job.reportedProgress());
  }

  @Test
  void onlyTheFirstCancellationCountsAndEachActionRunsOnce() {
    var job = TestJob.of(1);
    var seen = new ArrayList<String>();
    job.onCancel(() -> {
      throw new IllegalStateException("broken");
    });
    job.onCancel(() -> seen.add("early " + job.cancellation().orElseThrow()));
    assertFalse(job.isCancelled());
    fails(IllegalStateException.class, "broken", () -> job.cancel("timeout"));
    job.cancel();
    job.onCancel(() -> seen.add("late"));
    assertEquals(List.of("early timeout", "late"), seen);
    assertEquals(Optional.of("timeout"), job.cancellation());
  }
}
