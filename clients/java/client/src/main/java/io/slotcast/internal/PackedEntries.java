// The fields of a batch as the one word that follows PACKED in XADDMANY.

package io.slotcast.internal;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.UnsafeByteOperations;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;

final class PackedEntries {
  /** A number takes at most so many bytes as a varint. */
  private static final int VARINT_BYTES = 5;

  private PackedEntries() {}

  /** Writes the values of each entry, and its names wherever they differ from those of the entry before. */
  static ByteString of(List<Append> entries) {
    int size = 0;
    for (Append entry : entries) {
      List<ByteString> argv = entry.argv;
      size += VARINT_BYTES + 1;
      for (int i = Append.HEAD_WORDS; i < argv.size(); i++) size += VARINT_BYTES + argv.get(i).size();
    }
    byte[] packed = new byte[size];
    CodedOutputStream out = CodedOutputStream.newInstance(packed);
    List<ByteString> before = List.of();
    try {
      for (Append entry : entries) {
        List<ByteString> argv = entry.argv;
        if (!haveSameNames(argv, before)) write(out, (argv.size() - Append.HEAD_WORDS) / 2, argv, Append.HEAD_WORDS);
        write(out, 0, argv, Append.HEAD_WORDS + 1);
        before = argv;
      }
    } catch (IOException cannotBe) {
      throw new UncheckedIOException(cannotBe);
    }
    return UnsafeByteOperations.unsafeWrap(packed, 0, out.getTotalBytesWritten());
  }

  private static boolean haveSameNames(List<ByteString> a, List<ByteString> b) {
    boolean same = a.size() == b.size();
    for (int i = Append.HEAD_WORDS; same && i < a.size(); i += 2) same = a.get(i).equals(b.get(i));
    return same;
  }

  /** Writes a number, and every second word from {@code first} on. */
  private static void write(CodedOutputStream out, int number, List<ByteString> argv, int first) throws IOException {
    out.writeUInt32NoTag(number);
    for (int i = first; i < argv.size(); i += 2) out.writeBytesNoTag(argv.get(i));
  }
}
