// Lets the end of a job reach into the proxy of its bean.

package io.slotcast.spring;

import io.slotcast.internal.Handover;
import io.slotcast.jobs.Job;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.lang.reflect.UndeclaredThrowableException;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.aop.Advisor;
import org.springframework.aop.PointcutAdvisor;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.interceptor.AsyncExecutionInterceptor;
import org.springframework.aop.support.AopUtils;
import org.springframework.aop.support.StaticMethodMatcherPointcutAdvisor;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.util.ClassUtils;

/**
 * Adds interceptors to the proxy of one worker method, beside those of {@code @Async} and {@code @Transactional}.
 * They do nothing when the application calls the method itself.
 */
final class JobAdvice {
  private static final Logger LOG = LoggerFactory.getLogger(JobAdvice.class);
  private static final String JOB_ATTRIBUTE = Job.class.getName();
  private static final boolean HAS_TRANSACTIONS = ClassUtils.isPresent(
      "org.springframework.transaction.interceptor.TransactionInterceptor", JobAdvice.class.getClassLoader());

  private final Method method;
  private final Class<?> target;
  /** The job for which this thread calls the method. */
  private final ThreadLocal<Job<?>> current = new ThreadLocal<>();
  private volatile boolean isAsync;
  private boolean rollsBack;
  private boolean hasChangingTarget;

  JobAdvice(Object bean, Method method, Class<?> target) {
    this.method = method;
    this.target = target;
    addTo(bean);
    if (!rollsBack && !hasChangingTarget && (isTransactional(method) || isTransactional(target))) {
      LOG.warn("@SlotcastWorker {}.{} is @Transactional, but not through a proxy that Slotcast can add to. "
          + "A failing or cancelled job may COMMIT HALF OF ITS WORK. Set rollbackFor = Exception.class, and throw "
          + "if the job is cancelled", target.getName(), method.getName());
    }
  }

  /** Whether the method runs on an executor, which then tells the job that it begins. */
  boolean isAsync() {
    return isAsync;
  }

  /** Runs a call of the method for a job. */
  <E extends Throwable> @Nullable Object during(Job<?> job, Handover.Work<E> call) throws E {
    current.set(job);
    try {
      return call.run();
    } finally {
      current.remove();
    }
  }

  /** Advises a proxy and those behind it, once. */
  private synchronized void addTo(@Nullable Object bean) {
    if (!(bean instanceof Advised proxy)) return;
    Advisor[] advisors = proxy.getAdvisors();
    for (Advisor each : advisors) {
      if (each instanceof OwnAdvisor own && own.owner() == this) return;
    }
    if (proxy.getTargetSource().isStatic()) {
      addTo(AopProxyUtils.getSingletonTarget(proxy));
    } else if (!proxy.isFrozen()) {
      // The target of a scoped bean, which is known only during a call, may be a proxy too.
      hasChangingTarget = true;
      proxy.addAdvisor(new OwnAdvisor(call -> {
        addTo(call.getThis());
        return call.proceed();
      }));
    }
    // Going backwards keeps the positions valid.
    for (int i = advisors.length - 1; i >= 0 && !proxy.isFrozen(); i--) {
      if (advisors[i] instanceof PointcutAdvisor advisor && applies(advisor)) addAround(proxy, i, advisor.getAdvice());
    }
  }

  private void addAround(Advised proxy, int position, Object advice) {
    if (advice instanceof AsyncExecutionInterceptor) {
      proxy.addAdvisor(position + 1, new OwnAdvisor(this::afterHandover));
      proxy.addAdvisor(position, new OwnAdvisor(this::beforeHandover));
      isAsync = true;
    } else if (HAS_TRANSACTIONS) {
      MethodInterceptor rollback = Rollback.within(advice, method, target, current::get);
      if (rollback == null) return;
      proxy.addAdvisor(position + 1, new OwnAdvisor(rollback));
      rollsBack = true;
    }
  }

  private @Nullable Object beforeHandover(MethodInvocation call) throws Throwable {
    ((ProxyMethodInvocation) call).setUserAttribute(JOB_ATTRIBUTE, current.get());
    return call.proceed();
  }

  private @Nullable Object afterHandover(MethodInvocation call) throws Throwable {
    var job = (Job<?>) ((ProxyMethodInvocation) call).getUserAttribute(JOB_ATTRIBUTE);
    if (job == null) return call.proceed();
    return ((Handover.Attempt) job).handleHere(() -> {
      try {
        return during(job, call::proceed);
      } catch (Exception | Error error) {
        throw error;
      } catch (Throwable other) {
        throw new UndeclaredThrowableException(other);
      }
    });
  }

  private boolean applies(PointcutAdvisor advisor) {
    var pointcut = advisor.getPointcut();
    return pointcut.getClassFilter().matches(target) && pointcut.getMethodMatcher().matches(method, target);
  }

  /** Goes by the simple name, since Spring's and Jakarta's annotation may each be absent. */
  private static boolean isTransactional(AnnotatedElement element) {
    return MergedAnnotations.from(element, MergedAnnotations.SearchStrategy.TYPE_HIERARCHY).stream()
        .anyMatch(annotation -> annotation.getType().getSimpleName().equals("Transactional"));
  }

  /** Applies an interceptor to the worker's method. */
  private final class OwnAdvisor extends StaticMethodMatcherPointcutAdvisor {
    OwnAdvisor(MethodInterceptor interceptor) {
      super(interceptor);
    }

    JobAdvice owner() {
      return JobAdvice.this;
    }

    @Override
    public boolean matches(Method called, Class<?> type) {
      return AopUtils.getMostSpecificMethod(called, target).equals(method);
    }
  }
}
