package io.herald.broker.tls;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.common.tls.PemFile;
import io.herald.testkit.tls.KeyFormat;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.Base64;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** PEM files as OpenSSL and other tools write them. */
class PemFileTest {
  private static final TestCertificates CA = TestCertificates.create("a CA");
  private static final TestIdentity RSA = CA.issue("node", KeyKind.RSA_2048); // takes seconds

  @TempDir private Path directory;

  @ParameterizedTest
  @CsvSource({
    "RSA_2048, PKCS8",
    "RSA_2048, PKCS1",
    "EC_P256, PKCS8",
    "EC_P256, SEC1",
    "EC_P256, SEC1_WITH_PARAMETERS"
  })
  void everyKeyFormatCanBeLoaded(KeyKind kind, KeyFormat format) throws Exception {
    TestIdentity node = kind == KeyKind.RSA_2048 ? RSA : CA.issue("node", kind);
    node.writeCertificate(file("cert.pem"));
    node.writeKey(file("key.pem"), format);
    assertThat(PemFile.read(file("key.pem")).privateKey().getAlgorithm())
        .isEqualTo(node.privateKey().getAlgorithm());
    assertThat(PemFile.read(file("cert.pem")).certificates()).isEqualTo(node.chain());
    assertThat(KeyMaterial.context(file("cert.pem"), file("key.pem"), null)).isNotNull();
  }

  @Test
  void certificateAndKeyMayShareAFileWithTextBetween() throws Exception {
    TestIdentity node = CA.issue("node", KeyKind.EC_P256);
    node.writeTo(directory);
    Path both = file("both.pem");
    Files.writeString(
        both,
        "subject: node\r\n"
            + Files.readString(file("key.pem")).replace("\n", "\r\n")
            + "\nand\n"
            + Files.readString(file("cert.pem")));
    assertThat(KeyMaterial.context(both, both, null)).isNotNull();
  }

  @Test
  void aMismatchedKeyIsRejected() {
    CA.issue("node", KeyKind.EC_P256).writeTo(directory);
    CA.issue("other", KeyKind.EC_P256).writeKey(file("other.pem"), KeyFormat.PKCS8);
    RSA.writeKey(file("rsa.pem"), KeyFormat.PKCS1);
    for (String wrong : new String[] {"other.pem", "rsa.pem"}) {
      assertThatThrownBy(() -> KeyMaterial.context(file("cert.pem"), file(wrong), null))
          .isInstanceOf(TlsFileException.class)
          .hasMessage(file(wrong) + ": does not match the certificate in " + file("cert.pem"));
    }
  }

  @Test
  void missingOrMalformedFilesAreReported() throws IOException {
    CA.issue("node", KeyKind.EC_P256).writeTo(directory);
    String certificate = Files.readString(file("cert.pem"));
    Files.writeString(file("empty.pem"), "");
    Files.writeString(file("cut.pem"), certificate.substring(0, certificate.length() / 3));
    Files.writeString(file("garbled.pem"), certificate.replace("MII", "AAA"));
    Files.writeString(
        file("encrypted.pem"),
        "-----BEGIN ENCRYPTED PRIVATE KEY-----\nMBQwDgYJKoZIhvcNAQUNMAEEAgEA\n"
            + "-----END ENCRYPTED PRIVATE KEY-----\n");
    expect("empty.pem", "key.pem", "empty.pem: has no certificate");
    expect("key.pem", "key.pem", "key.pem: has no certificate");
    expect("cert.pem", "cert.pem", "cert.pem: has no private key");
    expect("nowhere.pem", "key.pem", "nowhere.pem does not exist");
    expect("cut.pem", "key.pem", "cut.pem: the CERTIFICATE on line 1 has no END line");
    expect(
        "garbled.pem",
        "key.pem",
        "garbled.pem: the CERTIFICATE on line 1 is damaged, or in another format such as PKCS#12");
    Files.writeString(file("headless.pem"), "\n" + certificate.substring(10) + certificate);
    assertThatThrownBy(() -> PemFile.read(file("headless.pem")))
        .hasMessageEndingWith("has no BEGIN line");
    expect(
        "cert.pem",
        "encrypted.pem",
        "encrypted.pem: the ENCRYPTED PRIVATE KEY on line 1 is encrypted; it must be stored without a passphrase");
  }

  @Test
  void noCertificateOfABundleIsSkipped() throws Exception {
    X509Certificate first = CA.issue("first", KeyKind.EC_P256).chain().get(0);
    X509Certificate second = CA.issue("second", KeyKind.EC_P256).chain().get(0);
    String a = pem(first);
    String b = pem(second);
    for (byte[] bundle :
        List.of(
            ("\uFEFF" + a + "\uFEFF" + b).getBytes(UTF_8),
            ("\uFEFF" + a + b).replace("\n", "\r\n").getBytes(UTF_16LE),
            (a.strip() + b.strip()).getBytes(UTF_8),
            (a + b).indent(4).getBytes(UTF_8),
            (a + b).replace('\n', ' ').getBytes(UTF_8),
            (a + b.replace("-----", "——-")).getBytes(UTF_8),
            (a + a.replaceAll("(?m)^", "# ") + b).getBytes(UTF_8),
            ("friendlyName: Büro\n" + a + b).getBytes(ISO_8859_1))) {
      assertThat(PemFile.parse("ca.pem", bundle).certificates()).containsExactly(first, second);
    }
    assertThat(PemFile.parse("ca.cer", first.getEncoded()).certificates()).containsExactly(first);
  }

  private static String pem(X509Certificate certificate) throws Exception {
    return "-----BEGIN CERTIFICATE-----\n%s\n-----END CERTIFICATE-----\n"
        .formatted(
            Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(certificate.getEncoded()));
  }

  private void expect(String certificate, String key, String message) {
    assertThatThrownBy(() -> KeyMaterial.context(file(certificate), file(key), null))
        .isInstanceOf(TlsFileException.class)
        .hasMessage(directory + "/" + message);
  }

  private Path file(String name) {
    return directory.resolve(name);
  }
}
