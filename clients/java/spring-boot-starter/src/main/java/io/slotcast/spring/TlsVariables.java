// Finds typos in the TLS settings of the environment.

package io.slotcast.spring;

import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.util.Assert;

/**
 * Spring Boot reports no unknown environment variables and system properties, so a typo there would turn TLS off. Other
 * names that begin with SLOTCAST_ may be meant for a node or a tool.
 */
final class TlsVariables {
  private static final List<String> SOURCES = List.of(
      StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME,
      StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME);
  private static final Pattern OF_TLS = Pattern.compile("(?i)slotcast[._-]tls[._-]?(.*)");
  /** Kubernetes sets these for each service, such as one called slotcast-tls. */
  private static final Pattern OF_SERVICE =
      Pattern.compile("\\w+_(SERVICE_HOST|SERVICE_PORT_\\w+|PORT|PORT_\\d+_(TCP|UDP|SCTP)(_PROTO|_ADDR)?)");
  private static final List<String> KEYS = Arrays.stream(SlotcastProperties.TlsProperties.class.getRecordComponents())
      .map(RecordComponent::getName).toList();

  private TlsVariables() {}

  /** @throws IllegalStateException if a name looks like a TLS setting, and has no effect */
  static void check(ConfigurableEnvironment environment) {
    for (String kind : SOURCES) {
      if (!(environment.getPropertySources().get(kind) instanceof EnumerablePropertySource<?> source)) continue;
      List<String> unknown = Arrays.stream(source.getPropertyNames())
          .filter(name -> isUnknown(name, source)).sorted().toList();
      Assert.state(unknown.isEmpty(), () -> "unknown TLS settings in " + kind + ": " + String.join(", ", unknown)
          + ". After SLOTCAST_TLS_ in a variable, or slotcast.tls. in a property, comes one of " + KEYS);
    }
  }

  private static boolean isUnknown(String name, EnumerablePropertySource<?> source) {
    Matcher match = OF_TLS.matcher(name);
    if (!match.matches() || OF_SERVICE.matcher(name).matches()) return false;
    String key = match.group(1).toLowerCase(Locale.ROOT);
    if (!KEYS.contains(key)) return true;
    // The key is right, but Spring may not accept the separators in this source.
    var property = ConfigurationPropertyName.of("slotcast.tls." + key);
    return ConfigurationPropertySource.from(source).getConfigurationProperty(property) == null;
  }
}
