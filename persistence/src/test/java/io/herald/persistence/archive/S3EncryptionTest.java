package io.herald.persistence.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpServer;
import io.herald.config.Settings;
import io.herald.persistence.archive.ObjectStore.Content;
import io.herald.persistence.archive.ObjectStore.Digest;
import io.herald.testkit.S3Server;
import java.io.ByteArrayInputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Uploads request the configured server-side encryption. This needs no S3 server. */
@Tag("long")
class S3EncryptionTest {
  @ParameterizedTest
  @CsvSource({"s3, , AES256", "kms, alias/ours, aws:kms"})
  void anUploadNamesTheAlgorithmAndKey(String sse, String key, String algorithm) throws Exception {
    var headers = new AtomicReference<Headers>();
    var server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          headers.set(exchange.getRequestHeaders());
          exchange.getRequestBody().readAllBytes();
          exchange.sendResponseHeaders(403, -1);
          exchange.close();
        });
    S3Server.setCredentialProperties();
    Settings settings =
        Settings.ofFlags(
            "--archive=s3://bucket",
            "--archive-endpoint=http://127.0.0.1:" + server.getAddress().getPort(),
            "--archive-sse=" + sse,
            "--archive-sse-kms-key=" + (key == null ? "" : key));
    ObjectStore store = S3Store.of(settings.archive(), ArchiveContract.TIMEOUT);
    Content content = () -> new ByteArrayInputStream(new byte[1]);
    server.start();
    try {
      assertThatThrownBy(() -> store.put("key", content, Digest.of(content)))
          .hasMessageContaining("HTTP 403");
    } finally {
      server.stop(0);
    }

    assertThat(headers.get().getFirst("X-Amz-Server-Side-Encryption")).isEqualTo(algorithm);
    assertThat(headers.get().getFirst("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id"))
        .isEqualTo(key);
  }
}
