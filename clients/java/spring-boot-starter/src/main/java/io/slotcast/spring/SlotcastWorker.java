// The annotation of handlers.

package io.slotcast.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a bean's method for each job of a queue. The method takes the job's data, or a {@code Job<T>}. What it returns
 * is the job's result, and a future is awaited.
 *
 * <p>Attributes may hold {@code ${placeholders}}. An empty one is omitted: see {@link io.slotcast.jobs.WorkOptions}.
 *
 * <p>If the method is {@code @Transactional}, a job that fails, parks or is cancelled rolls back, also after a checked
 * exception. Each of its steps commits in a transaction of its own.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface SlotcastWorker {
  /** The queue. */
  String value();

  /** How many jobs run at a time. */
  String concurrency() default "";

  /** Each group gets every job. */
  String group() default "";

  /** How long a dead worker's jobs wait for another, such as {@code 30s}. */
  String lease() default "";

  /** After so many attempts a job becomes a dead letter. */
  String maxDeliveries() default "";

  /** The time limit of each attempt in this group, such as {@code 5m}; {@code 0} means none. */
  String timeout() default "";

  /** Creates the queue with so many partitions. */
  String partitions() default "";
}
