// How a consumer reads.

package io.slotcast;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** The options of {@link Slotcast#consume}. */
public record ConsumeOptions(String stream, String group, String consumer, int concurrency,
    @Nullable String createFrom, @Nullable Duration claimMinIdle) {
  public ConsumeOptions {
    Check.name(stream, "the stream");
    Check.name(group, "the group");
    Check.name(consumer, "the consumer");
    Check.that(concurrency > 0, "the concurrency must be positive");
    if (createFrom != null) Check.position(createFrom);
    if (claimMinIdle != null) Check.positive(claimMinIdle, "claimMinIdle");
  }

  /** The consumer's name must differ from those of the group's other running consumers. */
  public static Builder builder(String stream, String group, String consumer) {
    return new Builder(stream, group, consumer);
  }

  /** Collects the options. */
  public static final class Builder {
    private final String stream;
    private final String group;
    private final String consumer;
    private int concurrency = 1;
    private @Nullable String createFrom;
    private @Nullable Duration claimMinIdle;

    private Builder(String stream, String group, String consumer) {
      this.stream = stream;
      this.group = group;
      this.consumer = consumer;
    }

    /** How many entries it holds and handles at a time: 1 by default. */
    public Builder concurrency(int entries) {
      concurrency = entries;
      return this;
    }

    /** Creates a missing group, to read after this ID: {@code 0} for all entries, {@code $} for new ones. */
    public Builder createFrom(String id) {
      createFrom = id;
      return this;
    }

    /** In a plain group, takes over entries that were nacked, or have been pending for this long. */
    public Builder claimMinIdle(Duration idle) {
      claimMinIdle = idle;
      return this;
    }

    public ConsumeOptions build() {
      return new ConsumeOptions(stream, group, consumer, concurrency, createFrom, claimMinIdle);
    }
  }
}
