// The connection of a worker.

package io.slotcast.jobs;

import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Errors;
import io.slotcast.internal.Log;
import io.slotcast.internal.Node;
import io.slotcast.internal.Route;
import io.slotcast.internal.Slots;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.Work.JobServiceWorkRequest;
import slotcast.v1.Work.JobServiceWorkResponse;
import slotcast.v1.Work.WorkOpen;

/** Keeps a call of Work open for a worker, at whichever node serves it. Only the worker's thread uses it. */
final class WorkCall {
  private static final Log LOG = new Log(Worker.class);
  private static final long FIRST_FRAME_MS = 10_000;
  /** Asking for frames wakes a thread of gRPC, so it is done for several at once. */
  private static final int FRAMES_ASKED = 8;
  private static final long WARN_AFTER_MS = 10_000;
  private static final long WARN_EVERY_MS = 60_000;
  /** A large job on a slow link looks like silence too. So each silence doubles the patience for a while. */
  private static final int SILENCES_MAX = 8;
  private static final long SILENCES_MS = 600_000;

  private final Cluster cluster;
  private final WorkOpen.Builder open;
  private final HeldJobs held;
  private final Executor inbox;
  private final Consumer<JobServiceWorkResponse> onFrame;
  private Route route;
  private @Nullable Link link;
  /** When the call counts as silent, or the next one begins. */
  private long dueAt = Cluster.now();
  private long warnAt = Cluster.now() + WARN_AFTER_MS;
  private long silentAt;
  private int silences;

  WorkCall(Cluster cluster, WorkOpen.Builder open, HeldJobs held, Executor inbox,
      Consumer<JobServiceWorkResponse> onFrame) {
    this.cluster = cluster;
    this.open = open.setRelocates(open.getPartitions(0) == 0);
    this.held = held;
    this.inbox = inbox;
    this.onFrame = onFrame;
    route = new Route(cluster, open.getRelocates() ? Slots.of(open.getQueues(0)) : Slots.EVERY);
  }

  boolean isOpen() {
    return link != null;
  }

  long dueAt() {
    return dueAt;
  }

  /** Does what is due. Like the tasks in the inbox, it throws an error that will not pass. */
  void advance(boolean drains) {
    if (Cluster.now() >= dueAt) {
      if (link == null) link = new Link(route.node(), drains);
      else link.leave();
    }
    if (link != null) link.flush(drains);
  }

  void hangUp() {
    if (link != null) link.call.cancel("the worker leaves", null);
    link = null;
  }

  /** One call. */
  private final class Link extends ClientCall.Listener<JobServiceWorkResponse> {
    private final Node node;
    private final ClientCall<JobServiceWorkRequest, JobServiceWorkResponse> call;
    private long patienceMs = FIRST_FRAME_MS;
    private int frames;
    private boolean isPinged;
    private boolean isDraining;
    /** The node's first frame tells this. */
    private @Nullable Boolean servesCells;

    Link(Node node, boolean drains) {
      this.node = node;
      call = node.newCall(JobServiceGrpc.getWorkMethod(), CallOptions.DEFAULT.withExecutor(inbox));
      call.start(this, new Metadata());
      call.request(2 * FRAMES_ASKED);
      var first = JobServiceWorkRequest.newBuilder().setOpen(open);
      held.resume(first.getOpenBuilder());
      send(first, drains);
      expectFrame();
    }

    @Override
    public void onMessage(JobServiceWorkResponse frame) {
      if (link != this) return;
      if (servesCells == null) servesCells = frame.getServesCells();
      frames = (frames + 1) % FRAMES_ASKED;
      if (frames == 0) call.request(FRAMES_ASKED);
      if (frame.hasPing()) {
        isPinged = true;
        patienceMs = Errors.millis(frame.getPing());
      }
      if (frame.getPartitionsCount() > 0) open.clearPartitions().addAllPartitions(frame.getPartitionsList());
      if (frame.getReady()) {
        open.setResumes(true);
        route.reset();
      }
      frame.getWarningsList().forEach(text -> LOG.warn("A worker on {}: {}", open.getQueuesList(), text));
      onFrame.accept(frame);
      warnAt = Cluster.now() + WARN_AFTER_MS;
      expectFrame();
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      // Within this callback, gRPC would swallow what is thrown.
      inbox.execute(() -> {
        if (link != this) return;
        link = null;
        dueAt = Cluster.now();
        if (!status.isOk() || !isDraining || held.size() > 0) failed(node.failure(status));
      });
    }

    void flush(boolean drains) {
      while ((isPinged || drains != isDraining || held.hasNews()) && call.isReady()) {
        send(JobServiceWorkRequest.newBuilder(), drains);
      }
      if (servesCells == null) return;
      if (!servesCells) held.questions.refuseUnsent();
      while (held.questions.hasUnsent() && call.isReady()) {
        call.sendMessage(held.questions.nextFrame().setDrain(isDraining).build());
      }
    }

    void leave() {
      hangUp();
      silences = Math.min(silences + 1, SILENCES_MAX);
      silentAt = Cluster.now();
      failed(new Errors.Link(node.address(), "the node is silent", true));
    }

    private void send(JobServiceWorkRequest.Builder frame, boolean drains) {
      held.fill(frame, isPinged);
      isPinged = false;
      isDraining = drains;
      call.sendMessage(frame.setDrain(drains).build());
    }

    private void expectFrame() {
      if (Cluster.now() - silentAt > SILENCES_MS) silences = 0;
      dueAt = Cluster.now() + (patienceMs << silences);
    }

    private void failed(RuntimeException error) {
      if (open.getRelocates() && open.getPartitions(0) > 0) {
        open.setRelocates(false);
        route = new Route(cluster, Slots.EVERY);
        return;
      }
      long wait = route.learn(node, error);
      if (wait == Route.GIVE_UP) throw error;
      dueAt = Cluster.now() + wait;
      if (Cluster.now() < warnAt) return;
      warnAt = Cluster.now() + WARN_EVERY_MS;
      LOG.warn("A worker on {} reaches no node, and keeps trying: {}", open.getQueuesList(), error.getMessage());
    }
  }
}
