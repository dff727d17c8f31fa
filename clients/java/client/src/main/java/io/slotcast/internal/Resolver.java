// Looks hosts up, in place of gRPC's resolver.

package io.slotcast.internal;

import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import io.grpc.NameResolverRegistry;
import io.grpc.StatusOr;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URLEncoder;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Containers need it: gRPC refuses names with an underscore, and logs a stack at each dial of a name that is gone. */
final class Resolver extends NameResolverProvider {
  private static final String SCHEME = "slotcast-node";

  static {
    NameResolverRegistry.getDefaultRegistry().register(new Resolver());
  }

  static String target(String address) {
    return SCHEME + ":///" + URLEncoder.encode(address, StandardCharsets.UTF_8);
  }

  @Override
  protected boolean isAvailable() {
    return true;
  }

  /** The lowest, so that it never becomes the default of the application's own channels. */
  @Override
  protected int priority() {
    return 0;
  }

  @Override
  public String getDefaultScheme() {
    return SCHEME;
  }

  @Override
  public @Nullable NameResolver newNameResolver(URI target, NameResolver.Args args) {
    if (!SCHEME.equals(target.getScheme())) return null;
    String address = target.getPath().substring(1);
    return new NameResolver() {
      private @Nullable Listener2 listener;

      @Override
      public String getServiceAuthority() {
        return address;
      }

      @Override
      public void start(Listener2 results) {
        listener = results;
        refresh();
      }

      @Override
      public void refresh() {
        args.getOffloadExecutor().execute(() -> {
          var result = ResolutionResult.newBuilder().setAddressesOrError(StatusOr.fromValue(lookUp(address))).build();
          args.getSynchronizationContext().execute(() -> {
            if (listener != null) listener.onResult2(result);
          });
        });
      }

      @Override
      public void shutdown() {
        listener = null;
      }
    };
  }

  private static List<EquivalentAddressGroup> lookUp(String address) {
    int colon = address.lastIndexOf(':');
    String host = address.substring(0, colon);
    int port = Integer.parseInt(address.substring(colon + 1));
    try {
      return Arrays.stream(InetAddress.getAllByName(host))
          .map(ip -> new EquivalentAddressGroup(new InetSocketAddress(ip, port))).toList();
    } catch (UnknownHostException error) {
      // The dial reports it at once.
      return List.of(new EquivalentAddressGroup(InetSocketAddress.createUnresolved(host, port)));
    }
  }
}
