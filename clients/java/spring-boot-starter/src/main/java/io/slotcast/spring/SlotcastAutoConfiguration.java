// The beans of the starter.

package io.slotcast.spring;

import io.slotcast.Slotcast;
import io.slotcast.Tls;
import java.io.File;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;

/** Connects a client, unless the application has its own bean, and runs the {@link SlotcastWorker} methods with it. */
@AutoConfiguration
@EnableConfigurationProperties(SlotcastProperties.class)
@Import({Boot3Health.class, Boot4Health.class})
public class SlotcastAutoConfiguration {
  /** What ConditionalOnEnabledHealthIndicator tests, which is in another package in each version. */
  static final String HEALTH_ENABLED =
      "${management.health.slotcast.enabled:${management.health.defaults.enabled:true}}";

  @Bean
  @ConditionalOnMissingBean
  Slotcast slotcast(
      SlotcastProperties properties,
      ObjectProvider<SslBundles> bundles,
      ObjectProvider<SlotcastCustomizer> customizers) {
    var builder = Slotcast.builder(String.join(",", properties.address())).deadline(properties.deadline());
    if (properties.password() != null) builder.login(properties.user(), properties.password());
    if (properties.tls() != null && properties.tls().enabled()) builder.tls(tlsOf(properties.tls(), bundles));
    customizers.orderedStream().forEach(customizer -> customizer.customize(builder));
    return builder.connect();
  }

  @Bean
  Workers slotcastWorkerLifecycle(
      ConfigurableApplicationContext context, Slotcast client, SlotcastProperties properties) {
    return new Workers(context, client, properties);
  }

  private static Tls tlsOf(SlotcastProperties.TlsProperties tls, ObjectProvider<SslBundles> bundles) {
    if (tls.bundle() == null) return Tls.fromPem(pathOf(tls.ca()), pathOf(tls.certificate()), pathOf(tls.key()));
    var managers = bundles.getObject().getBundle(tls.bundle()).getManagers();
    return Tls.of(managers.getKeyManagers(), managers.getTrustManagers());
  }

  private static @Nullable Path pathOf(@Nullable File file) {
    return file == null ? null : file.toPath();
  }
}
