// The endpoints, which add the jobs.

package example;

import io.slotcast.Slotcast;
import io.slotcast.jobs.AddOptions;
import io.slotcast.jobs.JobQueue;
import java.time.Duration;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

@RestController
class Orders {
  private final JobQueue<Order> quotes;
  private final JobQueue<Order> shipments;
  private final JdbcClient database;
  private final ApplicationEventPublisher events;

  Orders(Slotcast client, JdbcClient database, ApplicationEventPublisher events) {
    quotes = client.queue("quotes", Order.class);
    shipments = client.queue("shipments", Order.class);
    this.database = database;
    this.events = events;
  }

  @PostMapping("/quotes")
  Integer quote(@RequestBody Order order) {
    return quotes.run(order, Integer.class, Duration.ofSeconds(20));
  }

  @PostMapping("/orders")
  @Transactional
  void place(@RequestBody Order order) {
    events.publishEvent(order);
    database.sql("INSERT INTO orders (id, item) VALUES (?, ?)").params(order.id(), order.item()).update();
  }

  @TransactionalEventListener
  void addAfterCommit(Order order) {
    shipments.add(order, AddOptions.builder().id(order.id()).build());
  }
}
