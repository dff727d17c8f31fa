// The command of a batch of appends, and its reply.

package io.slotcast.internal;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import slotcast.v1.ProducerOuterClass.Producer;
import slotcast.v1.ReplyOuterClass.Reply;

class AppendBatchTest {
  /** Each entry is written as {@code name=value}. */
  private static AppendBatch batch(String... entries) {
    var batch = new AppendBatch();
    batch.mark = Producer.newBuilder().setSequence(7).build();
    for (String entry : entries) {
      var argv = Command.xadd("log", Map.of(entry.split("=")[0], entry.split("=")[1]));
      batch.add(new Append(null, null, 0, argv, false));
    }
    return batch;
  }

  private static String packed(String... entries) {
    return HexFormat.of().formatHex(PackedEntries.of(batch(entries).entries).toByteArray());
  }

  private static String words(List<ByteString> argv) {
    return argv.stream().map(ByteString::toStringUtf8).collect(Collectors.joining(" "));
  }

  private static List<String> outcomes(AppendBatch batch, Reply.Builder reply) {
    var all = new ArrayList<String>();
    batch.read(reply.build(), (append, id, error) -> all.add(id == null ? error.getClass().getSimpleName() : id));
    return all;
  }

  private static Reply.Builder addRun(Reply.Builder reply, int length) {
    reply.getArrayBuilder().addItemsBuilder().setInteger(length);
    return reply.getArrayBuilder().addItemsBuilder();
  }

  @Test
  void namesArePackedOnlyWhereTheyChange() {
    assertEquals("010161" + "000131" + "00023232" + "010162" + "000133", packed("a=1", "a=22", "b=3"));
  }

  @Test
  void aLongValueHasAVarintAsItsLength() {
    assertEquals("010161" + "00ac02" + "78".repeat(300), packed("a=" + "x".repeat(300)));
  }

  @Test
  void aBatchNamesTheOneBeforeIt() {
    assertEquals("XADDMANY log 1 AFTER 7 * 1 a 1", words(batch("a=1").call(batch("a=0")).getArgvList()));
    assertEquals("XADDMANY log 2 * PACKED", words(batch("a=1", "a=2").call(null).getArgvList().subList(0, 5)));
  }

  @Test
  void eachEntryOfARunGetsItsIdOrTheError() {
    var reply = Reply.newBuilder();
    addRun(reply, 2).setBulk(ByteString.copyFromUtf8("5-9"));
    addRun(reply, 1).getErrorBuilder().setText("ERR no");
    assertEquals(List.of("5-9", "5-10", "ReplyException"), outcomes(batch("a=1", "a=2", "a=3"), reply));
  }

  @Test
  void entriesThatAReplyLeavesOutAreInDoubt() {
    var reply = Reply.newBuilder();
    addRun(reply, 1).setBulk(ByteString.copyFromUtf8("5-0"));
    assertEquals(List.of("5-0", "InDoubtException"), outcomes(batch("a=1", "a=2"), reply));
  }
}
