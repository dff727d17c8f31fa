// The threads of a client.

package io.slotcast.internal;

import static org.junit.jupiter.api.Assertions.assertSame;

import io.grpc.InsecureChannelCredentials;
import io.grpc.Metadata;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class ClusterTest {
  @Test
  void itsThreadsHaveTheClassLoaderOfTheApplication() {
    var cluster = new Cluster(
        List.of("127.0.0.1:1"), InsecureChannelCredentials.create(), new Metadata(), null, Duration.ofSeconds(1));
    var loader = new ClassLoader() {};
    var seen = new CompletableFuture<ClassLoader>();
    var application = new Thread(() ->
        cluster.executor().execute(() -> seen.complete(Thread.currentThread().getContextClassLoader())));
    application.setContextClassLoader(loader);
    application.start();
    assertSame(loader, seen.join());
    cluster.close();
  }
}
