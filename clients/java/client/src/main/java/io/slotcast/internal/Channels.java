// Makes gRPC's channels, whichever way the application has packed or pinned gRPC.

package io.slotcast.internal;

import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.LoadBalancerRegistry;
import io.grpc.ManagedChannelBuilder;
import io.grpc.ManagedChannelRegistry.ProviderNotFoundException;
import io.grpc.NameResolver;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.slotcast.SlotcastException;
import java.util.List;

/** Without its check, a broken class path looks like a node that does not answer. */
public final class Channels {
  private static final String ANY_ADDRESS = "localhost:7101";

  private Channels() {}

  /** It registers nothing, since all users of gRPC share its registries. Only a deprecated method avoids that. */
  @SuppressWarnings("deprecation")
  static ManagedChannelBuilder<?> builder(String address, ChannelCredentials credentials) {
    ManagedChannelBuilder<?> builder;
    try {
      builder = Netty.builder(credentials);
    } catch (NoClassDefFoundError otherTransport) {
      builder = Grpc.newChannelBuilder(Resolver.TARGET, credentials);
    }
    return builder.nameResolverFactory(new Resolver(address)).defaultLoadBalancingPolicy(balancer());
  }

  /** Whether gRPC can parse the files of the credentials. It does not connect. */
  public static boolean accepts(ChannelCredentials credentials) {
    check();
    try {
      builder(ANY_ADDRESS, credentials);
      return true;
    } catch (ProviderNotFoundException | IllegalArgumentException refusal) {
      return false;
    }
  }

  /** @throws SlotcastException if the gRPC on the class path cannot work */
  static void check() {
    try {
      NameResolver.ResolutionResult.Builder.class.getMethod("setAddressesOrError", Class.forName("io.grpc.StatusOr"));
      builder(ANY_ADDRESS, InsecureChannelCredentials.create());
    } catch (ReflectiveOperationException | LinkageError error) {
      throw new SlotcastException("slotcast-client needs gRPC 1.70 or later, with one version for all io.grpc"
          + " artifacts, but the class path has an older or incomplete one (" + error + "): import a newer"
          + " io.grpc:grpc-bom before any other BOM", error);
    } catch (ProviderNotFoundException error) {
      throw new SlotcastException("gRPC finds no transport: keep io.grpc:grpc-netty-shaded", error);
    }
  }

  /** A jar that merges its dependencies keeps only one of gRPC's two lists of balancers. */
  private static String balancer() {
    for (String name : List.of("pick_first", "round_robin")) {
      if (LoadBalancerRegistry.getDefaultRegistry().getProvider(name) != null) return name;
    }
    throw new SlotcastException("gRPC finds no load balancer: a merged jar must merge the files in META-INF/services");
  }

  /** Only this class needs the usual transport, which an application may have replaced. */
  private static final class Netty {
    static ManagedChannelBuilder<?> builder(ChannelCredentials credentials) {
      return NettyChannelBuilder.forTarget(Resolver.TARGET, credentials);
    }
  }
}
