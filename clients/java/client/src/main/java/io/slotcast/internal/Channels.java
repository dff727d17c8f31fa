// Makes gRPC's channels, whichever way the application has packed or pinned gRPC.

package io.slotcast.internal;

import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.LoadBalancerProvider;
import io.grpc.LoadBalancerRegistry;
import io.grpc.ManagedChannelBuilder;
import io.grpc.ManagedChannelRegistry.ProviderNotFoundException;
import io.grpc.NameResolver;
import io.slotcast.SlotcastException;

/** Without its check, a broken class path looks like a node that does not answer. */
public final class Channels {
  private static final String ANY_ADDRESS = "localhost:7101";

  private Channels() {}

  static ManagedChannelBuilder<?> builder(String address, ChannelCredentials credentials) {
    return Grpc.newChannelBuilder(Resolver.target(address), credentials);
  }

  /** Whether gRPC can parse the files of the credentials. It does not connect. */
  public static boolean accepts(ChannelCredentials credentials) {
    check();
    try {
      builder(ANY_ADDRESS, credentials);
      return true;
    } catch (ProviderNotFoundException refusal) {
      return false;
    }
  }

  /** @throws SlotcastException if the gRPC on the class path cannot work */
  static void check() {
    try {
      NameResolver.ResolutionResult.Builder.class.getMethod("setAddressesOrError", Class.forName("io.grpc.StatusOr"));
      restoreBalancer();
      builder(ANY_ADDRESS, InsecureChannelCredentials.create());
    } catch (ReflectiveOperationException | LinkageError error) {
      throw new SlotcastException("slotcast-client needs gRPC 1.70 or later, with one version for all io.grpc"
          + " artifacts, but the class path has an older or incomplete one (" + error + "): import a newer"
          + " io.grpc:grpc-bom before any other BOM", error);
    } catch (ProviderNotFoundException error) {
      throw new SlotcastException("gRPC finds no transport: keep io.grpc:grpc-netty-shaded, and in a merged jar keep"
          + " its files in META-INF/services", error);
    }
  }

  /** A jar that merges its dependencies keeps only one of gRPC's two lists of balancers, and may so lose this one. */
  private static void restoreBalancer() throws ReflectiveOperationException {
    var registry = LoadBalancerRegistry.getDefaultRegistry();
    if (registry.getProvider("pick_first") != null) return;
    Class<?> provider = Class.forName("io.grpc.internal.PickFirstLoadBalancerProvider");
    registry.register((LoadBalancerProvider) provider.getConstructor().newInstance());
  }
}
