// Whom the client trusts, and its own certificate.

package io.slotcast;

import io.grpc.ChannelCredentials;
import io.grpc.TlsChannelCredentials;
import io.slotcast.internal.Channels;
import java.io.ByteArrayInputStream;
import java.io.FileInputStream;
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
    Check.that(Channels.accepts(credentials), "TLS needs certificates as PEM, and a key must be of RSA or ECDSA");
  }

  /** Trusts the authorities of the JVM. */
  public static Tls system() {
    return new Tls(TlsChannelCredentials.newBuilder());
  }

  /** Trusts the authorities in a PEM file. */
  public static Tls trusting(Path authorities) {
    return fromPem(authorities, null, null);
  }

  /**
   * Reads PEM files: the authorities (null for the JVM's), and for mutual TLS a certificate and its key. The key must
   * be unencrypted, and may be in PKCS #8, SEC1 or PKCS #1.
   */
  public static Tls fromPem(@Nullable Path authorities, @Nullable Path certificate, @Nullable Path key) {
    if ((certificate == null) != (key == null)) {
      throw new IllegalArgumentException("a client certificate and its key must be given together");
    }
    var builder = TlsChannelCredentials.newBuilder();
    try {
      if (authorities != null) builder.trustManager(authorities.toFile());
      if (certificate != null) {
        byte[] chain = read(certificate);
        byte[] pkcs8 = PemKeys.toPkcs8(read(key), chain);
        builder.keyManager(new ByteArrayInputStream(chain), new ByteArrayInputStream(pkcs8));
      }
    } catch (IOException error) {
      throw new IllegalArgumentException("a file for TLS cannot be read: " + error.getMessage(), error);
    }
    return new Tls(builder);
  }

  /** Unlike those of Files, the errors of a FileInputStream say why a file cannot be read. */
  private static byte[] read(Path file) throws IOException {
    try (var input = new FileInputStream(file.toFile())) {
      return input.readAllBytes();
    }
  }

  /** Uses key stores, such as those of a Spring SSL bundle. Null means no certificate, or the JVM's authorities. */
  public static Tls of(KeyManager @Nullable [] keys, TrustManager @Nullable [] trust) {
    var builder = TlsChannelCredentials.newBuilder();
    if (keys != null) builder.keyManager(keys);
    if (trust != null) builder.trustManager(trust);
    return new Tls(builder);
  }
}
