// Finds the @SlotcastWorker methods, and starts and stops their workers with the application.

package io.slotcast.spring;

import io.slotcast.Slotcast;
import io.slotcast.jobs.Worker;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.SpringProxy;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.framework.autoproxy.AutoProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.SmartLifecycle;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;

final class Workers implements SmartInitializingSingleton, SmartLifecycle {
  private static final Logger LOG = LoggerFactory.getLogger(Workers.class);
  private static final MethodIntrospector.MetadataLookup<SlotcastWorker> ANNOTATION =
      method -> AnnotatedElementUtils.findMergedAnnotation(method, SlotcastWorker.class);

  private final ConfigurableApplicationContext context;
  private final Slotcast client;
  private final SlotcastProperties properties;
  private final List<WorkerMethod> methods = new ArrayList<>();
  private final Map<WorkerMethod, Started> running = new ConcurrentHashMap<>();

  Workers(ConfigurableApplicationContext context, Slotcast client, SlotcastProperties properties) {
    this.context = context;
    this.client = client;
    this.properties = properties;
  }

  /** Goes by the types of beans, so that it finds lazy ones too. */
  @Override
  public void afterSingletonsInstantiated() {
    for (String name : context.getBeanNamesForType(Object.class)) {
      Class<?> type = AutoProxyUtils.determineTargetClass(context.getBeanFactory(), name);
      if (type == null || ScopedProxyUtils.isScopedTarget(name)) {
        continue;
      }
      if (SpringProxy.class.isAssignableFrom(type)) {
        type = AopProxyUtils.ultimateTargetClass(context.getBean(name));
      }
      annotatedIn(type).forEach((method, annotation) ->
          methods.add(new WorkerMethod(context.getBean(name), method, annotation, context.getEnvironment())));
    }
  }

  private static Map<Method, SlotcastWorker> annotatedIn(Class<?> type) {
    try {
      return MethodIntrospector.selectMethods(type, ANNOTATION);
    } catch (IllegalStateException | LinkageError error) {
      // The beans of libraries may name classes of optional dependencies.
      LOG.debug("Cannot read the methods of {}", type, error);
      return Map.of();
    }
  }

  @Override
  public boolean isAutoStartup() {
    return properties.autoStartup();
  }

  @Override
  public int getPhase() {
    return properties.phase();
  }

  @Override
  public void start() {
    try {
      for (WorkerMethod method : methods) {
        Worker worker = method.start(client);
        running.put(method, new Started(worker, worker.ready()));
      }
      if (!Boolean.TRUE.equals(properties.connectLazily())) awaitReady();
    } catch (RuntimeException error) {
      stop();
      throw error;
    }
  }

  /**
   * Only a permanent error fails the start. A worker whose shard is down keeps trying. The workers share one deadline,
   * because the web server waits for them.
   */
  private void awaitReady() {
    long end = System.nanoTime() + TimeUnit.NANOSECONDS.convert(properties.deadline());
    running.forEach((method, started) -> {
      try {
        started.ready().copy().completeOnTimeout(null, end - System.nanoTime(), TimeUnit.NANOSECONDS).join();
      } catch (CompletionException error) {
        throw method.cannotStart(error.getCause());
      }
    });
  }

  /** Blocks, so that no bean is destroyed under a running job, whatever Spring's own timeout is. */
  @Override
  public void stop() {
    Duration timeout = properties.shutdownTimeout();
    // All at once, so that they share the timeout.
    Executor threads = task -> new Thread(task, "slotcast-shutdown").start();
    running.values().stream()
        .map(started -> CompletableFuture.runAsync(() -> started.worker().close(timeout), threads))
        .toList()
        .forEach(CompletableFuture::join);
    running.clear();
  }

  @Override
  public boolean isRunning() {
    return !running.isEmpty();
  }

  /** Throws if a worker has ended with an error or has yet to begin, or if the cluster does not answer. */
  void checkHealth() {
    running.forEach((method, started) -> {
      try {
        started.worker().closed().getNow(null);
      } catch (CompletionException error) {
        throw new IllegalStateException(method + " has ended: " + error.getCause().getMessage(), error.getCause());
      }
    });
    running.forEach((method, started) -> {
      if (!started.ready().isDone()) throw new IllegalStateException(method + " is waiting for the cluster");
    });
    client.ping();
  }

  /** The future is kept because each call of {@link Worker#ready} makes a new one, which completes a moment later. */
  private record Started(Worker worker, CompletableFuture<Void> ready) {}
}
