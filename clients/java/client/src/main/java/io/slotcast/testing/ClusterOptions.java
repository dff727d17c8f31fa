// How a cluster for a test is started.

package io.slotcast.testing;

import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The options of {@link TestCluster#start}. The program {@code slotcast} checks them. */
public final class ClusterOptions {
  /** They have the names that the program takes. */
  final Map<String, Object> wire;
  final @Nullable Path program;

  private ClusterOptions(Builder builder) {
    var all = new HashMap<>(builder.wire);
    all.put("env", Map.copyOf(builder.env));
    wire = Map.copyOf(all);
    program = builder.program;
  }

  /** Begins with the defaults. */
  public static Builder builder() {
    return new Builder();
  }

  @Nullable String password() {
    return (String) wire.get("password");
  }

  long timeoutMs() {
    return (Long) wire.get("timeoutMs");
  }

  /** Collects the options. */
  public static final class Builder {
    private final Map<String, Object> wire = new HashMap<>(Map.of("timeoutMs", 30_000L));
    private final Map<String, String> env = new HashMap<>();
    private @Nullable Path program;

    private Builder() {}

    /** 1 or 3. Default: 3. */
    public Builder nodes(int count) {
      wire.put("nodes", count);
      return this;
    }

    /** Whether Redis clients see a Redis Cluster, or else a plain Redis. Default: true for three nodes. */
    public Builder slots(boolean hasSlots) {
      wire.put("slots", hasSlots);
      return this;
    }

    /** The password of the user {@code default}. Default: none. */
    public Builder password(String password) {
      wire.put("password", Objects.requireNonNull(password, "password"));
      return this;
    }

    /** Adds a setting, such as {@code SLOTCAST_NODE_LOG_LEVEL}. Those of this process are not passed on. */
    public Builder env(String name, String value) {
      env.put(Objects.requireNonNull(name, "name"), Objects.requireNonNull(value, "value"));
      return this;
    }

    /** How long the start, and each {@link TestCluster#killLeader}, may take. Default: 30 s. */
    public Builder timeout(Duration timeout) {
      wire.put("timeoutMs", TimeUnit.MILLISECONDS.convert(timeout));
      return this;
    }

    /** The program {@code slotcast}. Default: the variable SLOTCAST_BIN, the PATH, or node_modules/.bin upwards. */
    public Builder program(Path program) {
      this.program = Objects.requireNonNull(program, "program");
      return this;
    }

    /** The builder can be used again. */
    public ClusterOptions build() {
      return new ClusterOptions(this);
    }
  }
}
