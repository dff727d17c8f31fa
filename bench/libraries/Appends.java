// Appends by the library for Java.

import io.slotcast.Slotcast;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** appends.ts explains the arguments and the lines. */
public final class Appends {
  private Appends() {}

  public static void main(String[] args) throws Exception {
    int inFlight = Integer.parseInt(args[1]);
    var fields = Map.of("item", "x".repeat(Integer.parseInt(args[2])).getBytes(StandardCharsets.UTF_8));
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    try (var client = Slotcast.connect(args[0])) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        String[] words = line.split(" ");
        long nanos = (long) (Double.parseDouble(words[1]) * 1e9);
        var open = new ArrayDeque<CompletableFuture<String>>();
        long since = System.nanoTime();
        long count = 0;
        for (; System.nanoTime() - since < nanos; count++) {
          if (open.size() == inFlight) open.remove().join();
          open.add(client.appendAsync(words[0], fields));
        }
        open.forEach(CompletableFuture::join);
        System.out.println("{\"commands\":" + count + ",\"seconds\":" + (System.nanoTime() - since) / 1e9 + "}");
      }
    }
  }
}
