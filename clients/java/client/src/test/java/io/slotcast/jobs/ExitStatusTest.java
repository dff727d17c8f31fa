// How a program ends whose worker a node refuses.

package io.slotcast.jobs;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.slotcast.FakeNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import slotcast.v1.JobServiceGrpc;
import slotcast.v1.Work.JobServiceWorkRequest;
import slotcast.v1.Work.JobServiceWorkResponse;

class ExitStatusTest {
  private static final String REFUSAL = "ERR the lease is too short";

  @TempDir
  private Path folder;

  @Test
  void isOneIfNobodyHandlesTheErrorAndComesAfterTheOtherThreads() throws Exception {
    String output = run("ignores", 1);
    assertTrue(output.contains(REFUSAL) && output.contains("the other thread has finished"), output);
  }

  @Test
  void isZeroIfTheProgramHandlesTheError() throws Exception {
    run("handles", 0);
  }

  private String run(String mode, int status) throws Exception {
    Path log = folder.resolve("log");
    try (var node = new FakeNode(new Refusing())) {
      Process program = new ProcessBuilder(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
          "-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path"), Program.class.getName(),
          node.address(), mode).redirectErrorStream(true).redirectOutput(log.toFile()).start();
      try {
        assertTrue(program.waitFor(1, TimeUnit.MINUTES), "the program has not ended");
        assertEquals(status, program.exitValue(), Files.readString(log));
        return Files.readString(log);
      } finally {
        program.destroyForcibly();
      }
    }
  }

  static final class Program {
    private Program() {}

    public static void main(String[] args) {
      var client = FakeNode.clientOf(args[0]).connectLazily();
      Runtime.getRuntime().addShutdownHook(new Thread(client::close));
      var queue = client.queue("mail", String.class);
      Worker first = queue.work(job -> {});
      Worker second = queue.work(job -> {});
      if (args[1].equals("handles")) {
        first.ready().exceptionally(error -> null).join();
        second.closed().exceptionally(error -> null).join();
      } else {
        new Thread(Program::outlastWorkers).start();
      }
    }

    private static void outlastWorkers() {
      try {
        while (Thread.getAllStackTraces().keySet().stream().anyMatch(t -> t.getName().startsWith("slotcast-worker"))) {
          Thread.sleep(20);
        }
        // An exit that does not wait for this thread gets the time to happen.
        Thread.sleep(500);
        System.out.println("the other thread has finished");
      } catch (InterruptedException interrupt) {
        throw new IllegalStateException(interrupt);
      }
    }
  }

  private static final class Refusing implements JobServiceGrpc.AsyncService {
    @Override
    public StreamObserver<JobServiceWorkRequest> work(StreamObserver<JobServiceWorkResponse> caller) {
      caller.onError(Status.INVALID_ARGUMENT.withDescription(REFUSAL).asException());
      return FakeNode.onFrames(frame -> {});
    }
  }
}
