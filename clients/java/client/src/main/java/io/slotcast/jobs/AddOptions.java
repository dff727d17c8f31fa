// How a job is added.

package io.slotcast.jobs;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import slotcast.v1.Delivery.Recurrence;
import slotcast.v1.JobOuterClass;

/** The options of one job. Its getters are for {@linkplain JobMiddleware middleware}. */
public final class AddOptions extends EntryOptions {
  static final AddOptions NONE = builder().build();
  /** A node takes a value of this size, and each of a job's values is smaller than the job. */
  static final int VALUE_BYTES_MAX = 16 << 20;

  AddOptions(JobOuterClass.NewJob job) {
    super(job);
  }

  /** Begins with no options. */
  public static Builder builder() {
    return new Builder();
  }

  public Optional<Duration> delay() {
    return job.hasDelay() ? Optional.of(Values.duration(job.getDelay())) : Optional.empty();
  }

  public Optional<Instant> at() {
    return Values.instant(job.getAt());
  }

  /** The name that a recurring job has got from {@code every}. */
  public Optional<String> schedule() {
    return Values.text(job.getEvery().getName().toStringUtf8());
  }

  /** For a job that has no id, and needs one. */
  static String makeUpId(JobOuterClass.NewJobOrBuilder job) {
    if (!job.getUnique().isEmpty() || job.getReplace()) {
      String option = job.getReplace() ? "replace" : "unique";
      throw new IllegalArgumentException("the option " + option + " needs the option id");
    }
    return UUID.randomUUID().toString();
  }

  static boolean hasInvalidUnique(JobOuterClass.NewJob job) {
    return !job.getUnique().isEmpty() && !job.getUnique().equals("unfinished");
  }

  static boolean hasInvalidTenant(JobOuterClass.NewJob job) {
    return !job.getTenant().isEmpty() && job.getTenant().getBytes(StandardCharsets.UTF_8).length > TENANT_BYTES_MAX;
  }

  /** False if a node surely takes the job's options and fields. It is the node that decides, and words the error. */
  static boolean mayBeInvalid(JobOuterClass.NewJob job) {
    if (job.hasEvery() || job.getSkipIfWaiting() || mayHaveInvalidOption(job) || hasInvalidUnique(job)) return true;
    if (job.hasDelay() && !Values.isUsual(job.getDelay(), 0)) return true;
    if (job.getAt().getSeconds() > Values.USUAL_SECONDS_MAX) return true;
    return hasInvalidTenant(job) || hasInvalidFields(job) || job.getSerializedSize() > VALUE_BYTES_MAX;
  }

  static boolean hasInvalidFields(JobOuterClass.NewJob job) {
    for (var field : job.getFieldsList()) {
      if (OWN_FIELDS.contains(field.getName().toStringUtf8())) return true;
    }
    return job.getFieldsCount() > FURTHER_FIELDS_MAX;
  }

  /** Takes only one of {@code delay}, {@code at} and {@code every}. */
  public static final class Builder extends Setters {
    private Builder() {}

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
