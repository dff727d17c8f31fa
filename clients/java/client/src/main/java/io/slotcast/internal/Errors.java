// Translates the failures of calls, and tells what they mean for another attempt.

package io.slotcast.internal;

import com.google.protobuf.Any;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.rpc.ErrorInfo;
import io.grpc.Metadata;
import io.grpc.Status;
import io.slotcast.ClosedException;
import io.slotcast.ReplyException;
import io.slotcast.SlotcastException;
import io.slotcast.UnavailableException;
import java.nio.channels.UnresolvedAddressException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import slotcast.v1.ReplyOuterClass;
import slotcast.v1.ReplyOuterClass.Redirect;
import slotcast.v1.TopologyOuterClass.SlotMoved;

/** The kinds of failure. */
public final class Errors {
  private static final Metadata.Key<String> CODE = Metadata.Key.of("slotcast-code", Metadata.ASCII_STRING_MARSHALLER);
  private static final Metadata.Key<byte[]> DETAILS =
      Metadata.Key.of("grpc-status-details-bin", Metadata.BINARY_BYTE_MARSHALLER);

  private Errors() {}

  /** A node cannot be reached, or has ended a call. */
  public static final class Link extends UnavailableException {
    final String reason;
    final boolean sent;

    public Link(String address, String reason, boolean sent) {
      super(address + ": " + reason, null);
      this.reason = reason;
      this.sent = sent;
    }
  }

  /** Another node leads the slot, and nothing was done. */
  static final class Moved extends SlotcastException {
    final SlotMoved moved;

    Moved(Redirect redirect) {
      super(redirect.getText());
      moved = redirect.getMoved();
    }
  }

  /** The error of a future, or of a call on a {@link Node}. */
  public static RuntimeException of(Throwable error) {
    boolean wraps = error instanceof CompletionException || error instanceof ExecutionException
        || error instanceof io.grpc.StatusRuntimeException || error instanceof io.grpc.StatusException;
    if (wraps && error.getCause() != null) return of(error.getCause());
    return error instanceof RuntimeException unchecked ? unchecked : new SlotcastException(error.toString(), error);
  }

  /** The error of a batch. NOT_UPGRADED passes, because only a node whose map lags answers a batch with it. */
  public static RuntimeException ofBatch(Throwable failure) {
    RuntimeException error = of(failure);
    if (!hasReason(error, "NOT_UPGRADED")) return error;
    return new ReplyException(error.getMessage(), Duration.ofMillis(100), "NOT_UPGRADED");
  }

  public static ReplyException of(ReplyOuterClass.Error error) {
    long delay = error.hasRetryDelay() ? Math.max(1, millis(error.getRetryDelay())) : 0;
    return new ReplyException(error.getText(), Duration.ofMillis(delay), error.getReason());
  }

  public static SlotcastException of(Redirect redirect) {
    return new Moved(redirect);
  }

  /** The error of a call that has run out of time, after attempts that ended with {@code last}. */
  public static RuntimeException expired(long ms, @Nullable RuntimeException last) {
    String text = "the deadline of " + ms + " ms has passed";
    return new UnavailableException(last == null ? text : text + ", after " + last.getMessage(), last);
  }

  public static long millis(com.google.protobuf.Duration duration) {
    return duration.getSeconds() * 1000 + duration.getNanos() / 1_000_000;
  }

  /** The node's own error in a status, or null if it is one of gRPC. */
  static @Nullable ReplyException reply(Status status, Metadata trailers, boolean unary) {
    boolean passes = status.getCode() == Status.Code.UNAVAILABLE || status.getCode() == Status.Code.RESOURCE_EXHAUSTED;
    Duration delay = Duration.ofMillis(passes ? 100 : 0);
    var reply = new ReplyException(String.valueOf(status.getDescription()), delay, reasonIn(trailers));
    if (refusesLogin(reply) || hasCode(reply, "NOPERM", "LOADING")) return reply;
    // A stream that ends in this way may have done some of its requests.
    if (passes && !unary) return null;
    return trailers.containsKey(CODE) || status.getCode() == Status.Code.INVALID_ARGUMENT ? reply : null;
  }

  /** Returns the reason of a status's ErrorInfo, or an empty text. */
  private static String reasonIn(Metadata trailers) {
    byte[] details = trailers.get(DETAILS);
    if (details == null) return "";
    try {
      for (Any detail : com.google.rpc.Status.parseFrom(details).getDetailsList()) {
        if (detail.is(ErrorInfo.class)) return detail.unpack(ErrorInfo.class).getReason();
      }
      return "";
    } catch (InvalidProtocolBufferException malformed) {
      return "";
    }
  }

  static String reason(Status status) {
    Throwable root = status.getCause();
    while (root != null && root.getCause() != null) root = root.getCause();
    if (root instanceof UnresolvedAddressException) return "unknown host";
    String text = Objects.requireNonNullElse(status.getDescription(), status.getCode().name()).split("\n", 2)[0];
    if (root != null) text += ": " + Objects.requireNonNullElse(root.getMessage(), root.toString());
    return text;
  }

  public static boolean hasCode(Throwable error, String... codes) {
    return error instanceof ReplyException reply && List.of(codes).contains(reply.code());
  }

  public static boolean hasReason(Throwable error, String reason) {
    return error instanceof ReplyException reply && reply.reason().equals(reason);
  }

  /** Whether an asynchronous call that cannot begin reports this by its future. It throws other errors. */
  public static boolean failsFuture(Throwable error) {
    return error instanceof ClosedException || error instanceof UnavailableException;
  }

  static boolean refusesLogin(Throwable error) {
    return hasCode(error, "NOAUTH", "WRONGPASS", "DENIED");
  }

  /** Whether a later attempt, or one at another node, may succeed. */
  public static boolean passes(Throwable error) {
    return error instanceof UnavailableException || error instanceof Moved
        || error instanceof ReplyException reply && !reply.retryDelay().isZero()
        || hasCode(error, "INDOUBT", "LOADING", "READONLY", "MASTERDOWN") && !hasReason(error, "REPLY_FORGOTTEN");
  }

  /** Whether the attempt may have written. */
  public static boolean leavesDoubt(Throwable error) {
    return error instanceof Link link && link.sent || hasCode(error, "INDOUBT") || hasReason(error, "INTERNAL");
  }

  /** Whether it is the result of the earlier attempts too. A user is refused before the shard looks for those. */
  public static boolean isOutcome(Throwable error) {
    return error instanceof ReplyException && !passes(error) && !refusesLogin(error) && !hasCode(error, "NOPERM")
        && !leavesDoubt(error);
  }
}
