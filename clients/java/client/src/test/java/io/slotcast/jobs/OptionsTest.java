// The builders of options.

package io.slotcast.jobs;

import static io.slotcast.Expect.refuses;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class OptionsTest {
  private static final Duration SECOND = Duration.ofSeconds(1);

  @Test
  void aJobHasOnlyOneKindOfArrival() {
    refuses("only one of", () -> AddOptions.builder().delay(SECOND).at(Instant.EPOCH));
    refuses("only one of", () -> AddOptions.builder().at(Instant.EPOCH).every("a", SECOND));
    refuses("only one of", () -> AddOptions.builder().every("a", "* * * * *").delay(SECOND));
  }

  @Test
  void namesAndNumbersAreChecked() {
    refuses("the id is empty", () -> AddOptions.builder().id(""));
    refuses("not valid Unicode", () -> AddOptions.builder().order("\ud83c"));
    refuses("the concurrency is 0", () -> WorkOptions.builder().concurrency(0));
    refuses("partitions is 0", () -> QueueOptions.builder().partitions(0));
  }

  @Test
  void optionsKeepTheirValuesWhenTheBuilderIsUsedAgain() {
    var builder = AddOptions.builder().id("a").delay(Duration.ofMillis(1500));
    AddOptions first = builder.build();
    assertEquals(Optional.of("b"), builder.id("b").build().id());
    assertEquals(Optional.of("a"), first.id());
    assertEquals(Optional.of(Duration.ofMillis(1500)), first.delay());
  }

  @Test
  void aRecurringJobGetsNoTrace() {
    var builder = AddOptions.builder().traceContext(Map.of("traceparent", "x"));
    assertEquals(1, builder.build().job.getFieldsCount());
    assertEquals(0, builder.every("a", SECOND).build().job.getFieldsCount());
  }

  @Test
  void aWorkerSendsOnlyTheSettingsThatItWasGiven() {
    var settings = WorkOptions.builder().maxDeliveries(0).build().wire().getSettings();
    assertTrue(settings.hasMaxDeliveries());
    assertFalse(settings.hasLease());
  }
}
