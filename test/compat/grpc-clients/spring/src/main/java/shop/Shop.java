// An application with a worker for each kind of method and bean.

package shop;

import io.slotcast.jobs.Job;
import io.slotcast.jobs.UnrecoverableException;
import io.slotcast.spring.SlotcastWorker;
import jakarta.annotation.PreDestroy;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.DependsOn;
import org.springframework.context.annotation.Lazy;
import org.springframework.stereotype.Component;

@SpringBootApplication
@EnableCaching
@DependsOn("slotcast") // So it is destroyed before the client, which would wait for the jobs too.
public class Shop {
  public record Item(int price) {}

  public static void main(String[] args) {
    SpringApplication.run(Shop.class, args).getBean(Mailer.class).welcome("ann");
  }

  @PreDestroy
  void destroy() {
    System.out.println("destroyed.");
  }

  @SlotcastWorker(value = "${shop.queue:list}", lease = "7s", timeout = "2m", maxDeliveries = "9", partitions = "2")
  int list(List<Item> items) {
    return items.get(1).price();
  }

  @SlotcastWorker("job")
  String job(Job<List<Item>> job) {
    return job.queue() + " " + job.data().get(0).price();
  }

  @SlotcastWorker("future")
  CompletableFuture<Integer> future(int price) {
    return CompletableFuture.supplyAsync(() -> {
      if (price < 0) throw new UnrecoverableException("negative price");
      return price + 1;
    });
  }

  abstract static class Printer<T> {
    @SlotcastWorker("inherited")
    String print(T data) {
      return data.toString();
    }
  }

  @Component
  @Lazy
  static class ItemPrinter extends Printer<Item> {}

  @Component
  static class Cached {
    private int calls;

    @SlotcastWorker("cached")
    @Cacheable("calls")
    public int count(Item item) {
      return ++calls;
    }
  }

  @Bean
  ConcurrentMapCacheManager caches() {
    return new ConcurrentMapCacheManager();
  }

  static class Pricer implements Function<Item, Object> {
    @Override
    @SlotcastWorker("interface")
    public Object apply(Item item) {
      return item.price();
    }
  }

  @Bean
  Object pricer() {
    var factory = new ProxyFactory(new Pricer());
    factory.addAdvice((MethodInterceptor) call -> "advised " + call.proceed());
    return factory.getProxy();
  }
}
