// The starter in applications that have no broker.

package io.slotcast.spring;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.slotcast.UnavailableException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.beans.factory.BeanCreationException;
import org.springframework.beans.factory.aot.AotServices;
import org.springframework.beans.factory.aot.BeanFactoryInitializationAotProcessor;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;
import org.springframework.boot.web.context.WebServerGracefulShutdownLifecycle;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;

@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class StarterTest {
  private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
  private final AtomicInteger connections = new AtomicInteger();
  private ServerSocket noBroker;

  static class Mailer {
    @SlotcastWorker("mail")
    void send(String to) {}
  }

  /** The server hangs up on everybody, and keeps other programs from taking the port. */
  @BeforeEach
  void listen() throws IOException {
    noBroker = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
    new Thread(() -> {
      while (true) {
        try (Socket socket = noBroker.accept()) {
          connections.incrementAndGet();
        } catch (IOException closed) {
          return;
        }
      }
    }).start();
    set("slotcast.address", "127.0.0.1:" + noBroker.getLocalPort());
    context.register(Mailer.class, SlotcastAutoConfiguration.class);
  }

  @AfterEach
  void close() throws IOException {
    context.close();
    noBroker.close();
  }

  @Test
  void failsTheStartByDefault() {
    assertNeedsBroker();
  }

  @Test
  void checksTheAddressWithoutWorkersIfAskedTo() {
    set("slotcast.auto-startup", "false");
    set("slotcast.connect-lazily", "false");
    assertNeedsBroker();
  }

  @Test
  void leavesTheBrokerAloneWithoutAutoStartup() {
    set("slotcast.auto-startup", "false");
    set("slotcast.deadline", "100ms");
    context.refresh();
    assertFalse(workers().isRunning());
    assertEquals(0, connections.get());
    assertEquals(Status.DOWN, health().getStatus());
  }

  @Test
  void startsLazilyAndStopsBetweenTheWebServerAndTheExecutors() {
    set("slotcast.connect-lazily", "true");
    set("slotcast.deadline", "1h");
    List<String> seen = new ArrayList<>();
    // The web server stops 1024 below the phase in which it drains.
    watch("web server", WebServerGracefulShutdownLifecycle.SMART_LIFECYCLE_PHASE - 1024, seen);
    watch("executor", new ThreadPoolTaskExecutor().getPhase(), seen);
    context.refresh();
    var health = health();
    assertEquals(Status.DOWN, health.getStatus());
    assertTrue(health.toString().contains("Mailer.send is waiting for the cluster"), health.toString());
    context.close();
    assertEquals(List.of(
        "executor starts without workers", "web server starts with workers",
        "web server stops with workers", "executor stops without workers"), seen);
  }

  @Test
  void takesThePhaseFromItsProperty() {
    set("slotcast.auto-startup", "false");
    set("slotcast.phase", "-7");
    context.refresh();
    assertEquals(-7, workers().getPhase());
  }

  @Test
  void usesVirtualThreadsIfEnabled() throws Exception {
    assertTrue(SlotcastAutoConfiguration.virtualThreadsOf(context.getEnvironment()).isEmpty());
    set("spring.threads.virtual.enabled", "true");
    var executor = SlotcastAutoConfiguration.virtualThreadsOf(context.getEnvironment()).orElseThrow();
    assertTrue(CompletableFuture.supplyAsync(Thread::currentThread, executor).get().isVirtual());
  }

  @Test
  void takesPartInAheadOfTimeProcessing() {
    var processors = AotServices.factories().load(BeanFactoryInitializationAotProcessor.class);
    assertTrue(processors.stream().anyMatch(NativeImageWarning.class::isInstance));
  }

  private void assertNeedsBroker() {
    var error = assertThrows(BeanCreationException.class, context::refresh);
    assertInstanceOf(UnavailableException.class, error.getRootCause());
  }

  private void set(String name, String value) {
    context.getEnvironment().getPropertySources().addFirst(new MapPropertySource(name, Map.of(name, value)));
  }

  /** The class path has the types of both versions of Spring Boot, and the first indicator wins. */
  private Health health() {
    return context.getBean(HealthIndicator.class).health();
  }

  private Workers workers() {
    return context.getBean(Workers.class);
  }

  /** Adds a bean to a phase, which notes whether the workers run when it starts and stops. */
  private void watch(String name, int phase, List<String> seen) {
    context.registerBean(name, SmartLifecycle.class, () -> new SmartLifecycle() {
      private boolean isRunning;

      @Override
      public void start() {
        note(" starts", true);
      }

      @Override
      public void stop() {
        note(" stops", false);
      }

      @Override
      public boolean isRunning() {
        return isRunning;
      }

      @Override
      public int getPhase() {
        return phase;
      }

      private void note(String event, boolean runs) {
        isRunning = runs;
        seen.add(name + event + (workers().isRunning() ? " with workers" : " without workers"));
      }
    });
  }
}
