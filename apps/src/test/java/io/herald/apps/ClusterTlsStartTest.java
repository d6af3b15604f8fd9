package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.Settings;
import io.herald.testkit.tls.KeyFormat;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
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
    expectRejection("key.pem: cannot be read");
    Files.writeString(tls.resolve("cert.pem"), "no certificate");
    expectRejection("cert.pem: has no certificate");
    Files.delete(tls.resolve("ca.pem"));
    expectRejection("ca.pem: cannot be read");
  }

  @Test
  void aNodeWithBadFilesAcquiresNothing() throws Exception {
    Files.delete(tls.resolve("ca.pem"));
    assertThatThrownBy(
            () -> new NodeUnderTest(directory.resolve("data"), "--cluster-tls-path=" + tls))
        .hasMessage("--cluster-tls-path: " + tls.resolve("ca.pem") + ": cannot be read");
    assertThat(directory.resolve("data")).doesNotExist();
  }

  private void expectRejection(String words) {
    Settings settings = Settings.ofFlags("--cluster-tls-path=" + tls);
    assertThatThrownBy(() -> ClusterKeys.of(settings.cluster()))
        .isInstanceOf(IllegalStateException.class)
        .hasMessage("--cluster-tls-path: " + tls + "/" + words);
  }
}
