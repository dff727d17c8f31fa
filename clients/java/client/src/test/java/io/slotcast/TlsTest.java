// The forms of keys. OpenSSL has made the files in resources/tls, which protect nothing.

package io.slotcast;

import static io.slotcast.Expect.refuses;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.grpc.TlsServerCredentials;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import slotcast.v1.JobServiceGrpc;

class TlsTest {
  private static Path file(String name) {
    return Path.of("src/test/resources/tls", name);
  }

  @ParameterizedTest
  @CsvSource({"ec.crt, ec.pkcs8.key", "ec.crt, ec.sec1.key", "p384.crt, p384.sec1.key", "rsa.crt, rsa.pkcs1.key"})
  void aNodeThatRequiresCertificatesAcceptsTheKey(String certificate, String key) throws IOException {
    var credentials = TlsServerCredentials.newBuilder()
        .keyManager(file("ec.crt").toFile(), file("ec.pkcs8.key").toFile())
        .trustManager(file(certificate).toFile()).clientAuth(TlsServerCredentials.ClientAuth.REQUIRE).build();
    Tls tls = Tls.fromPem(file("ec.crt"), file(certificate), file(key));
    try (var node = new FakeNode(0, credentials, new JobServiceGrpc.AsyncService() {});
        var client = FakeNode.clientOf(node.address()).tls(tls).connect()) {
      assertEquals(node.address(), client.call("PING"));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "ec.crt, ec.encrypted-sec1.key, is encrypted",
    "ec.crt, ec.encrypted-pkcs8.key, is encrypted",
    "ec.crt, other.sec1.key, not that of the certificate",
    "ec.crt, p384.sec1.key, not that of the certificate",
    "ec.crt, rsa.pkcs1.key, not that of the certificate",
    "rsa.crt, ec.pkcs8.key, not that of the certificate",
    "ec.crt, ec.crt, has no private key",
    "ec.sec1.key, ec.crt, has no certificate",
    "ec.crt, absent.key, cannot be read",
  })
  void aWrongFileIsNamed(String certificate, String key, String text) {
    refuses(text, () -> Tls.fromPem(null, file(certificate), file(key)));
  }

  @Test
  void oneFileMayHoldBothWithTheLineEndsOfWindows(@TempDir Path folder) throws IOException {
    String text = Files.readString(file("rsa.pkcs1.key")) + Files.readString(file("rsa.crt"));
    Path both = Files.writeString(folder.resolve("both.pem"), text.replace("\n", "\r\n"));
    Tls.fromPem(null, both, both);
    Files.writeString(both, text.replaceFirst("\n.*\n", "\n"));
    refuses("the key is malformed", () -> Tls.fromPem(null, both, both));
  }

  @Test
  void otherMistakesAreNamed() {
    refuses("given together", () -> Tls.fromPem(null, file("ec.crt"), null));
    refuses("certificates as PEM", () -> Tls.trusting(file("ec.sec1.key")));
  }
}
