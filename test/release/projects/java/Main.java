import io.slotcast.Slotcast;
import java.time.Duration;

/** Adds a job, works on it, and prints its result. */
public class Main {
  public static void main(String[] args) {
    try (var client = Slotcast.connect(args[0])) {
      var queue = client.queue("java", Integer.class);
      queue.serve(job -> job.data() * 2);
      System.out.println("result " + queue.run(21, Integer.class, Duration.ofMinutes(2)));
    }
  }
}
