// What a subscriber listens to.

package io.slotcast;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** The options of {@link Slotcast#subscribe}. At least one name is required. */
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

  public static Builder builder() {
    return new Builder();
  }

  /** Collects the names. */
  public static final class Builder {
    private final List<String> channels = new ArrayList<>();
    private final List<String> patterns = new ArrayList<>();
    private final List<String> sharded = new ArrayList<>();
    private Handler<String> onSubscribed = name -> {};

    private Builder() {}

    /** They get what {@link Slotcast#publish} sends. */
    public Builder channels(String... names) {
      Collections.addAll(channels, names);
      return this;
    }

    /** Glob patterns for those channels. */
    public Builder patterns(String... globs) {
      Collections.addAll(patterns, globs);
      return this;
    }

    /** They get what {@link Slotcast#spublish} sends, and may lie in up to 4,096 slots. */
    public Builder sharded(String... names) {
      Collections.addAll(sharded, names);
      return this;
    }

    /** Gets each name at the start, and again after each interruption, in which messages may have been missed. */
    public Builder onSubscribed(Handler<String> handler) {
      onSubscribed = handler;
      return this;
    }

    public SubscribeOptions build() {
      return new SubscribeOptions(channels, patterns, sharded, onSubscribed);
    }
  }
}
