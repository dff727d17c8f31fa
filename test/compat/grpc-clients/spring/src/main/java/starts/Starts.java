// Starts many small applications in one JVM. Each argument is a class below, followed by properties.
// A property that begins with `env ` is an environment variable, and one with `-D` is a system property.
// It prints the argument's index, and the health or the causes of the failure.

package starts;

import io.slotcast.Slotcast;
import io.slotcast.spring.SlotcastAutoConfiguration;
import io.slotcast.spring.SlotcastWorker;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.Flow;
import java.util.stream.Collectors;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ApplicationContext;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.scheduling.annotation.Async;
import org.springframework.transaction.annotation.Transactional;

public class Starts {
  static class Good {
    @SlotcastWorker(value = "starts", concurrency = "${threads:1}")
    void handle(String data) {}
  }

  static class Revoked extends Good {}

  static class Two {
    @SlotcastWorker("starts")
    void handle(String data, int more) {}
  }

  static class Detached {
    @Async
    @SlotcastWorker("starts")
    void handle(String data) {}
  }

  static class Reactive {
    @SlotcastWorker("starts")
    Flow.Publisher<String> handle(String data) {
      return subscriber -> {};
    }
  }

  static class Unproxied {
    @Transactional
    @SlotcastWorker("starts")
    void handle(String data) {}
  }

  public static void main(String[] args) throws Exception {
    for (int i = 0; i < args.length; i++) System.out.println("start " + i + ": " + outcomeOf(args[i].split("\n")));
  }

  private static String outcomeOf(String[] words) throws Exception {
    Class<?> bean = Class.forName("starts.Starts$" + words[0]);
    var application = new SpringApplicationBuilder(bean, SlotcastAutoConfiguration.class, SslAutoConfiguration.class)
        .environment(environmentOf(words))
        .properties("logging.level.root=off", "logging.level.io.slotcast.spring=warn", "spring.main.banner-mode=off")
        .properties(Arrays.copyOfRange(words, 1, words.length));
    try (var context = application.run()) {
      if (bean == Revoked.class) {
        context.getBean(Slotcast.class).call("ACL", "SETUSER", "bob", "resetkeys");
        while (healthOf(context).startsWith("UP")) Thread.sleep(100);
      }
      while (healthOf(context).contains("is waiting for the cluster")) Thread.sleep(100);
      return healthOf(context);
    } catch (RuntimeException error) {
      var causes = new StringBuilder("failed");
      for (Throwable cause = error; cause != null; cause = cause.getCause()) causes.append(": " + cause.getMessage());
      return causes.toString().replace('\n', ' ');
    }
  }

  private static StandardEnvironment environmentOf(String[] words) {
    return new StandardEnvironment() {
      @Override
      public Map<String, Object> getSystemEnvironment() {
        return pairsAfter("env ", words);
      }

      @Override
      public Map<String, Object> getSystemProperties() {
        return pairsAfter("-D", words);
      }
    };
  }

  private static Map<String, Object> pairsAfter(String prefix, String[] words) {
    return Arrays.stream(words).filter(word -> word.startsWith(prefix))
        .map(word -> word.substring(prefix.length()).split("=", 2))
        .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
  }

  /** By reflection, since the types depend on the version of Spring Boot. */
  private static String healthOf(ApplicationContext context) {
    var expression = new SpelExpressionParser().parseExpression("health()");
    return expression.getValue(context.getBean("slotcastHealthIndicator")).toString();
  }
}
