// Looks hosts up, in place of gRPC's resolver.

package io.slotcast.internal;

import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.StatusOr;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.UnknownHostException;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Containers need it: gRPC refuses names with an underscore, and logs a stack at each dial of a name that is gone. */
final class Resolver extends NameResolver.Factory {
  /** gRPC chooses a transport by the scheme, and each takes this one. */
  private static final String SCHEME = "dns";
  /** The resolver of a channel knows its address, so the target need not. */
  static final String TARGET = SCHEME + ":///slotcast-node";

  private final String address;

  Resolver(String address) {
    this.address = address;
  }

  @Override
  public String getDefaultScheme() {
    return SCHEME;
  }

  @Override
  public NameResolver newNameResolver(URI target, NameResolver.Args args) {
    return new NameResolver() {
      private @Nullable Listener2 listener;

      @Override
      public String getServiceAuthority() {
        // A certificate has its names without the final dot.
        return address.replaceFirst("\\.(:\\d+)$", "$1");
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
