// The workers.

package example;

import io.slotcast.spring.SlotcastWorker;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Component;

@Component
class Warehouse {
  private final JdbcClient database;

  Warehouse(JdbcClient database) {
    this.database = database;
  }

  @SlotcastWorker("quotes")
  int price(Order order) {
    return 3 * order.item().length();
  }

  @SlotcastWorker(value = "shipments", concurrency = "5")
  void ship(Order order) throws InterruptedException {
    System.out.println("packing " + order.id());
    Thread.sleep(2000);
    database.sql("UPDATE orders SET shipped = TRUE WHERE id = ?").param(order.id()).update();
    System.out.println("shipped " + order.id());
  }
}
