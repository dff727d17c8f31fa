// The transactions of steps. Spring's transactions are optional, so only Rollback may load this class.

package io.slotcast.spring;

import io.slotcast.internal.Handover;
import io.slotcast.jobs.Job;
import org.jspecify.annotations.Nullable;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.DefaultTransactionDefinition;

/**
 * Commits each step of a transactional worker method before its result is stored. In the method's own transaction, a
 * later wait or failure would roll back the writes of a step that never runs again.
 */
final class StepTransactions implements Handover.Around {
  private final Job<?> job;
  private final PlatformTransactionManager manager = Current.manager();
  private final DefaultTransactionDefinition definition;

  /** The method's transaction must be the current one. */
  StepTransactions(Job<?> job, TransactionDefinition ofMethod) {
    this.job = job;
    definition = new DefaultTransactionDefinition(ofMethod);
    definition.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
  }

  @Override
  public <E extends Throwable> @Nullable Object run(Handover.Work<E> step) throws E {
    TransactionStatus transaction = manager.getTransaction(definition);
    Object result;
    try {
      result = step.run();
    } catch (Throwable error) {
      try {
        manager.rollback(transaction);
      } catch (RuntimeException second) {
        error.addSuppressed(second);
      }
      throw error;
    }
    // The result of a cancelled job is not stored, so its step runs again.
    if (job.isCancelled()) manager.rollback(transaction);
    else manager.commit(transaction);
    return result;
  }

  /** Spring tells only its subclasses which of several managers it has chosen. */
  private abstract static class Current extends TransactionAspectSupport {
    static PlatformTransactionManager manager() {
      return currentTransactionInfo().getTransactionManager();
    }
  }
}
