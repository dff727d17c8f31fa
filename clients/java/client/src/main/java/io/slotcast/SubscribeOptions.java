// What a subscriber listens to.

package io.slotcast;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * The options of {@link Slotcast#subscribe}, which need at least one channel or pattern. Create them with
 * {@link #builder}.
 *
 * @param channels the names of the channels
 * @param patterns glob patterns for the names of channels
 * @param sharded the names of the sharded channels
 * @param onSubscribed the handler that is called with each name whenever its subscription begins or resumes
 */
public record SubscribeOptions(
    List<String> channels, List<String> patterns, List<String> sharded, Handler<String> onSubscribed) {
  public SubscribeOptions {
    channels = names(channels);
    patterns = names(patterns);
    sharded = names(sharded);
    Check.that(channels.size() + patterns.size() + sharded.size() > 0, "there is nothing to subscribe to");
  }

  private static List<String> names(List<String> names) {
    return names.stream().map(name -> Check.name(name, "a channel or pattern")).distinct().toList();
  }

  /** Returns a builder that has no channels yet. */
  public static Builder builder() {
    return new Builder();
  }

  /** A builder of {@link SubscribeOptions}. */
  public static final class Builder {
    private final List<String> channels = new ArrayList<>();
    private final List<String> patterns = new ArrayList<>();
    private final List<String> sharded = new ArrayList<>();
    private Handler<String> onSubscribed = _ -> {};

    private Builder() {}

    /** Adds channels, which receive the messages of {@link Slotcast#publish}. */
    public Builder channels(String... names) {
      Collections.addAll(channels, names);
      return this;
    }

    /** Adds glob patterns for the names of channels, such as {@code alerts.*}. */
    public Builder patterns(String... globs) {
      Collections.addAll(patterns, globs);
      return this;
    }

    /**
     * Adds sharded channels, which receive the messages of {@link Slotcast#spublish}. Together they may lie in up to
     * 4,096 hash slots.
     */
    public Builder sharded(String... names) {
      Collections.addAll(sharded, names);
      return this;
    }

    /**
     * Sets a handler that is called with the name of each channel or pattern whenever its subscription begins or
     * resumes. Messages before that may have been missed, so reload your state there.
     */
    public Builder onSubscribed(Handler<String> handler) {
      onSubscribed = handler;
      return this;
    }

    /** Checks the options, and returns them. */
    public SubscribeOptions build() {
      return new SubscribeOptions(channels, patterns, sharded, onSubscribed);
    }
  }
}
