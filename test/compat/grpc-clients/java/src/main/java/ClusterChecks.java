// Uses a TestCluster as the test of an application does. With the argument `halt`, it dies instead of closing it.

import static checks.Expect.WAIT;
import static checks.Expect.fails;
import static checks.Expect.same;

import io.slotcast.ClosedException;
import io.slotcast.ReplyException;
import io.slotcast.Slotcast;
import io.slotcast.jobs.QueueOptions;
import io.slotcast.jobs.QueueSettings;
import io.slotcast.testing.ClusterOptions;
import io.slotcast.testing.TestCluster;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;

public final class ClusterChecks {
  public static void main(String[] args) {
    var options = ClusterOptions.builder().password("secret").timeout(Duration.ofSeconds(90));
    if (args[0].equals("halt")) {
      System.out.println(TestCluster.start(options.nodes(1).build()).dataDir());
      Runtime.getRuntime().halt(0);
    }
    var cluster = TestCluster.start(options.nodes(Integer.parseInt(args[0])).build());
    Slotcast client;
    try (cluster; var lazy = Slotcast.builder(cluster.address()).login(null, "secret").deadline(WAIT).connectLazily()) {
      client = cluster.connect(builder -> builder.deadline(WAIT));
      lazy.queue("squares", Integer.class).serve(job -> job.data() * job.data());
      var squares = client.queue("squares", Integer.class);
      same(9, squares.run(3, Integer.class, WAIT));
      wrongLogin(cluster);
      unknownGroup(client);
      same(true, cluster.nodes().contains(cluster.killLeader("squares")));
      same(49, squares.run(7, Integer.class, WAIT));
      same(true, Files.exists(cluster.nodes().get(0).logFile()));
    }
    fails(ClosedException.class, "closed", client::ping);
    same(false, Files.exists(cluster.dataDir()));
  }

  private static void wrongLogin(TestCluster cluster) {
    try (var lazy = Slotcast.builder(cluster.address()).login(null, "wrong").deadline(WAIT).connectLazily()) {
      fails(ReplyException.class, "WRONGPASS", () -> lazy.queue("squares", Integer.class).add(1));
    }
  }

  private static void unknownGroup(Slotcast client) {
    var parted = client.queue("parted", Integer.class, QueueOptions.builder().partitions(2).build());
    for (var queue : List.of(client.queue("plain", Integer.class), parted)) {
      queue.configure(QueueSettings.builder().groups("audit").build());
      same(0, queue.group("audit").redrive());
      fails(ReplyException.class, "NOGROUP", queue.group("adit")::redrive);
    }
  }
}
