// Runs flows side by side, and reports each as test/compat/frameworks/framework.ts describes.
// The first argument names the framework, the others the flows.

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;

public final class Flows {
  static final String MODE = System.getenv("FLOW_MODE");
  static final List<String> ADDRESSES = List.of(System.getenv("FLOW_ADDRESSES").split(","));
  static final String MASTER = System.getenv("FLOW_MASTER");
  static final int DATABASE = Integer.parseInt(System.getenv("FLOW_DATABASE"));
  /** Far over what any step needs: machines that test are busy. */
  static final int WAIT_SECONDS = 120;

  interface Flow {
    /** Gets a name for its keys that nobody else uses. */
    void run(String name) throws Exception;
  }

  public static void main(String[] args) throws InterruptedException {
    Map<String, Flow> flows = args[0].equals("redisson") ? new RedissonFlows().all() : new SpringFlows().all();
    List<Thread> threads =
        Arrays.stream(args).skip(1).map(name -> new Thread(() -> report(name, flows.get(name)))).toList();
    threads.forEach(Thread::start);
    for (Thread thread : threads) thread.join();
    System.exit(0);
  }

  private static void report(String name, Flow flow) {
    try {
      flow.run(System.getenv("FLOW_PREFIX") + "-" + name);
      System.out.println("ok " + name);
    } catch (Exception | AssertionError error) {
      error.printStackTrace();
      System.out.println("failed " + name + ": " + error.toString().replace('\n', ' '));
    }
  }

  static void equal(Object actual, Object wanted) {
    if (!Objects.equals(actual, wanted)) throw new AssertionError(actual + ", not " + wanted);
  }

  /** Waits until `read` gives `wanted`. */
  static void reaches(Callable<Object> read, Object wanted) throws Exception {
    long end = System.currentTimeMillis() + WAIT_SECONDS * 1000L;
    while (System.currentTimeMillis() < end) {
      if (Objects.equals(read.call(), wanted)) return;
      Thread.sleep(50);
    }
    equal(read.call(), wanted);
  }
}
