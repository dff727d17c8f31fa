// Switches observations on.

package io.slotcast.spring;

import io.micrometer.observation.ObservationRegistry;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.util.function.SingletonSupplier;

@Configuration(proxyBeanMethods = false)
@ConditionalOnClass(ObservationRegistry.class)
class Observing {
  /** It comes first, so that the application's own middleware runs within the observation. */
  @Bean
  @Order(Ordered.HIGHEST_PRECEDENCE)
  SlotcastCustomizer slotcastObservations(ListableBeanFactory beans) {
    return builder -> {
      if (beans.getBeanNamesForType(ObservationRegistry.class, true, false).length == 0) return;
      // The registry is fetched at the first job, because one of its handlers may depend on the client.
      builder.middleware(new JobObservations(SingletonSupplier.of(
          () -> beans.getBeanProvider(ObservationRegistry.class).getIfUnique(() -> ObservationRegistry.NOOP))));
    };
  }
}
