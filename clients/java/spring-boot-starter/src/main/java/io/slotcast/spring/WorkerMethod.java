// One @SlotcastWorker method: checks its signature and attributes, and calls it for jobs.

package io.slotcast.spring;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.type.TypeFactory;
import io.slotcast.Slotcast;
import io.slotcast.internal.Handover;
import io.slotcast.jobs.Job;
import io.slotcast.jobs.JobFunction;
import io.slotcast.jobs.JobQueue;
import io.slotcast.jobs.QueueOptions;
import io.slotcast.jobs.WorkOptions;
import io.slotcast.jobs.Worker;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.env.Environment;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.Assert;
import org.springframework.util.ReflectionUtils;

final class WorkerMethod {
  private final Object bean;
  private final Method declared;
  private final Method invocable;
  private final Environment environment;
  private final JavaType parameter;
  private final String queue;
  private final QueueOptions queueOptions;
  private final WorkOptions workOptions;
  private final JobAdvice advice;

  WorkerMethod(Object bean, Method declared, SlotcastWorker annotation, Environment environment) {
    this.bean = bean;
    this.declared = declared;
    this.environment = environment;
    try {
      Class<?> target = AopProxyUtils.ultimateTargetClass(bean);
      checkSignature(target);
      invocable = methodOfProxy(target);
      ReflectionUtils.makeAccessible(invocable);
      TypeFactory types = TypeFactory.defaultInstance();
      JavaType owner = types.constructType(target).findSuperType(declared.getDeclaringClass());
      parameter = types.resolveMemberType(declared.getGenericParameterTypes()[0], owner.getBindings());
      queue = environment.resolveRequiredPlaceholders(annotation.value());
      Assert.hasText(queue, "it must name a queue");
      var options = QueueOptions.builder();
      read("partitions", annotation.partitions(), text -> options.partitions(Integer.parseInt(text)));
      queueOptions = options.build();
      workOptions = workOptionsOf(annotation);
      advice = new JobAdvice(bean, declared, target);
    } catch (RuntimeException error) {
      throw cannotStart(error);
    }
  }

  Worker start(Slotcast client) {
    JavaType data = takesJob() ? parameter.containedTypeOrUnknown(0) : parameter;
    try {
      JobQueue<Object> jobs = client.queue(queue, data, queueOptions);
      return jobs.serve(advice.isAsync() ? new AsyncCall() : this::call, workOptions);
    } catch (RuntimeException error) {
      throw cannotStart(error);
    }
  }

  IllegalStateException cannotStart(Throwable cause) {
    return new IllegalStateException(this + " cannot start: " + cause.getMessage(), cause);
  }

  @Override
  public String toString() {
    return "@SlotcastWorker " + declared.getDeclaringClass().getName() + "." + declared.getName();
  }

  private boolean takesJob() {
    return parameter.hasRawClass(Job.class);
  }

  private boolean isVoid() {
    return declared.getReturnType() == void.class;
  }

  /** Calls go through the bean's proxy, so that @Transactional and other advice apply. */
  private Method methodOfProxy(Class<?> target) {
    if (AopUtils.isJdkDynamicProxy(bean)) {
      // Spring's own search misses the methods of generic interfaces.
      for (Class<?> type : bean.getClass().getInterfaces()) {
        for (Method method : type.getMethods()) {
          if (AopUtils.getMostSpecificMethod(method, target).equals(declared)) return method;
        }
      }
    }
    return AopUtils.selectInvocableMethod(declared, bean.getClass());
  }

  private void checkSignature(Class<?> target) {
    Assert.isTrue(!KotlinDetector.isSuspendingFunction(declared), "it must not suspend: use runBlocking");
    int count = declared.getParameterCount();
    Assert.isTrue(count == 1, "it must have one parameter, the job's data or a Job<T>, but has " + count);
    Assert.isTrue(
        !AopUtils.isCglibProxy(bean) || !Modifier.isFinal(declared.getModifiers()),
        "it must not be final, since its bean is proxied");
    // These return before their work is done, and the job would be acknowledged.
    boolean isAsync =
        AnnotatedElementUtils.hasAnnotation(declared, Async.class)
            || AnnotatedElementUtils.hasAnnotation(target, Async.class);
    Assert.isTrue(!isAsync || !isVoid(), "with @Async it must return a future");
    Class<?> result = declared.getReturnType();
    boolean isReactive =
        Flow.Publisher.class.isAssignableFrom(result)
            || ReactiveAdapterRegistry.getSharedInstance().getAdapter(result) != null;
    Assert.isTrue(
        !isReactive || CompletionStage.class.isAssignableFrom(result),
        "it must return a value or a future, not a " + result.getSimpleName());
  }

  private WorkOptions workOptionsOf(SlotcastWorker annotation) {
    var options = WorkOptions.builder();
    read("concurrency", annotation.concurrency(), text -> options.concurrency(Integer.parseInt(text)));
    read("group", annotation.group(), options::group);
    read("lease", annotation.lease(), text -> options.lease(DurationStyle.detectAndParse(text)));
    read("maxDeliveries", annotation.maxDeliveries(), text -> options.maxDeliveries(Integer.parseInt(text)));
    read("timeout", annotation.timeout(), text -> options.timeout(DurationStyle.detectAndParse(text)));
    return options.build();
  }

  private void read(String attribute, String value, Consumer<String> setter) {
    try {
      String text = environment.resolveRequiredPlaceholders(value).strip();
      if (!text.isEmpty()) {
        setter.accept(text);
      }
    } catch (RuntimeException error) {
      throw new IllegalArgumentException("its " + attribute + " is invalid: " + error.getMessage(), error);
    }
  }

  private @Nullable Object call(Job<Object> job) throws Exception {
    try {
      return advice.during(job, () -> invocable.invoke(bean, takesJob() ? job : job.data()));
    } catch (InvocationTargetException wrapper) {
      // The type of the method's own exception decides what becomes of the job.
      ReflectionUtils.rethrowException(wrapper.getCause());
      throw wrapper;
    }
  }

  /** The time that a job waits for the executor of {@code @Async} does not count against its limit. */
  private final class AsyncCall implements JobFunction<Object>, Handover {
    @Override
    public @Nullable Object apply(Job<Object> job) throws Exception {
      return call(job);
    }
  }
}
