// Listens to channels, with one call for channels and patterns, and one for each slot of sharded channels.

package io.slotcast;

import com.google.protobuf.ByteString;
import io.grpc.MethodDescriptor;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Errors;
import io.slotcast.internal.Slots;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import slotcast.v1.Pubsub.PublishedMessage;
import slotcast.v1.Pubsub.SubscribeEvent;
import slotcast.v1.Pubsub.SubscribeOpen;
import slotcast.v1.Pubsub.SubscribeRequest;
import slotcast.v1.Pubsub.SubscribeResponse;
import slotcast.v1.Pubsub.SubscriptionKind;
import slotcast.v1.Pubsub.SubscriptionRefused;
import slotcast.v1.ReplyOuterClass.Redirect;

final class Subscriber extends Subscription {
  /** A connection carries 10,000 calls. */
  private static final int SLOTS_MAX = 4096;
  private static final MethodDescriptor<SubscribeRequest, SubscribeResponse> METHOD = LastingCall.method(
      "PubSubService/Subscribe", SubscribeRequest.getDefaultInstance(), SubscribeResponse.getDefaultInstance());

  private record Name(SubscriptionKind kind, ByteString bytes) {}

  private record Batch(List<SubscribeEvent> events, Runnable more) {}

  private final Handler<Message> handler;
  private final Handler<String> onSubscribed;
  private final Map<Integer, Listening> calls = new HashMap<>();
  private final Set<Name> unconfirmed = new HashSet<>();
  private final Queue<Batch> backlog = new ArrayDeque<>();

  Subscriber(Cluster cluster, SubscribeOptions options, Handler<Message> handler) {
    super(cluster, "the subscriber");
    this.handler = Objects.requireNonNull(handler, "handler");
    onSubscribed = options.onSubscribed();
    options.sharded().forEach(each -> add(SubscriptionKind.SUBSCRIPTION_KIND_SHARDED, each, Slots.of(each)));
    Check.that(calls.size() <= SLOTS_MAX, "the channels are in over " + SLOTS_MAX + " slots: give them hash tags");
    options.channels().forEach(each -> add(SubscriptionKind.SUBSCRIPTION_KIND_CHANNEL, each, Slots.NONE));
    options.patterns().forEach(each -> add(SubscriptionKind.SUBSCRIPTION_KIND_PATTERN, each, Slots.NONE));
  }

  private void add(SubscriptionKind kind, String text, int slot) {
    ByteString bytes = ByteString.copyFromUtf8(text);
    unconfirmed.add(new Name(kind, bytes));
    calls.computeIfAbsent(slot, Listening::new).first.addChangesBuilder().setKind(kind).addSubscribe(bytes);
  }

  @Override
  void begin() {
    calls.values().forEach(Listening::open);
  }

  @Override
  void stopReading() {
    calls.values().forEach(Listening::hangUp);
  }

  private void handleNext() {
    if (running > 0 || stopping || backlog.isEmpty()) return;
    Batch batch = backlog.remove();
    batch.more.run();
    dispatch(() -> batch.events.forEach(this::handle), this::handleNext);
  }

  private void handle(SubscribeEvent event) {
    if (stopping) return;
    try {
      if (event.hasStarted()) onSubscribed.handle(event.getStarted().getName().toStringUtf8());
      if (event.hasMessage()) handler.handle(messageOf(event.getMessage()));
    } catch (Exception | Error error) {
      LOG.error("A handler of {} has failed", name, error);
    }
  }

  private static Message messageOf(PublishedMessage sent) {
    String pattern = sent.getPattern().isEmpty() ? null : sent.getPattern().toStringUtf8();
    return new Message(sent.getChannel().toStringUtf8(), pattern, sent.getPayload(), sent.getSharded(),
        sent.getOrigin(), sent.getSequence());
  }

  private final class Listening extends LastingCall<SubscribeRequest, SubscribeResponse> {
    final SubscribeRequest.Builder first = SubscribeRequest.newBuilder().setOpen(SubscribeOpen.getDefaultInstance());

    Listening(int slot) {
      super(Subscriber.this, METHOD, slot);
    }

    @Override
    SubscribeRequest firstFrame() {
      return first.build();
    }

    @Override
    void take(SubscribeResponse frame, Runnable more) {
      frame.getEventsList().forEach(this::note);
      if (frame.hasGoAway()) goAway(frame.getGoAway().getReason());
      if (frame.getEventsList().stream().anyMatch(event -> event.hasMessage() || event.hasStarted())) {
        backlog.add(new Batch(frame.getEventsList(), more));
        handleNext();
      } else {
        more.run();
      }
    }

    private void note(SubscribeEvent event) {
      if (event.hasStarted()) {
        unconfirmed.remove(new Name(event.getStarted().getKind(), event.getStarted().getName()));
        if (unconfirmed.isEmpty()) ready.complete(null);
      } else if (event.hasRefused()) {
        SubscriptionRefused refused = event.getRefused();
        retry(refused.hasRedirect() ? Errors.of(refused.getRedirect()) : Errors.of(refused.getError()));
      } else if (event.hasMoved()) {
        retry(Errors.of(Redirect.newBuilder().setText("MOVED").setMoved(event.getMoved().getMoved()).build()));
      }
    }
  }
}
