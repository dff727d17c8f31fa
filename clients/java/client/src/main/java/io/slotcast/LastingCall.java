// Keeps a streaming call at the leader of a slot. It runs on the thread of its subscription.

package io.slotcast;

import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.protobuf.ProtoUtils;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Errors;
import io.slotcast.internal.Node;
import io.slotcast.internal.Route;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

abstract class LastingCall<Q, R> {
  /** A call that has lasted this long has worked, so the next failure is a first one. */
  private static final long WORKED_MS = 2000;

  private final Subscription owner;
  private final MethodDescriptor<Q, R> method;
  private final Route route;
  private @Nullable Attempt present;

  LastingCall(Subscription owner, MethodDescriptor<Q, R> method, int slot) {
    this.owner = owner;
    this.method = method;
    route = new Route(owner.cluster, slot);
  }

  /** The stubs of whole services would double the size of the library. */
  static <Q extends com.google.protobuf.Message, R extends com.google.protobuf.Message> MethodDescriptor<Q, R> method(
      String name, Q request, R response) {
    return MethodDescriptor.newBuilder(ProtoUtils.marshaller(request), ProtoUtils.marshaller(response))
        .setType(MethodDescriptor.MethodType.BIDI_STREAMING).setFullMethodName("slotcast.v1." + name).build();
  }

  abstract Q firstFrame();

  /** The next frame comes only after {@code more} has run, so a backlog stays at the node, which limits it. */
  abstract void take(R frame, Runnable more);

  void open() {
    if (owner.stopping) return;
    present = new Attempt();
    present.call.start(present, new Metadata());
    present.call.request(1);
    send(firstFrame());
  }

  void send(Q frame) {
    if (present != null) present.call.sendMessage(frame);
  }

  void hangUp() {
    if (present != null) present.call.cancel("done", null);
    present = null;
  }

  /** Half-closes the call, and drops what still arrives. The future completes when the node has ended it too. */
  CompletableFuture<Void> leave() {
    if (present == null) return CompletableFuture.completedFuture(null);
    present.call.halfClose();
    present.call.request(Integer.MAX_VALUE);
    return present.ended;
  }

  void goAway(String reason) {
    if (present != null) retry(new Errors.Link(present.node.address(), reason, true));
  }

  void retry(RuntimeException error) {
    if (present == null) return;
    if (Cluster.now() - present.began > WORKED_MS && Errors.passes(error)) route.reset();
    long wait = route.learn(present.node, error);
    hangUp();
    Subscription.LOG.debug("A call of {} has ended: {}", owner.name, error.getMessage());
    if (wait == Route.GIVE_UP) owner.fail(error);
    else owner.after(wait, this::open);
  }

  private final class Attempt extends ClientCall.Listener<R> {
    final Node node = route.node();
    final ClientCall<Q, R> call = node.newCall(method, CallOptions.DEFAULT);
    final long began = Cluster.now();
    final CompletableFuture<Void> ended = new CompletableFuture<>();

    @Override
    public void onMessage(R frame) {
      post(() -> take(frame, () -> call.request(1)));
    }

    @Override
    public void onClose(Status status, Metadata trailers) {
      ended.complete(null);
      post(() -> retry(node.failure(status)));
    }

    private void post(Runnable event) {
      owner.post(() -> {
        if (present == this && !owner.stopping) event.run();
      });
    }
  }
}
