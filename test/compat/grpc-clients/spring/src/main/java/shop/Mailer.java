// Adds the shop's mails, and sends them.

package shop;

import io.slotcast.Slotcast;
import io.slotcast.jobs.JobQueue;
import io.slotcast.spring.SlotcastWorker;
import org.springframework.stereotype.Component;

@Component
class Mailer {
  record Mail(String to) {}

  private final JobQueue<Mail> queue;

  Mailer(Slotcast client) {
    queue = client.queue("mail", Mail.class);
  }

  void welcome(String to) {
    queue.add(new Mail(to));
  }

  @SlotcastWorker(value = "mail", concurrency = "5")
  void handle(Mail mail) throws Exception {
    Smtp.send(mail.to());
  }
}
