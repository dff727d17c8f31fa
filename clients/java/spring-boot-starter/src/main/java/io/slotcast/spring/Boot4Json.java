// The application's mapper under Spring Boot 4.

package io.slotcast.spring;

import org.springframework.beans.factory.BeanFactory;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import tools.jackson.databind.json.JsonMapper;

/** Spring Boot 3 has its EnvironmentPostProcessor in another package, and stays with Jackson 2. */
@Configuration(proxyBeanMethods = false)
@ConditionalOnClass(value = JsonMapper.class, name = "org.springframework.boot.EnvironmentPostProcessor")
@ConditionalOnSingleCandidate(JsonMapper.class)
class Boot4Json {
  /** It comes first, so that a mapper from the application's own customizer wins. */
  @Bean
  @Order(Ordered.HIGHEST_PRECEDENCE)
  SlotcastCustomizer slotcastJsonMapper(BeanFactory beans) {
    return builder -> builder.jsonMapper(() -> beans.getBean(JsonMapper.class));
  }
}
