// What the handler of Mailer calls.

package shop;

final class Smtp {
  static void send(String to) throws InterruptedException {
    System.out.println("sending " + to + ".");
    Thread.sleep(to.equals("slow") ? 10_000 : 20);
    System.out.println("sent " + to + ".");
  }
}
