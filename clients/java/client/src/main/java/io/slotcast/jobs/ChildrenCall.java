// One call of Job.children.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.JavaType;
import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobOuterClass;
import slotcast.v1.Work;

/** Builds the children as {@code add} builds jobs, and reads their outcomes. */
final class ChildrenCall {
  private final Map<String, String> parentFields;
  private final Journal journal;
  private final Attempt.Task<?> task;
  private final Children<?> children;
  private final JavaType resultType;
  /** The middleware of each child, which waits for the node's answer. */
  private final List<AddChain> chains = new ArrayList<>();

  ChildrenCall(Job<?> parent, Journal journal, Attempt.Task<?> task, Children<?> children, JavaType resultType) {
    if (children.handle != null && children.handle.jobs.json != task.json()) {
      throw new IllegalArgumentException("the queue " + children.queue() + " has another client");
    }
    parentFields = parent.fields();
    this.journal = journal;
    this.task = task;
    this.children = children;
    this.resultType = resultType;
  }

  <R> List<R> run(CellCall call) {
    Work.ChildOutcomes answer;
    try {
      answer = journal.ask(call, call.request().setChildren(build(call.name))).getChildren();
    } catch (ParkedException parked) {
      // The node tells the ids only with the outcomes.
      chains.forEach(chain -> chain.settle(new AddedJob("", false), null));
      throw parked;
    } catch (RuntimeException | Error error) {
      chains.forEach(chain -> chain.settle(null, error));
      throw error;
    }
    // A node of 0.6 does not compare the number of children with that of an earlier attempt.
    for (int i = 0; i < chains.size(); i++) {
      String id = i < answer.getOutcomesCount() ? answer.getOutcomes(i).getId() : "";
      chains.get(i).settle(new AddedJob(id, false), null);
    }
    if (answer.getFailure().isEmpty()) return answer.getOutcomesList().stream().<R>map(this::resultOf).toList();
    var failed = new ChildrenFailedException(answer.getFailure(), answer.getOutcomesList().stream()
        .map(each -> new ChildOutcome(stateOf(each), resultOf(each), each.getError(), each.getId())).toList());
    journal.keep(call, new RecordedError(failed, List.of(), false), ByteString.EMPTY);
    throw failed;
  }

  private Work.NewChildren.Builder build(String name) {
    var wire = Work.NewChildren.newBuilder().setQueue(children.queue());
    JobQueue<?> handle = children.handle;
    if (handle != null && handle.queue.hasPartitions()) wire.setPartitions(handle.queue.getPartitions());
    if (handle != null && handle.queue.hasRemember()) wire.setRemember(handle.queue.getRemember());
    children.waitTimeout().ifPresent(timeout -> wire.setTimeout(Values.wire(timeout)));
    JavaType dataType = handle == null ? task.json().typeOf(Object.class) : handle.dataType;
    long bytes = 0;
    for (NewJob<?> child : children.jobs()) {
      var untraced = child.options().job.toBuilder().setData(task.json().writeData(child.data(), dataType));
      JobOuterClass.NewJob job = inParentsTrace(untraced);
      bytes += job.getSerializedSize();
      Journal.requireRoom(name, bytes);
      wire.addJobs(throughMiddleware(child.data(), job));
    }
    return wire;
  }

  /** The trace goes on without middleware too, and on a thread that has no active span. */
  private JobOuterClass.NewJob inParentsTrace(JobOuterClass.NewJob.Builder job) {
    if (Values.fields(job.getFieldsList()).containsKey("traceparent")) return job.build();
    for (String name : List.of("traceparent", "tracestate")) {
      String value = parentFields.get(name);
      if (value == null) break;
      job.addFieldsBuilder().setName(ByteString.copyFromUtf8(name)).setValue(ByteString.copyFromUtf8(value));
    }
    return job.build();
  }

  private JobOuterClass.NewJob throughMiddleware(@Nullable Object data, JobOuterClass.NewJob job) {
    if (task.middleware().isEmpty()) return job;
    var chain = new AddChain(task.middleware(), new OutgoingJob(task.server(), children.queue(), data, job));
    JobOuterClass.NewJob sealed = chain.prepare();
    chains.add(chain);
    return sealed;
  }

  private <R> @Nullable R resultOf(Work.ChildOutcome outcome) {
    return journal.read("the result of the child " + outcome.getId(), outcome.getResult(), resultType);
  }

  private static ChildOutcome.State stateOf(Work.ChildOutcome outcome) {
    return ChildOutcome.State.valueOf(outcome.getState().toUpperCase(Locale.ROOT));
  }
}
