// Turns replies into Java values.

package io.slotcast;

import io.slotcast.internal.Errors;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import slotcast.v1.ReplyOuterClass.Reply;

final class Replies {
  private Replies() {}

  static String text(Reply reply) {
    return String.valueOf(decode(reply, false));
  }

  static List<Reply> items(Reply reply) {
    return (reply.hasSet() ? reply.getSet() : reply.getArray()).getItemsList();
  }

  static @Nullable Object decode(Reply reply, boolean binary) {
    return switch (reply.getKindCase()) {
      case SIMPLE -> reply.getSimple();
      case VERBATIM -> reply.getVerbatim();
      case INTEGER -> reply.getInteger();
      case BULK -> binary ? reply.getBulk().toByteArray() : reply.getBulk().toStringUtf8();
      case ARRAY, SET -> items(reply).stream().map(item -> decode(item, binary)).toList();
      case MAP -> {
        Map<String, @Nullable Object> pairs = new LinkedHashMap<>();
        reply.getMap().getPairsList().forEach(pair -> pairs.put(text(pair.getKey()), decode(pair.getValue(), binary)));
        yield pairs;
      }
      case ERROR -> Errors.of(reply.getError());
      case NULL_VALUE, KIND_NOT_SET -> null;
    };
  }
}
