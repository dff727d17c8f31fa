// Whom the client trusts, and its own certificate.

package io.slotcast;

import io.grpc.ChannelCredentials;
import io.grpc.Grpc;
import io.grpc.ManagedChannelRegistry.ProviderNotFoundException;
import io.grpc.TlsChannelCredentials;
import java.io.IOException;
import java.nio.file.Path;
import javax.net.ssl.KeyManager;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;

/** The settings of TLS. A node's certificate must name the host under which it is reached. */
public final class Tls {
  final ChannelCredentials credentials;

  private Tls(TlsChannelCredentials.Builder builder) {
    credentials = builder.build();
    try {
      // It parses the files, and does not connect.
      Grpc.newChannelBuilder("localhost", credentials);
    } catch (ProviderNotFoundException error) {
      throw new IllegalArgumentException("TLS needs certificates and an unencrypted PKCS #8 key as PEM", error);
    }
  }

  /** Trusts the authorities of the JVM. */
  public static Tls system() {
    return new Tls(TlsChannelCredentials.newBuilder());
  }

  /** Trusts the authorities in a PEM file. */
  public static Tls trusting(Path authorities) {
    return fromPem(authorities, null, null);
  }

  /** Reads PEM files: the authorities (null for the JVM's), and for mutual TLS a certificate and its PKCS #8 key. */
  public static Tls fromPem(@Nullable Path authorities, @Nullable Path certificate, @Nullable Path key) {
    if ((certificate == null) != (key == null)) {
      throw new IllegalArgumentException("a client certificate and its key must be given together");
    }
    var builder = TlsChannelCredentials.newBuilder();
    try {
      if (authorities != null) builder.trustManager(authorities.toFile());
      if (certificate != null) builder.keyManager(certificate.toFile(), key.toFile());
    } catch (IOException error) {
      throw new IllegalArgumentException("a file for TLS cannot be read: " + error.getMessage(), error);
    }
    return new Tls(builder);
  }

  /** Uses key stores, such as those of a Spring SSL bundle. Null means no certificate, or the JVM's authorities. */
  public static Tls of(KeyManager @Nullable [] keys, TrustManager @Nullable [] trust) {
    var builder = TlsChannelCredentials.newBuilder();
    if (keys != null) builder.keyManager(keys);
    if (trust != null) builder.trustManager(trust);
    return new Tls(builder);
  }
}
