// One call of append.

package io.slotcast.internal;

import com.google.protobuf.ByteString;
import java.util.List;

final class Append extends Outcome<String> {
  /** The words of XADD before the fields: its name, the key and the ID. */
  static final int HEAD_WORDS = 3;
  /** About what a word takes in memory beside its bytes. */
  private static final int WORD_MEMORY = 64;

  final int bytes;
  /** Whether the user has the future, and may have given it callbacks. */
  final boolean isAsync;
  /** What it holds of the client's room. */
  final int room;
  /** The words of its XADD. They are dropped when it leaves its lane, since the user may keep the future. */
  List<ByteString> argv;
  /** The start of its deadline for its lane's timer, which is never before that of an earlier append. */
  long countsFrom;

  Append(Callbacks callbacks, Writes.Period period, long since, List<ByteString> argv, boolean isAsync) {
    super(callbacks, period, since);
    this.argv = argv;
    this.isAsync = isAsync;
    int size = 0;
    for (int i = HEAD_WORDS; i < argv.size(); i++) size += argv.get(i).size() + Command.WORD_FRAME_BYTES;
    bytes = size;
    // Blocking calls are bounded by their threads.
    room = isAsync ? Math.min(size + argv.get(1).size() + argv.size() * WORD_MEMORY, Appends.ROOM_BYTES) : 0;
  }
}
