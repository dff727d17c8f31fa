// Carries the commands of many threads to a node, in shared frames.

package io.slotcast.internal;

import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import slotcast.v1.CommandServiceGrpc;
import slotcast.v1.CommandServiceOuterClass.Call;
import slotcast.v1.CommandServiceOuterClass.CallResult;
import slotcast.v1.CommandServiceOuterClass.SessionRequest;
import slotcast.v1.CommandServiceOuterClass.SessionResponse;
import slotcast.v1.ReplyOuterClass.Reply;

final class Session extends ClientCall.Listener<SessionResponse> {
  // A frame is sent when it reaches either. With the largest command it still fits into a message.
  private static final int FRAME_CALLS = 64;
  private static final int FRAME_BYTES = 512 << 10;

  private final Node node;
  private final ClientCall<SessionRequest, SessionResponse> stream;
  private final Map<Long, CompletableFuture<Reply>> results = new LinkedHashMap<>();
  /** They wait here while the connection is full, so one that gives up meanwhile is never sent. */
  private final Map<Long, Call> unsent = new LinkedHashMap<>();
  private long lastTag;
  private long lastSent;
  private boolean flushing;
  private boolean answered;
  private volatile @Nullable RuntimeException end;

  Session(Node node) {
    this.node = node;
    stream = node.newCall(CommandServiceGrpc.getSessionMethod(), CallOptions.DEFAULT);
    stream.start(this, new Metadata());
    stream.request(2);
  }

  /** Only the end of its session cancels a command that blocks. */
  static CompletableFuture<Reply> runAlone(Node node, Call.Builder call) {
    var session = new Session(node);
    CompletableFuture<Reply> result = session.run(call);
    result.whenComplete((_, _) -> session.hangUp());
    return result;
  }

  boolean hasEnded() {
    return end != null;
  }

  synchronized CompletableFuture<Reply> run(Call.Builder call) {
    if (end != null) return CompletableFuture.failedFuture(failure(false));
    long tag = ++lastTag;
    var result = new CompletableFuture<Reply>();
    results.put(tag, result);
    unsent.put(tag, call.setTag(tag).build());
    result.whenComplete((_, error) -> {
      if (error != null) take(tag);
    });
    if (results.size() == 1) {
      onReady();
    } else if (!flushing) {
      // By then other commands may have joined the frame.
      flushing = true;
      node.cluster.after(0, this::onReady);
    }
    return result;
  }

  private synchronized @Nullable CompletableFuture<Reply> take(long tag) {
    unsent.remove(tag);
    return results.remove(tag);
  }

  private synchronized void hangUp() {
    unsent.clear();
    stream.cancel("done", null);
  }

  @Override
  public synchronized void onReady() {
    flushing = false;
    var calls = unsent.values().iterator();
    while (end == null && calls.hasNext() && stream.isReady()) {
      var frame = SessionRequest.newBuilder();
      int size = 0;
      while (calls.hasNext() && frame.getCallsCount() < FRAME_CALLS && size < FRAME_BYTES) {
        Call call = calls.next();
        calls.remove();
        frame.addCalls(call);
        size += call.getSerializedSize();
        lastSent = call.getTag();
      }
      stream.sendMessage(frame.build());
    }
  }

  @Override
  public void onMessage(SessionResponse frame) {
    answered = true;
    node.cluster.learnVersion(frame.getClusterVersion());
    for (CallResult outcome : frame.getResultsList()) {
      CompletableFuture<Reply> result = take(outcome.getTag());
      if (result == null) continue;
      if (outcome.hasReply()) result.complete(outcome.getReply());
      else if (outcome.hasRedirect()) result.completeExceptionally(Errors.of(outcome.getRedirect()));
      else result.completeExceptionally(Errors.of(outcome.getError()));
    }
    stream.request(1);
  }

  @Override
  public void onClose(Status status, Metadata trailers) {
    Map<Long, CompletableFuture<Reply>> left;
    synchronized (this) {
      end = node.failure(status);
      left = new LinkedHashMap<>(results);
    }
    left.forEach((tag, result) -> result.completeExceptionally(failure(tag <= lastSent)));
  }

  private RuntimeException failure(boolean sent) {
    if (end instanceof Errors.Link link) return new Errors.Link(node.address(), link.reason, sent);
    // After an answer it is too late for a refusal to mean that nothing ran.
    return answered ? new Errors.Link(node.address(), end.getMessage(), sent) : end;
  }
}
