// One node of a cluster for a test.

package io.slotcast.testing;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.file.Path;

/**
 * A node of a {@link TestCluster}.
 *
 * @param name such as {@code n1}
 * @param host with {@code port}, the address for Redis clients
 * @param httpUrl the console, the JSON API and the metrics, without a slash at the end
 */
public record TestNode(String name, String host, int port, String grpcAddress, String httpUrl, Path logFile) {
  static TestNode of(JsonNode node) {
    return new TestNode(node.path("name").asText(), node.path("host").asText(), node.path("port").asInt(),
        node.path("grpcAddress").asText(), node.path("httpUrl").asText(), Path.of(node.path("logFile").asText()));
  }
}
