// Talks to `slotcast dev --temporary --json`, which answers each line of JSON with one.

package io.slotcast.testing;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.slotcast.SlotcastException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

final class DevProcess {
  private static final ObjectMapper JSON = new ObjectMapper();
  /** The program has the timeouts. It gets this much longer, so only one that hangs is given up here. */
  private static final long GRACE_MS = 30_000;
  private static final int OUTPUT_CHARS_MAX = 8000;

  private final Path program;
  private final Process process;
  private final long timeoutMs;
  /** A request whose caller has left keeps its place, so that its answer goes to no other one. */
  private final Queue<CompletableFuture<String>> unanswered = new ArrayDeque<>();
  /** The last lines that were meant for humans. */
  private final StringBuffer output = new StringBuffer();
  private boolean hasEnded;

  DevProcess(Path program, long timeoutMs) {
    this.program = program;
    this.timeoutMs = Math.clamp(timeoutMs, 0, Integer.MAX_VALUE);
    try {
      process =
          new ProcessBuilder(program.toString(), "dev", "--temporary", "--json").redirectErrorStream(true).start();
    } catch (IOException error) {
      throw new SlotcastException(program + " does not start: " + error.getMessage(), error);
    }
    var reader = new Thread(this::read, "slotcast-test-cluster");
    reader.setDaemon(true);
    reader.start();
  }

  JsonNode ask(Map<String, Object> request) {
    var line = new CompletableFuture<String>();
    int place;
    synchronized (this) {
      if (hasEnded) throw ended();
      unanswered.add(line);
      place = unanswered.size();
      write(request);
    }
    JsonNode answer;
    try {
      answer = JSON.readTree(line.get(place * timeoutMs + GRACE_MS, TimeUnit.MILLISECONDS));
    } catch (ExecutionException end) {
      throw ended();
    } catch (TimeoutException | IOException error) {
      throw new SlotcastException(program + " gives no proper answer:\n" + output, error);
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
      throw new SlotcastException("the thread was interrupted", interrupt);
    }
    if (answer.path("ok").asBoolean()) return answer;
    String text = answer.path("error").asText();
    throw answer.path("code").asText().equals("usage")
        ? new IllegalArgumentException(text)
        : new SlotcastException(text);
  }

  /** Returns when the nodes have ended and their data is deleted, even if the thread is interrupted. */
  void stop() {
    synchronized (this) {
      write(Map.of("command", "stop"));
      try {
        process.getOutputStream().close();
      } catch (IOException closedAlready) {
        // The program has ended by itself.
      }
    }
    if (process.onExit().completeOnTimeout(null, GRACE_MS, TimeUnit.MILLISECONDS).join() != null) return;
    process.descendants().forEach(ProcessHandle::destroyForcibly);
    process.destroyForcibly();
  }

  private void write(Map<String, Object> request) {
    try {
      OutputStream input = process.getOutputStream();
      input.write(JSON.writeValueAsBytes(request));
      input.write('\n');
      input.flush();
    } catch (IOException brokenPipe) {
      // The program has ended, which the reader reports with its last words.
    }
  }

  private void read() {
    try (var lines = process.inputReader(StandardCharsets.UTF_8)) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) take(line);
    } catch (IOException error) {
      take(error.toString());
    }
    synchronized (this) {
      hasEnded = true;
      unanswered.forEach(each -> each.completeExceptionally(ended()));
    }
  }

  private synchronized void take(String line) {
    if (line.startsWith("{") && !unanswered.isEmpty()) unanswered.remove().complete(line);
    else output.append(line).append('\n').delete(0, Math.max(0, output.length() - OUTPUT_CHARS_MAX));
  }

  private SlotcastException ended() {
    return new SlotcastException(program + " has ended without an answer (it must be newer than 0.4):\n" + output);
  }
}
