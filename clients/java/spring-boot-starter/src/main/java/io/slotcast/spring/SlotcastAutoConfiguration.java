// The beans of the starter.

package io.slotcast.spring;

import io.slotcast.Slotcast;
import io.slotcast.Tls;
import io.slotcast.jobs.JobMiddleware;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;
import org.springframework.core.task.VirtualThreadTaskExecutor;
import org.springframework.util.Assert;
import org.springframework.util.StringUtils;

/**
 * The auto-configuration of the starter. It connects a {@link Slotcast} client unless the application has such a bean,
 * and runs all {@link SlotcastWorker} methods with that client.
 */
@AutoConfiguration(afterName = "org.springframework.boot.jackson.autoconfigure.JacksonAutoConfiguration")
@EnableConfigurationProperties(SlotcastProperties.class)
@Import({Boot3Health.class, Boot4Health.class, Boot4Json.class, Observing.class})
public class SlotcastAutoConfiguration {
  /** What ConditionalOnEnabledHealthIndicator tests, which is in another package in each version. */
  static final String HEALTH_ENABLED =
      "${management.health.slotcast.enabled:${management.health.defaults.enabled:true}}";
  private static final Pattern URL_WITH_PASSWORD = Pattern.compile("://.*:.*@");

  @Bean
  @ConditionalOnMissingBean
  Slotcast slotcast(
      SlotcastProperties properties,
      ConfigurableEnvironment environment,
      ObjectProvider<SslBundles> bundles,
      ObjectProvider<SlotcastCustomizer> customizers,
      ObjectProvider<JobMiddleware> middleware) {
    TlsVariables.check(environment);
    var builder = Slotcast.builder(String.join(",", properties.address())).deadline(properties.deadline());
    String password = passwordOf(properties);
    if (password != null) builder.login(properties.user(), password);
    if (properties.tls() != null && properties.tls().enabled()) builder.tls(tlsOf(properties.tls(), bundles));
    virtualThreadsOf(environment).ifPresent(builder::executor);
    customizers.orderedStream().forEach(customizer -> customizer.customize(builder));
    middleware.orderedStream().forEach(builder::middleware);
    boolean isLazy = Objects.requireNonNullElse(properties.connectLazily(), !properties.autoStartup());
    return isLazy ? builder.connectLazily() : builder.connect();
  }

  @Bean
  Workers slotcastWorkerLifecycle(
      ConfigurableApplicationContext context, Slotcast client, SlotcastProperties properties) {
    return new Workers(context, client, properties);
  }

  /** Spring Boot's own test for this, Threading, is in another package in each version. */
  static Optional<Executor> virtualThreadsOf(Environment environment) {
    boolean isEnabled = environment.getProperty("spring.threads.virtual.enabled", boolean.class, false);
    return isEnabled ? Optional.of(new VirtualThreadTaskExecutor("slotcast-handler-")) : Optional.empty();
  }

  /** A container may have the file although its application is given another password, so the file comes last. */
  private static @Nullable String passwordOf(SlotcastProperties properties) {
    String file = properties.passwordFile();
    if (StringUtils.hasLength(properties.password()) || !StringUtils.hasText(file)) return properties.password();
    if (URL_WITH_PASSWORD.matcher(String.join(",", properties.address())).find()) return null;
    try {
      String password = Files.readString(Path.of(file)).replace("\ufeff", "").strip();
      Assert.state(!password.isEmpty() || properties.user() == null, () -> "slotcast.password-file is empty: " + file);
      return password.isEmpty() ? null : password;
    } catch (IOException error) {
      throw new IllegalStateException("slotcast.password-file " + file + " cannot be read: " + error, error);
    }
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
