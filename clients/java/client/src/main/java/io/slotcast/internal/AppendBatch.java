// The entries of one XADD or XADDMANY, and the IDs in its reply.

package io.slotcast.internal;

import com.google.protobuf.ByteString;
import io.slotcast.InDoubtException;
import io.slotcast.SlotcastException;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import slotcast.v1.CommandServiceOuterClass.Call;
import slotcast.v1.ProducerOuterClass.Producer;
import slotcast.v1.ReplyOuterClass.Reply;

/** The lock of its lane guards it. */
final class AppendBatch {
  private static final ByteString XADDMANY = ByteString.copyFromUtf8("XADDMANY");
  private static final ByteString AFTER = ByteString.copyFromUtf8("AFTER");
  private static final ByteString PACKED = ByteString.copyFromUtf8("PACKED");

  /** Takes the ID of an entry, or else its error. */
  interface Settler {
    void settle(Append append, @Nullable String id, @Nullable RuntimeException error);
  }

  final List<Append> entries = new ArrayList<>();
  /** Completing it frees the mark. */
  final CompletableFuture<@Nullable Void> end = new CompletableFuture<>();
  /** The thread that frees an earlier mark may set it. */
  volatile @Nullable Producer mark;
  /** What it has taken of the lane's window and of the client's room. */
  int count;
  int bytes;
  int room;
  /** It is an XADD in all its attempts. */
  boolean isPlain;
  /** It was made for a cluster without batches, so it may overtake the one before it. */
  boolean isLoose;
  @Nullable CompletableFuture<Reply> attempt;
  /** When the first attempt with an unknown outcome was sent. */
  @Nullable SendTime doubtSince;

  void add(Append append) {
    entries.add(append);
    count++;
    bytes += append.bytes;
    room += append.room;
  }

  boolean isInDoubt() {
    return attempt != null || doubtSince != null;
  }

  boolean isWanted() {
    return entries.stream().anyMatch(Outcome::isWanted);
  }

  /** Removes the entries whose callers have left, and tells whether there were any. */
  boolean dropUnwanted(Settler settler) {
    return entries.removeIf(append -> {
      if (append.isWanted()) return false;
      settler.settle(append, null, null);
      append.argv = List.of();
      return true;
    });
  }

  /** @param previous the nearest earlier batch that has no result yet */
  Call.Builder call(@Nullable AppendBatch previous) {
    Call.Builder call = Call.newBuilder().setProducer(mark);
    List<ByteString> first = entries.get(0).argv;
    if (isPlain) return call.addAllArgv(first);
    call.addArgv(XADDMANY).addArgv(first.get(1)).addArgv(word(entries.size()));
    if (previous != null) call.addArgv(AFTER).addArgv(word(previous.mark.getSequence()));
    call.addArgv(first.get(2));
    if (entries.size() > 1) return call.addArgv(PACKED).addArgv(PackedEntries.of(entries));
    // A lone entry may be too large for one word.
    List<ByteString> fields = first.subList(Append.HEAD_WORDS, first.size());
    return call.addArgv(word(fields.size() / 2)).addAllArgv(fields);
  }

  /** Gives each entry its result. The reply of XADDMANY has runs: a length, and the reply to the run's first entry. */
  void read(Reply reply, Settler settler) {
    Iterator<Append> left = entries.iterator();
    try {
      if (isPlain) readRun(1, reply, left, settler);
      Iterator<Reply> runs = reply.getArray().getItemsList().iterator();
      while (left.hasNext()) readRun(runs.next().getInteger(), runs.next(), left, settler);
    } catch (RuntimeException malformed) {
      var error = new InDoubtException(new SlotcastException("the reply to a batch is malformed", malformed));
      left.forEachRemaining(append -> settler.settle(append, null, error));
    }
  }

  private static void readRun(long length, Reply first, Iterator<Append> left, Settler settler) {
    if (first.hasError()) {
      for (long i = 0; i < length; i++) settler.settle(left.next(), null, Errors.of(first.getError()));
      return;
    }
    String id = first.getBulk().toStringUtf8();
    String time = id.substring(0, id.lastIndexOf('-') + 1);
    long sequence = Long.parseUnsignedLong(id.substring(time.length()));
    settler.settle(left.next(), id, null);
    for (long i = 1; i < length; i++) settler.settle(left.next(), time + (sequence + i), null);
  }

  private static ByteString word(long number) {
    return ByteString.copyFromUtf8(Long.toString(number));
  }
}
