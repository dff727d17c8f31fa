// The transaction of a job. Spring's transactions are optional, so only this class may load them.

package io.slotcast.spring;

import io.slotcast.internal.Handover;
import io.slotcast.jobs.Job;
import java.lang.reflect.Method;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;
import org.springframework.transaction.interceptor.RuleBasedTransactionAttribute;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.interceptor.TransactionAttribute;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Rolls back the transaction of a job that fails, parks or is cancelled, because that job runs again. Spring would
 * commit after a checked exception, such as that of an interrupt, and after an early return.
 */
final class Rollback implements MethodInterceptor {
  private final TransactionAttribute rules;
  private final Supplier<@Nullable Job<?>> currentJob;

  private Rollback(TransactionAttribute rules, Supplier<@Nullable Job<?>> currentJob) {
    this.rules = rules;
    this.currentJob = currentJob;
  }

  /** Returns the interceptor that must follow this advice, or null if that gives the method no transaction. */
  static @Nullable MethodInterceptor within(
      Object advice, Method method, Class<?> target, Supplier<@Nullable Job<?>> currentJob) {
    var source = advice instanceof TransactionAspectSupport aspect ? aspect.getTransactionAttributeSource() : null;
    TransactionAttribute rules = source == null ? null : source.getTransactionAttribute(method, target);
    return rules == null ? null : new Rollback(rules, currentJob);
  }

  @Override
  public @Nullable Object invoke(MethodInvocation call) throws Throwable {
    Job<?> job = currentJob.get();
    if (job == null) return call.proceed();
    var transaction = TransactionAspectSupport.currentTransactionStatus();
    var attempt = (Handover.Attempt) job;
    if (TransactionSynchronizationManager.isActualTransactionActive()) {
      attempt.aroundSteps(new StepTransactions(job, rules));
    }
    Throwable failure = null;
    try {
      Object result = call.proceed();
      if (result instanceof Future<?> future && future.isDone()) failure = failureOf(future);
      return result;
    } catch (Throwable thrown) {
      failure = thrown;
      throw thrown;
    } finally {
      boolean runsAgain = attempt.isStopped() || job.isCancelled();
      if (runsAgain || failure != null && !hasRuleFor(failure)) transaction.setRollbackOnly();
    }
  }

  /** A rule of the application, such as {@code noRollbackFor}, replaces only the default. Spring applies it. */
  private boolean hasRuleFor(Throwable failure) {
    return rules instanceof RuleBasedTransactionAttribute ruled
        && ruled.getRollbackRules().stream().anyMatch(rule -> rule.getDepth(failure) >= 0);
  }

  private static @Nullable Throwable failureOf(Future<?> done) {
    try {
      done.get();
      return null;
    } catch (ExecutionException wrapper) {
      return wrapper.getCause();
    } catch (CancellationException cancelled) {
      return cancelled;
    } catch (InterruptedException interrupt) {
      Thread.currentThread().interrupt();
      return interrupt;
    }
  }
}
