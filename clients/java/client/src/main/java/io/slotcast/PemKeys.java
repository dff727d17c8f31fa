// Brings private keys into the one form that gRPC reads.

package io.slotcast;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Arrays;
import java.util.Base64;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

final class PemKeys {
  private static final Pattern KEY =
      Pattern.compile("-----BEGIN ([A-Z ]*)PRIVATE KEY-----(.*?)-----END", Pattern.DOTALL);
  private static final Pattern CERTIFICATE =
      Pattern.compile("-----BEGIN [A-Z0-9 ]*CERTIFICATE-----(.*?)-----END", Pattern.DOTALL);
  private static final Map<String, String> SIGNATURES = Map.of("RSA", "SHA256withRSA", "EC", "SHA256withECDSA");
  // These are tags of DER.
  private static final int INTEGER = 0x02;
  private static final int OCTET_STRING = 0x04;
  private static final int SEQUENCE = 0x30;

  private PemKeys() {}

  /**
   * Takes a key in PKCS #8, SEC1 or PKCS #1, and returns it in PKCS #8. Both files and the result are PEM.
   *
   * @throws IllegalArgumentException if the key is encrypted or malformed, or is not that of the certificate
   */
  static byte[] toPkcs8(byte[] keyFile, byte[] certificateFile) {
    PublicKey owner = publicKeyOf(certificateFile);
    Matcher block = KEY.matcher(new String(keyFile, StandardCharsets.ISO_8859_1));
    Check.that(block.find(), "the file of the key has no private key as PEM");
    Check.that(!block.group().contains("ENCRYPTED"),
        "the key is encrypted: decrypt it with `openssl pkey`, or give a key store to Tls.of");
    byte[] key;
    try {
      key = Base64.getMimeDecoder().decode(block.group(2));
      if (!block.group(1).isEmpty()) key = wrap(key, owner);
      Check.that(belongTogether(key, owner), "their signatures differ");
    } catch (GeneralSecurityException | IllegalArgumentException error) {
      throw new IllegalArgumentException("the key is malformed, or is not that of the certificate", error);
    }
    String text = Base64.getMimeEncoder().encodeToString(key);
    return ("-----BEGIN PRIVATE KEY-----\n" + text + "\n-----END PRIVATE KEY-----\n")
        .getBytes(StandardCharsets.US_ASCII);
  }

  private static PublicKey publicKeyOf(byte[] certificateFile) {
    Matcher block = CERTIFICATE.matcher(new String(certificateFile, StandardCharsets.ISO_8859_1));
    Check.that(block.find(), "the file of the certificate has no certificate as PEM");
    try {
      var bytes = new ByteArrayInputStream(Base64.getMimeDecoder().decode(block.group(1)));
      return CertificateFactory.getInstance("X.509").generateCertificate(bytes).getPublicKey();
    } catch (CertificateException | IllegalArgumentException error) {
      throw new IllegalArgumentException("the certificate is malformed", error);
    }
  }

  /** PKCS #8 holds a version, the algorithm, and the key in its older form. A public key begins with the algorithm. */
  private static byte[] wrap(byte[] key, PublicKey owner) {
    byte[] info = owner.getEncoded();
    int start = contentAt(info, 0);
    byte[] algorithm = Arrays.copyOfRange(info, start, contentAt(info, start) + lengthAt(info, start));
    return element(SEQUENCE, element(INTEGER, new byte[1]), algorithm, element(OCTET_STRING, key));
  }

  /** With the wrong key, a node would only end the handshake, without a reason. gRPC judges other algorithms. */
  private static boolean belongTogether(byte[] key, PublicKey owner) throws GeneralSecurityException {
    if (!SIGNATURES.containsKey(owner.getAlgorithm())) return true;
    var signature = Signature.getInstance(SIGNATURES.get(owner.getAlgorithm()));
    signature.initSign(KeyFactory.getInstance(owner.getAlgorithm()).generatePrivate(new PKCS8EncodedKeySpec(key)));
    byte[] signed = signature.sign();
    signature.initVerify(owner);
    return signature.verify(signed);
  }

  /** Where the content of the element at this index begins. A length from 128 on is preceded by its own size. */
  private static int contentAt(byte[] der, int at) {
    return at + 2 + (der[at + 1] < 0 ? der[at + 1] & 0x7f : 0);
  }

  private static int lengthAt(byte[] der, int at) {
    int length = Math.max(0, der[at + 1]);
    for (int i = at + 2; i < contentAt(der, at); i++) length = length << 8 | der[i] & 0xff;
    return length;
  }

  private static byte[] element(int tag, byte[]... parts) {
    int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
    int lengthBytes = Math.max(1, Integer.BYTES - Integer.numberOfLeadingZeros(length) / 8);
    var out = new ByteArrayOutputStream();
    out.write(tag);
    if (length >= 0x80) out.write(0x80 | lengthBytes);
    for (int i = lengthBytes - 1; i >= 0; i--) out.write(length >> 8 * i);
    for (byte[] part : parts) out.writeBytes(part);
    return out.toByteArray();
  }
}
