// How a job is added.

package io.slotcast.jobs;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import slotcast.v1.Delivery.Recurrence;
import slotcast.v1.JobOuterClass;

/** The options of one job. */
public final class AddOptions {
  static final AddOptions NONE = builder().build();

  private final JobOuterClass.NewJob wire;

  AddOptions(JobOuterClass.NewJob wire) {
    this.wire = wire;
  }

  /** Begins with no options. */
  public static Builder builder() {
    return new Builder();
  }

  /** The id of the job. Like the methods below, it lets {@linkplain JobMiddleware middleware} read an option. */
  public Optional<String> id() {
    return Values.text(wire.getId());
  }

  public Optional<String> order() {
    return Values.text(wire.getOrder());
  }

  public Optional<Duration> delay() {
    return wire.hasDelay() ? Optional.of(Values.duration(wire.getDelay())) : Optional.empty();
  }

  public Optional<Instant> at() {
    return Values.instant(wire.getAt());
  }

  /** The name that a recurring job has got from {@code every}. */
  public Optional<String> schedule() {
    return Values.text(wire.getEvery().getName().toStringUtf8());
  }

  public Optional<Duration> timeout() {
    return wire.hasTimeout() ? Optional.of(Values.duration(wire.getTimeout())) : Optional.empty();
  }

  public boolean keepsResult() {
    return wire.getKeepResult();
  }

  JobOuterClass.NewJob wire() {
    return wire;
  }

  /** Takes only one of {@code delay}, {@code at} and {@code every}. */
  public static final class Builder {
    private final JobOuterClass.NewJob.Builder job = JobOuterClass.NewJob.newBuilder();

    private Builder() {}

    /** A job with an id that the queue remembers is not added again. Only such jobs have progress and results. */
    public Builder id(String id) {
      job.setId(Values.name("the id", id));
      return this;
    }

    /** Jobs with the same value run one at a time, in the order of their arrival. */
    public Builder order(String order) {
      job.setOrder(Values.name("the order", order));
      return this;
    }

    /** The job arrives after this time. */
    public Builder delay(Duration delay) {
      refuseIf(job.hasAt() || job.hasEvery());
      job.setDelay(Values.wire(delay));
      return this;
    }

    /** The job arrives at this time. */
    public Builder at(Instant time) {
      refuseIf(job.hasDelay() || job.hasEvery());
      job.setAt(Values.wire(time));
      return this;
    }

    /** The job recurs, at least 100 ms apart. Adding the same rule again keeps its next time. Not with an id. */
    public Builder every(String name, Duration interval) {
      return every(name, Recurrence.newBuilder().setInterval(Values.wire(interval)));
    }

    /** The job recurs by five cron fields and an optional time zone, such as {@code 0 9 * * 1-5 Europe/Berlin}. */
    public Builder every(String name, String cron) {
      return every(name, Recurrence.newBuilder().setCron(cron));
    }

    private Builder every(String name, Recurrence.Builder rule) {
      refuseIf(job.hasDelay() || job.hasAt());
      job.setEvery(rule.setName(ByteString.copyFromUtf8(Values.name("the name of the schedule", name))));
      return this;
    }

    /** With {@code every}: skips an arrival while the last one waits. */
    public Builder skipIfWaiting(boolean skips) {
      job.setSkipIfWaiting(skips);
      return this;
    }

    /** Replaces the queue's time limit for each attempt. */
    public Builder timeout(Duration timeout) {
      job.setTimeout(Values.wire(timeout));
      return this;
    }

    /** With an id: stores the handler's result. */
    public Builder keepResult(boolean keeps) {
      job.setKeepResult(keeps);
      return this;
    }

    /** Fields such as {@code traceparent}, for {@link Job#fields}. A recurring job gets none. */
    public Builder traceContext(Map<String, String> fields) {
      job.clearFields();
      fields.forEach((name, value) ->
          job.addFieldsBuilder().setName(ByteString.copyFromUtf8(name)).setValue(ByteString.copyFromUtf8(value)));
      return this;
    }

    /** The builder can be used again. */
    public AddOptions build() {
      // Each start has another trace, and other fields would replace the schedule.
      return new AddOptions((job.hasEvery() ? job.clearFields() : job).build());
    }

    private static void refuseIf(boolean hasOtherArrival) {
      if (hasOtherArrival) {
        throw new IllegalArgumentException("a job has only one of delay, at and every");
      }
    }
  }
}
