// The forms of keys. OpenSSL has made the files in resources/tls, which protect nothing.

package io.slotcast;

import static io.slotcast.Expect.fails;
import static io.slotcast.Expect.refuses;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.grpc.TlsServerCredentials;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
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

  /** RFC 6066 allows neither an IP address nor a final dot as the name of a server. */
  @ParameterizedTest
  @ValueSource(strings = {"127.0.0.1", "[::ffff:127.0.0.1]"})
  void anAddressIsNotSentAsAServerName(String host) throws Exception {
    try (var server = new ServerSocket(0, 5, InetAddress.getByName("127.0.0.1"));
        var client = FakeNode.clientOf(host + ":" + server.getLocalPort()).tls(Tls.system()).connectLazily()) {
      client.pingAsync();
      try (var socket = server.accept()) {
        var input = new DataInputStream(socket.getInputStream());
        input.skipNBytes(3);
        assertEquals(List.of(), serverNamesIn(ByteBuffer.wrap(input.readNBytes(input.readUnsignedShort()))));
      }
    }
  }

  private static List<String> serverNamesIn(ByteBuffer hello) {
    // The extensions follow the header, the random bytes, the session, the ciphers and the compressions.
    hello.position(38);
    hello.get(new byte[hello.get()]);
    hello.get(new byte[hello.getShort()]);
    hello.get(new byte[hello.get() + 2]);
    var names = new ArrayList<String>();
    while (hello.hasRemaining()) {
      boolean isName = hello.getShort() == 0;
      byte[] value = new byte[hello.getShort()];
      hello.get(value);
      if (isName) names.add(new String(value, 5, value.length - 5, StandardCharsets.US_ASCII));
    }
    return names;
  }

  @Test
  void theHostIsCheckedAgainstTheCertificate() throws IOException {
    var credentials = TlsServerCredentials.create(file("ec.crt").toFile(), file("ec.pkcs8.key").toFile());
    try (var node = new FakeNode(0, credentials, new JobServiceGrpc.AsyncService() {})) {
      var builder = FakeNode.clientOf("localhost:" + node.port()).tls(Tls.trusting(file("ec.crt")));
      fails(UnavailableException.class, "localhost", builder::connect);
      FakeNode.clientOf(node.address()).tls(Tls.trusting(file("ec.crt"))).connect().close();
    }
  }

  @Test
  void otherMistakesAreNamed() {
    refuses("given together", () -> Tls.fromPem(null, file("ec.crt"), null));
    refuses("certificates as PEM", () -> Tls.trusting(file("ec.sec1.key")));
  }
}
