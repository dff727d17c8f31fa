// One connection. After a failure it is replaced, which also avoids gRPC's long waits between dials.

package io.slotcast.internal;

import io.grpc.Attributes;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ChannelCredentials;
import io.grpc.ClientCall;
import io.grpc.ClientStreamTracer;
import io.grpc.ConnectivityState;
import io.grpc.Context;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.slotcast.ReplyException;
import io.slotcast.SlotcastException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import slotcast.v1.ClusterServiceGrpc;
import slotcast.v1.ClusterServiceOuterClass.GetTopologyRequest;

/** A channel that logs in, and fails its calls if the node hangs. {@link Errors#of} reads their failures. */
public final class Node extends Channel {
  private static final int PROBE_SECONDS = 2;
  /** A dial of a machine or a pod that is gone gets no answer at all, so a call waits for it only this long. */
  private static final long DIAL_PATIENCE_MS = 1000;

  final Cluster cluster;

  private final String address;
  private final ManagedChannel channel;
  private final Metadata headers;
  private final AtomicInteger calls = new AtomicInteger();
  private volatile boolean heard = true;
  private volatile @Nullable String givenUp;
  private int silentSeconds;
  private @Nullable CompletableFuture<Void> probe;
  private @Nullable Session shared;

  Node(Cluster cluster, String address, ChannelCredentials credentials, Metadata headers) {
    this.cluster = cluster;
    this.address = address;
    this.headers = headers;
    // Nodes limit their replies. A lower limit here would break a call each time that a large entry is delivered.
    channel = Channels.builder(address, credentials).maxInboundMessageSize(Integer.MAX_VALUE).disableRetry().build();
  }

  public String address() {
    return address;
  }

  @Override
  public String authority() {
    return channel.authority();
  }

  synchronized Session sharedSession() {
    if (shared == null || shared.hasEnded()) shared = new Session(this);
    return shared;
  }

  boolean isUsable() {
    return !channel.isShutdown();
  }

  /** Fails all calls. */
  public void giveUp(String reason) {
    givenUp = reason;
    channel.shutdownNow();
  }

  boolean isTerminated() {
    return channel.isTerminated();
  }

  /**
   * Runs every second. It asks the node instead of timing calls out, because a call is also silent while it blocks.
   * It counts its own runs, so that a pause of this process is not held against the node.
   */
  void watch() {
    silentSeconds = heard || calls.get() == 0 ? 0 : silentSeconds + 1;
    heard = false;
    if (silentSeconds == 1) learnTopology();
    if (silentSeconds > PROBE_SECONDS) giveUp("the node does not answer");
  }

  CompletableFuture<Void> learnTopology() {
    return unary(ClusterServiceGrpc.getGetTopologyMethod(), GetTopologyRequest.getDefaultInstance())
        .thenAccept(response -> cluster.slots.learn(address, response.getTopology()));
  }

  /** Only the scheduler's thread calls it. */
  private void probe() {
    if (probe == null || probe.isDone()) probe = learnTopology();
  }

  /** Makes one attempt. Cancelling the future cancels the call. */
  public <Q, R> CompletableFuture<R> unary(MethodDescriptor<Q, R> method, Q request) {
    var result = new CompletableFuture<R>();
    ClientCall<Q, R> call = newCall(method, CallOptions.DEFAULT);
    call.start(new ClientCall.Listener<>() {
      @Override
      public void onMessage(R response) {
        result.complete(response);
      }

      @Override
      public void onClose(Status status, Metadata trailers) {
        if (!result.isDone()) result.completeExceptionally(failure(status));
      }
    }, new Metadata());
    call.request(2);
    call.sendMessage(request);
    call.halfClose();
    result.whenComplete((_, _) -> {
      if (result.isCancelled()) call.cancel("cancelled", null);
    });
    return result;
  }

  /** Why a call has ended that was expected to go on. */
  public RuntimeException failure(Status status) {
    return status.isOk() ? new Errors.Link(address, "the node ended the call", true) : Errors.of(status.asException());
  }

  @Override
  public <Q, R> ClientCall<Q, R> newCall(MethodDescriptor<Q, R> method, CallOptions options) {
    var tracer = new Tracer();
    // Calls are shared, so they must not end with a gRPC request that the calling thread happens to serve.
    Context context = contextOf(method, tracer);
    Context previous = context.attach();
    try {
      return new SimpleForwardingClientCall<>(channel.newCall(method, options.withStreamTracerFactory(tracer))) {
        @Override
        public void start(Listener<R> listener, Metadata metadata) {
          metadata.merge(headers);
          calls.incrementAndGet();
          super.start(new SimpleForwardingClientCallListener<>(listener) {
            @Override
            public void onHeaders(Metadata answer) {
              // A client that has connected lazily gets its slot map from the first node that answers.
              if (!cluster.slots.hasMap() && !isProbe(method)) cluster.after(0, Node.this::probe);
              super.onHeaders(answer);
            }

            @Override
            public void onClose(Status status, Metadata trailers) {
              calls.decrementAndGet();
              super.onClose(
                  status.isOk() ? status : status.withCause(explain(method, status, trailers, tracer)), trailers);
            }
          }, metadata);
        }
      };
    } finally {
      context.detach(previous);
    }
  }

  private static boolean isProbe(MethodDescriptor<?, ?> method) {
    return method == ClusterServiceGrpc.getGetTopologyMethod();
  }

  /** The context ends its call if the dial hangs. The dial goes on, since the link may only be slow. */
  private Context contextOf(MethodDescriptor<?, ?> method, Tracer tracer) {
    if (isProbe(method) || channel.getState(false) == ConnectivityState.READY) return Context.ROOT;
    Context.CancellableContext context = Context.ROOT.withCancellation();
    cluster.after(DIAL_PATIENCE_MS, () -> {
      if (tracer.sent || channel.isShutdown()) return;
      tracer.late = true;
      // While a probe waits, `watch` limits the dial.
      probe();
      context.cancel(null);
    });
    return context;
  }

  private SlotcastException explain(MethodDescriptor<?, ?> method, Status status, Metadata trailers, Tracer tracer) {
    ReplyException reply = Errors.reply(status, trailers, method.getType().clientSendsOneMessage());
    if (reply != null) return reply;
    String reason =
        Objects.requireNonNullElse(givenUp, tracer.late ? "there is no connection yet" : Errors.reason(status));
    boolean sent = tracer.sent;
    // A node that shuts down takes no new calls, but still answers those that it has.
    boolean dialFailed = !sent && status.getCode() != Status.Code.CANCELLED;
    if (dialFailed) channel.shutdown();
    return new Errors.Link(address, cluster.unreached.explain(address, reason, dialFailed), sent);
  }

  /** Tells a call that has never begun from one that has broken, and notices each sign of life. */
  private final class Tracer extends ClientStreamTracer.Factory {
    volatile boolean sent;
    volatile boolean late;

    @Override
    public ClientStreamTracer newClientStreamTracer(ClientStreamTracer.StreamInfo info, Metadata metadata) {
      return new ClientStreamTracer() {
        @Override
        public void streamCreated(Attributes transport, Metadata sentHeaders) {
          sent = true;
          cluster.unreached.reached(address);
        }

        @Override
        public void inboundWireSize(long bytes) {
          heard = true;
        }

        @Override
        public void inboundTrailers(Metadata trailers) {
          heard = true;
        }
      };
    }
  }
}
