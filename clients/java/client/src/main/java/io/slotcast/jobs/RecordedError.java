// The error of a step as JSON, from which a later run makes it again.

package io.slotcast.jobs;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import io.slotcast.internal.Thrown;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the node stores for a step whose error the handler has gone past.
 *
 * @param from the steps inside this one whose errors it has passed on
 * @param isCancelled the handler has interrupted the step
 */
record RecordedError(Throwable error, List<String> from, boolean isCancelled) {
  private static final ObjectMapper JSON = new ObjectMapper();
  /** With it, the errors of a job's 1,000 cells fit into one frame. */
  private static final int STREAM_BYTES_MAX = 16 << 10;
  private static final int FROM_MAX = 16;

  /** @param loader that of the step's function, which knows the classes that the handler catches */
  ByteString write(@Nullable ClassLoader loader) {
    var record = JSON.createObjectNode().put("type", error.getClass().getName()).put("message", Thrown.reasonOf(error));
    if (isCancelled) record.put("cancelled", true);
    from.stream().limit(FROM_MAX).forEach(record.withArrayProperty("from")::add);
    byte[] stream = ErrorStream.write(error, loader, STREAM_BYTES_MAX);
    if (stream != null) record.put("java", stream);
    return ByteString.copyFromUtf8(record.toString());
  }

  /** @throws UnrecoverableException rather than return an error that could take another branch */
  static RecordedError read(String step, ByteString json, @Nullable ClassLoader loader) {
    String what = "";
    try {
      JsonNode record = JSON.readTree(json.toByteArray());
      what = " (" + record.path("type").asText() + ": " + record.path("message").asText() + ")";
      if (!record.has("java")) {
        throw new IOException("it could not be stored whole, or a worker in another language has recorded it");
      }
      Throwable error = ErrorStream.read(record.get("java").binaryValue(), loader);
      error.setStackTrace(Thread.currentThread().getStackTrace());
      List<String> from = record.path("from").valueStream().map(JsonNode::asText).toList();
      return new RecordedError(error, from, record.path("cancelled").asBoolean());
    } catch (Exception | LinkageError fault) {
      Throwable reason = fault.getCause() instanceof ClassNotFoundException missing ? missing : fault;
      throw new UnrecoverableException(
          "the recorded error of the step " + step + " cannot be made again: " + reason + what, fault);
    }
  }
}
