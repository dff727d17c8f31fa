// How a worker runs.

package io.slotcast.jobs;

import java.util.Objects;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import slotcast.v1.Work.WorkOpen;

/**
 * The options of a worker. As it starts, it gives its queues the settings that it has. A setting that it omits stays
 * while a worker that gave it runs, or if {@link JobQueue#configure} has set it, and otherwise gets its default. The
 * time limit applies to the worker's group. Omitting it, or {@code keepFinished}, changes nothing.
 */
public final class WorkOptions {
  private final WorkOpen wire;
  private final @Nullable BiConsumer<Throwable, Job<?>> onFailure;

  private WorkOptions(Builder builder) {
    wire = builder.open.setSettings(builder.settings()).build();
    onFailure = builder.onFailure;
  }

  /** Begins with the defaults. */
  public static Builder builder() {
    return new Builder();
  }

  WorkOpen wire() {
    return wire;
  }

  @Nullable BiConsumer<Throwable, Job<?>> onFailure() {
    return onFailure;
  }

  /** Collects the options. */
  public static final class Builder extends SettingsBuilder<Builder> {
    private final WorkOpen.Builder open = WorkOpen.newBuilder();
    private @Nullable BiConsumer<Throwable, Job<?>> onFailure;

    private Builder() {}

    @Override
    Builder self() {
      return this;
    }

    /** How many jobs the worker takes and runs at a time, on the client's executor. Default: 1. */
    public Builder concurrency(int count) {
      open.setConcurrency(Values.atLeast(1, "the concurrency", count));
      return this;
    }

    /** Each group gets every job, but only {@code workers}, the default, decides its state. */
    public Builder group(String name) {
      open.setGroup(Values.name("the name of the group", name));
      return this;
    }

    /** Is called when the handler throws. By default that is logged. */
    public Builder onFailure(BiConsumer<Throwable, Job<?>> listener) {
      onFailure = Objects.requireNonNull(listener, "onFailure");
      return this;
    }

    /** The builder can be used again. */
    public WorkOptions build() {
      return new WorkOptions(this);
    }
  }
}
