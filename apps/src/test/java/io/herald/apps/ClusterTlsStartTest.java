package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.tls.CertificateWatch;
import io.herald.config.Settings;
import io.herald.node.tls.ClusterKeys;
import io.herald.testkit.Await;
import io.herald.testkit.tls.KeyFormat;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Start of a node with invalid cluster certificates. */
class ClusterTlsStartTest {
  private final TestCertificates ca = TestCertificates.create("cluster CA");

  @TempDir private Path directory;

  private Path tls;

  @BeforeEach
  void write() throws IOException {
    tls = Files.createDirectories(directory.resolve("tls"));
    ca.writeCa(tls.resolve("ca.pem"));
    ca.issue("node", KeyKind.EC_P256).writeTo(tls);
  }

  @Test
  void filesThatCannotBeUsedAreNamed() throws IOException {
    ca.issue("another", KeyKind.EC_P256).writeKey(tls.resolve("key.pem"), KeyFormat.SEC1);
    expectRejection("key.pem: does not match the certificate in " + tls.resolve("cert.pem"));
    Files.delete(tls.resolve("key.pem"));
    expectRejection("key.pem does not exist");
    Files.writeString(tls.resolve("cert.pem"), "no certificate");
    expectRejection("cert.pem: has no certificate");
    Files.delete(tls.resolve("ca.pem"));
    expectRejection("ca.pem does not exist");
  }

  @Test
  void expiringCertificatesOfAllPortsAreReported() throws Exception {
    X509Certificate old = ca.issueExpired("old", KeyKind.EC_P256).chain().get(0);
    Path ofCluster = tls.resolve("ca.pem");
    Path ofClients = directory.resolve("clients.pem");
    ca.issueExpired("server", KeyKind.EC_P256).writeTo(directory);
    TestIdentity.writeCertificates(ofCluster, List.of(ca.certificate(), old));
    TestIdentity.writeCertificates(ofClients, List.of(old, ca.certificate()));
    Path ofServer = directory.resolve("cert.pem");
    NodeUnderTest node =
        new NodeUnderTest(
            directory.resolve("data"),
            "--cluster-address=127.0.0.1:0",
            "--cluster-tls-path=" + tls,
            "--https-address=",
            "--tls-cert=" + ofServer,
            "--tls-key=" + directory.resolve("key.pem"),
            "--tls-root-ca-file=" + ofClients);
    try {
      String metric = "herald_certificate_expiry_timestamp_seconds{file=\"%s\"} %s";
      assertThat(node.text("/metrics"))
          .contains(
              metric.formatted(ofCluster, (double) old.getNotAfter().toInstant().getEpochSecond()));
      assertThat(node.herald("status", "--interval=0s", "--json"))
          .contains(
              "CN=old in " + ofCluster + " expired",
              "CN=old in " + ofClients + " expired",
              "CN=server in " + ofServer + " expired")
          .doesNotContain(tls.resolve("cert.pem").toString());

      assertThat(node.text("/metrics")).contains("\nherald_certificate_reload_failed 0");
      Files.writeString(ofCluster, "broken");
      Await.until(
          "the reload fails",
          () -> node.text("/metrics"),
          text -> text.contains("\nherald_certificate_reload_failed 1"));
      assertThat(node.herald("status", "--interval=0s", "--json"))
          .contains("changed ones are invalid: " + ofCluster);
    } finally {
      node.stop();
    }
  }

  @Test
  void aNodeWithBadFilesAcquiresNothing() throws Exception {
    Files.delete(tls.resolve("ca.pem"));
    assertThatThrownBy(
            () -> new NodeUnderTest(directory.resolve("data"), "--cluster-tls-path=" + tls))
        .hasMessage("--cluster-tls-path: " + tls.resolve("ca.pem") + " does not exist");
    assertThat(directory.resolve("data")).doesNotExist();
  }

  private void expectRejection(String words) {
    Settings settings = Settings.ofFlags("--cluster-tls-path=" + tls);
    assertThatThrownBy(() -> ClusterKeys.of(settings.cluster(), new CertificateWatch()))
        .isInstanceOf(IllegalStateException.class)
        .hasMessage("--cluster-tls-path: " + tls + "/" + words);
  }
}
