// Reads a stream as a consumer of a group, and runs a handler for each entry.

package io.slotcast;

import com.google.protobuf.ByteString;
import io.grpc.MethodDescriptor;
import io.slotcast.internal.Cluster;
import io.slotcast.internal.Command;
import io.slotcast.internal.Commands;
import io.slotcast.internal.Errors;
import io.slotcast.internal.Slots;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import slotcast.v1.Consume.ConsumeCredit;
import slotcast.v1.Consume.ConsumeEnded;
import slotcast.v1.Consume.ConsumeRequest;
import slotcast.v1.Consume.ConsumeResponse;
import slotcast.v1.Consume.ConsumedEntries;
import slotcast.v1.Consume.ConsumedEntry;

final class GroupConsumer extends Subscription {
  /** Long leases are renewed this often too, because a shortened one applies at once. */
  private static final long RENEWAL_MS_MAX = 1000;
  /** How long a shutdown waits for the node to confirm that it reads no more. */
  private static final long GOODBYE_MS = 1000;
  /** No pending entry follows it. */
  private static final String LAST_ID = "18446744073709551615-18446744073709551613";
  private static final MethodDescriptor<ConsumeRequest, ConsumeResponse> METHOD = LastingCall.method(
      "GroupService/Consume", ConsumeRequest.getDefaultInstance(), ConsumeResponse.getDefaultInstance());

  private final Commands commands;
  private final ConsumeOptions options;
  private final Handler<Delivery> handler;
  private final Leases leases;
  private final Reading call;
  private ByteString token = ByteString.EMPTY;
  /** Entries that the node may still send on the present call. */
  private int credit;
  private long leaseMs;
  private @Nullable Future<?> renewals;
  private CompletableFuture<?> renewal = CompletableFuture.completedFuture(null);
  private CompletableFuture<?> givenBack = CompletableFuture.completedFuture(null);

  GroupConsumer(Cluster cluster, Commands commands, ConsumeOptions options, Handler<Delivery> handler) {
    super(cluster, "the consumer of " + options.stream());
    this.options = options;
    this.handler = Objects.requireNonNull(handler, "handler");
    this.commands = commands;
    leases = new Leases(commands, options);
    call = new Reading(Slots.of(options.stream()));
  }

  /** A call does not confirm that it reads a stream, so a command finds out first whether the group exists. */
  @Override
  void begin() {
    var check = Command.of(
        "XREADGROUP", "GROUP", options.group(), options.consumer(), "STREAMS", options.stream(), LAST_ID);
    ask(commands, check.repeatable(), (_, error) -> {
      if (error == null) open();
      else if (options.createFrom() != null && Errors.hasCode(error, "NOGROUP")) create();
      else throw error;
    });
  }

  private void create() {
    var create = Command.of("XGROUP", "CREATE", options.stream(), options.group(), options.createFrom(), "MKSTREAM");
    ask(commands, create.repeatable(), (_, error) -> {
      if (error != null && !Errors.hasCode(error, "BUSYGROUP")) throw error;
      open();
    });
  }

  private void open() {
    call.open();
    ready.complete(null);
  }

  @Override
  void stopReading() {
    givenBack = call.leave().completeOnTimeout(null, GOODBYE_MS, TimeUnit.MILLISECONDS);
    if (ready.isDone()) givenBack = givenBack.thenRunAsync(() -> tryTo(leases::giveBack), cluster::spawn);
  }

  @Override
  void end() {
    setLease(0);
    tryTo(leases::abandon);
    givenBack.join();
    call.hangUp();
  }

  /** If giving entries back fails, the end of their leases frees them. */
  private void tryTo(Runnable giveBack) {
    try {
      giveBack.run();
    } catch (SlotcastException error) {
      LOG.debug("Entries of {} may stay pending: {}", name, error.getMessage());
    }
  }

  /** Gives credit only for idle handlers, so no entry waits here while its lease runs. */
  private void grant() {
    int more = options.concurrency() - running - credit;
    if (more <= 0 || stopping) return;
    credit += more;
    call.send(ConsumeRequest.newBuilder().setCredit(ConsumeCredit.newBuilder().setEntries(more)).build());
  }

  private void admit(ConsumedEntry found) {
    credit--;
    setLease(Errors.millis(found.getLease()));
    Delivery delivery = leases.admit(found);
    if (delivery == null) return;
    // Of a deleted entry nothing is left to handle, and it would stay pending.
    Handler<Delivery> chosen = found.getEntry().getDeleted() ? Delivery::ack : handler;
    // Behind the other handlers that have returned, so that one frame grants the credit of all.
    dispatch(() -> handle(chosen, delivery), () -> post(this::grant));
  }

  private void handle(Handler<Delivery> chosen, Delivery delivery) {
    delivery.begun = true;
    try {
      if (!delivery.lost) chosen.handle(delivery);
    } catch (Exception | Error error) {
      LOG.warn("The handler of {} has failed at {}", name, delivery.entry().id(), error);
      tryTo(() -> delivery.nack(error.toString()));
    } finally {
      leases.release(delivery);
    }
  }

  private void setLease(long ms) {
    if (ms == leaseMs) return;
    leaseMs = ms;
    if (renewals != null) renewals.cancel(false);
    if (ms == 0) return;
    long interval = Math.clamp(ms / 3, 1, RENEWAL_MS_MAX);
    renewals = cluster.scheduler().scheduleWithFixedDelay(this::renew, interval, interval, TimeUnit.MILLISECONDS);
  }

  /** Runs on the timer's thread. */
  private void renew() {
    if (!renewal.isDone()) return;
    renewal = CompletableFuture.runAsync(leases::renew, cluster::spawn).exceptionally(error -> {
      if (Errors.hasCode(Errors.of(error), "NOPERM")) post(() -> fail(Errors.of(error)));
      return null;
    });
  }

  private final class Reading extends LastingCall<ConsumeRequest, ConsumeResponse> {
    Reading(int slot) {
      super(GroupConsumer.this, METHOD, slot);
    }

    @Override
    ConsumeRequest firstFrame() {
      var frame = ConsumeRequest.newBuilder();
      var open = frame.getOpenBuilder()
          .setGroup(ByteString.copyFromUtf8(options.group()))
          .setConsumer(ByteString.copyFromUtf8(options.consumer()));
      if (options.createFrom() != null) open.setCreateFrom(options.createFrom());
      Duration idle = options.claimMinIdle();
      if (idle != null) open.getClaimMinIdleBuilder().setSeconds(idle.getSeconds()).setNanos(idle.getNano());
      frame.addAddBuilder().setKey(ByteString.copyFromUtf8(options.stream())).setResumeToken(token);
      credit = options.concurrency() - running;
      frame.getCreditBuilder().setEntries(credit);
      return frame.build();
    }

    @Override
    void take(ConsumeResponse frame, Runnable more) {
      more.run();
      for (ConsumedEntries batch : frame.getEntriesList()) {
        token = batch.getResumeToken();
        batch.getEntriesList().forEach(GroupConsumer.this::admit);
      }
      for (ConsumeEnded ended : frame.getEndedList()) {
        retry(ended.hasRedirect() ? Errors.of(ended.getRedirect()) : Errors.of(ended.getError()));
      }
      if (frame.hasGoAway()) goAway(frame.getGoAway().getReason());
      grant();
    }
  }
}
