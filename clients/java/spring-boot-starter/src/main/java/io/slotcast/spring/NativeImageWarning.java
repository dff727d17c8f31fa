// What the starter does in Spring's ahead-of-time processing.

package io.slotcast.spring;

import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.aot.BeanFactoryInitializationAotContribution;
import org.springframework.beans.factory.aot.BeanFactoryInitializationAotProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;

/** It does not fail the build, since the generated code also serves applications on the JVM. */
final class NativeImageWarning implements BeanFactoryInitializationAotProcessor {
  @Override
  public @Nullable BeanFactoryInitializationAotContribution processAheadOfTime(ConfigurableListableBeanFactory beans) {
    LoggerFactory.getLogger(NativeImageWarning.class).warn("Slotcast does not support GraalVM native images: it has no "
        + "reflection hints for workers, the data of jobs or its own messages. Run this application on a JVM.");
    return null;
  }
}
