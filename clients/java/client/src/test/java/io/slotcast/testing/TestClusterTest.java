// How a TestCluster finds its program and talks to it. Shell scripts play the program.

package io.slotcast.testing;

import static io.slotcast.Expect.fails;
import static io.slotcast.Expect.refuses;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.slotcast.SlotcastException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@DisabledOnOs(OS.WINDOWS)
class TestClusterTest {
  @TempDir Path folder;

  private Path script(String name, String text) throws IOException {
    Path file = folder.resolve(name);
    Files.createDirectories(file.getParent());
    assertTrue(Files.writeString(file, "#!/bin/sh\n" + text).toFile().setExecutable(true));
    return file;
  }

  /** The program gives these answers, and keeps all requests in a file. */
  private ClusterOptions.Builder answering(String... answers) throws IOException {
    var text = new StringBuilder("echo 'a line for humans' >&2\n");
    for (String answer : answers) {
      text.append("read -r line; echo \"$line\" >> \"$0.log\"; echo '" + answer.replace('\'', '"') + "'\n");
    }
    return ClusterOptions.builder().program(script("slotcast", text + "cat >> \"$0.log\""));
  }

  @Test
  void itLooksAtTheOptionTheVariableThePathAndNodeModules() throws IOException {
    Path option = script("option", "");
    Path variable = script("variable", "");
    Path onPath = script("bin/slotcast", "");
    Path installed = script("node_modules/.bin/slotcast", "");
    String path = folder + ":" + onPath.getParent();
    var env = Map.of("SLOTCAST_BIN", variable.toString(), "PATH", path);
    assertEquals(option, Program.find(option, env, folder));
    assertEquals(variable, Program.find(null, env, folder));
    assertEquals(onPath, Program.find(null, Map.of("SLOTCAST_BIN", "", "PATH", path), folder));
    assertEquals(installed, Program.find(null, Map.of(), folder.resolve("a/b")));
    fails(SlotcastException.class, "SLOTCAST_BIN names ./typo, which is no program. Install the npm package",
        () -> Program.find(null, Map.of("SLOTCAST_BIN", "./typo", "PATH", path), folder));
  }

  @Test
  void itPassesOptionsAndRequestsOnAndStopsOnce() throws IOException {
    var options = answering("{'ok':true,'nodes':[{'grpcAddress':'a:1'},{'grpcAddress':'b:2'}]}",
        "{'ok':false,'code':'failed','error':'no new leader'}", "{'ok':true,'node':{'name':'n2'}}");
    options.nodes(1).password("pw").env("A", "b").timeout(Duration.ofSeconds(50));
    try (var cluster = TestCluster.start(options.build())) {
      assertEquals("a:1,b:2", cluster.address());
      fails(SlotcastException.class, "no new leader", () -> cluster.killLeader("orders"));
      assertEquals("n2", cluster.killLeader(new byte[] {-1}).name());
      cluster.stop();
      fails(IllegalStateException.class, "stopped", cluster::connect);
    }
    var requests = new ObjectMapper().readerFor(Map.class).readValues(folder.resolve("slotcast.log").toFile());
    assertEquals(List.of(Map.of("nodes", 1, "password", "pw", "env", Map.of("A", "b"), "timeoutMs", 50_000),
        Map.of("command", "killLeader", "key", "orders"), Map.of("command", "killLeader", "keyBase64", "/w=="),
        Map.of("command", "stop")), requests.readAll());
  }

  @Test
  void aWrongOptionIsAnIllegalArgument() throws IOException {
    var options = answering("{'ok':false,'code':'usage','error':'nodes must be 1 or 3'}").nodes(2).build();
    refuses("nodes must be 1 or 3", () -> TestCluster.start(options));
  }

  @Test
  void aProgramThatEndsHasItsLastWordsShown() throws IOException {
    var options = ClusterOptions.builder().program(script("old", "echo \"unknown option $3\" >&2; exit 1")).build();
    fails(SlotcastException.class, "unknown option --json", () -> TestCluster.start(options));
  }
}
