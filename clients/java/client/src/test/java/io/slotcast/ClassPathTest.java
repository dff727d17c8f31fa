// The client with a gRPC that an application has packed or pinned in its own way.

package io.slotcast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.LoadBalancerRegistry;
import io.grpc.NameResolverRegistry;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.ArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClassPathTest {
  @Test
  void itConnectsIfAMergedJarHasLostTheDefaultBalancer() throws IOException {
    var registry = LoadBalancerRegistry.getDefaultRegistry();
    var lost = registry.getProvider("pick_first");
    registry.deregister(lost);
    try (var node = new FakeNode(); var client = FakeNode.clientOf(node.address()).connect()) {
      assertEquals(node.address(), client.call("PING"));
      assertNull(registry.getProvider("pick_first"));
    } finally {
      registry.register(lost);
    }
  }

  @Test
  void itNeitherUsesNorChangesTheRegistryOfResolvers() throws IOException {
    var registry = NameResolverRegistry.getDefaultRegistry();
    var lost = registry.getProviderForScheme("dns");
    registry.deregister(lost);
    try (var node = new FakeNode(); var client = FakeNode.clientOf(node.address()).connect()) {
      assertEquals(node.address(), client.call("PING"));
      assertNull(registry.getProviderForScheme("dns"));
      assertNull(registry.getProviderForScheme("slotcast-node"));
    } finally {
      registry.register(lost);
    }
  }

  @ParameterizedTest
  @CsvSource({"io.grpc.StatusOr, needs gRPC 1.70 or later", "grpc-netty-shaded, gRPC finds no transport"})
  void aMissingClassOrJarIsNamedAtTheStart(String missing, String text) throws Exception {
    var jars = new ArrayList<URL>();
    for (String each : System.getProperty("java.class.path").split(File.pathSeparator)) {
      if (!each.contains(missing)) jars.add(Path.of(each).toUri().toURL());
    }
    try (var loader = new URLClassLoader(jars.toArray(URL[]::new), ClassLoader.getPlatformClassLoader()) {
      @Override
      protected Class<?> findClass(String name) throws ClassNotFoundException {
        if (name.equals(missing)) throw new ClassNotFoundException(name);
        return super.findClass(name);
      }
    }) {
      Thread.currentThread().setContextClassLoader(loader);
      Object builder = loader.loadClass(Slotcast.class.getName()).getMethod("builder", String.class).invoke(null, "a");
      var connect = builder.getClass().getMethod("connectLazily");
      Throwable error = assertThrows(InvocationTargetException.class, () -> connect.invoke(builder)).getCause();
      assertTrue(error.getMessage().contains(text), error::toString);
    } finally {
      Thread.currentThread().setContextClassLoader(getClass().getClassLoader());
    }
  }
}
