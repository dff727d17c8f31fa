// The health indicator for Spring Boot 4. Versions 3 and 4 have its types in different packages.

package io.slotcast.spring;

import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

@Configuration(proxyBeanMethods = false)
@ConditionalOnClass(HealthIndicator.class)
@ConditionalOnExpression(SlotcastAutoConfiguration.HEALTH_ENABLED)
class Boot4Health {
  @Bean
  @ConditionalOnMissingBean(name = "slotcastHealthIndicator")
  HealthIndicator slotcastHealthIndicator(Workers workers) {
    return () -> {
      try {
        workers.checkHealth();
        return Health.up().build();
      } catch (RuntimeException error) {
        return Health.down(error).build();
      }
    };
  }
}
