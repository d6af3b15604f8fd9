package io.herald.persistence.archive;

import static io.herald.persistence.archive.ArchiveContract.TIMEOUT;
import static io.herald.persistence.archive.ArchiveContract.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpServer;
import io.herald.config.Settings;
import io.herald.persistence.archive.ObjectStore.Content;
import io.herald.persistence.archive.ObjectStore.Digest;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.JavaCommand;
import io.herald.testkit.Programs;
import io.herald.testkit.S3Server;
import io.herald.testkit.S3Server.Vendor;
import io.herald.testkit.tls.TestCertificates;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** How requests reach an S3 server: their encoding, TLS and proxies. */
@Tag("long")
@Tag("s3")
class S3TransportTest {
  /** Above 1 MiB, from which the SDK treats an upload as large. */
  private static final int BYTES = 3 << 20;

  private static final Content CONTENT = () -> new ByteArrayInputStream(new byte[BYTES]);

  private final TestCertificates authority = TestCertificates.create("private CA");
  @TempDir private Path directory;

  /** Uses a store in a separate JVM, because the proxy and the trust store are global. */
  static final class RoundTrip {
    private RoundTrip() {}

    public static void main(String[] flags) throws IOException {
      ObjectStore store = open(flags);
      store.put("key", CONTENT, Digest.of(CONTENT));
      assertThat(store.get("key", BYTES, 10, 100)).isEqualTo(new byte[100]);
      assertThat(store.list("", Optional.empty(), 10).objects()).hasSize(1);
      store.delete("key");
    }
  }

  private static ObjectStore open(String... flags) {
    S3Server.setCredentialProperties();
    return S3Store.of(Settings.ofFlags(flags).archive(), TIMEOUT);
  }

  @ParameterizedTest
  @ValueSource(strings = {"http", "https"})
  void requestsGoThroughTheProxy(String scheme) throws Exception {
    assumeTrue(Vendor.MINIO.isInstalled(), Vendor.MINIO.missing());
    assumeTrue(Programs.find("tinyproxy").isPresent(), "needs tinyproxy on the PATH");
    boolean isTls = scheme.equals("https");
    int port = FreePort.onLoopback().getPort();
    Path config =
        Files.writeString(
            directory.resolve("proxy.conf"),
            "Listen 127.0.0.1\nTimeout 600\nLogLevel Info\nPort " + port + "\n");
    Path log = directory.resolve("proxy.log");
    Process proxy = start(List.of("tinyproxy", "-d", "-c", config.toString()), log);
    try (S3Server server =
        isTls ? S3Server.withTls(directory, authority) : new S3Server(Vendor.MINIO, directory)) {
      Await.until("the proxy listens", () -> Files.readString(log).contains("Accepting"));

      assertRoundTrip(
          server,
          "-D" + scheme + ".proxyHost=127.0.0.1",
          "-D" + scheme + ".proxyPort=" + port,
          "-Dhttp.nonProxyHosts="); // the default excludes the loopback address

      assertThat(Files.readString(log))
          .contains(isTls ? "CONNECT 127.0.0.1:" : "PUT " + server.endpoint());
    } finally {
      Await.exitCode(proxy.destroyForcibly(), TIMEOUT);
    }
  }

  private void assertRoundTrip(S3Server server, String... javaOptions) throws IOException {
    List<String> command = new ArrayList<>(JavaCommand.shortLived());
    command.addAll(authority.writeTrustStore(directory.resolve("trust.p12")));
    command.addAll(List.of(javaOptions));
    command.addAll(
        List.of("-cp", System.getProperty("java.class.path"), RoundTrip.class.getName()));
    command.addAll(server.flags("proxied"));
    Path log = directory.resolve("client.log");
    Process client = start(command, log);
    try {
      assertThat(Await.exitCode(client, TIMEOUT)).as(Files.readString(log)).isZero();
    } finally {
      client.destroyForcibly();
    }
  }

  private static Process start(List<String> command, Path log) throws IOException {
    return new ProcessBuilder(command)
        .redirectErrorStream(true)
        .redirectOutput(log.toFile())
        .start();
  }

  @Test
  void aCertificateFromAnUnknownCaIsRejected() throws Exception {
    assumeTrue(Vendor.MINIO.isInstalled(), Vendor.MINIO.missing());
    try (S3Server server = S3Server.withTls(directory, authority)) {
      ObjectStore store = open(server.flags("untrusted").toArray(String[]::new));

      assertThatThrownBy(() -> store.delete("key")).hasMessageContaining("certification path");
    }
  }

  /** Real servers accept both encodings, so this one records the request. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void theBodyIsEncodedAsConfiguredAndChargedOnce(boolean isChunked) throws Exception {
    var headers = new AtomicReference<Headers>();
    var received = new AtomicLong();
    var server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          headers.set(exchange.getRequestHeaders());
          received.addAndGet(exchange.getRequestBody().readAllBytes().length);
          exchange.sendResponseHeaders(403, -1);
          exchange.close();
        });
    ObjectStore store =
        open(
            "--archive=s3://bucket",
            "--archive-endpoint=http://127.0.0.1:" + server.getAddress().getPort(),
            "--archive-chunked-encoding=" + isChunked);
    server.start();
    try {
      assertThat(bytesChargedForDeniedUpload(store)).isEqualTo(received.get());
    } finally {
      server.stop(0);
    }

    assertThat(received.get() == BYTES).isEqualTo(!isChunked);
    assertThat(headers.get().getFirst("Content-Encoding"))
        .isEqualTo(isChunked ? "aws-chunked" : null);
    assertThat(headers.get().getFirst("Transfer-Encoding")).isNull();
    assertThat(headers.get().getFirst("X-Amz-Trailer")).isNull();
  }

  @ParameterizedTest
  @CsvSource({"200, ignores conditional writes", "501, HTTP 501"})
  void aServerWithoutConditionalWritesGetsNoObject(int conditionalStatus, String reason)
      throws Exception {
    Map<String, Integer> sizes = new ConcurrentHashMap<>();
    var server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          String key = exchange.getRequestURI().getPath();
          int bytes = exchange.getRequestBody().readAllBytes().length;
          int status =
              exchange.getRequestHeaders().containsKey("If-None-Match") ? conditionalStatus : 200;
          switch (exchange.getRequestMethod()) {
            case "PUT" ->
                sizes.compute(key, (any, old) -> status == 200 ? Integer.valueOf(bytes) : old);
            case "DELETE" -> sizes.remove(key);
            default -> exchange.getResponseHeaders().set("Content-Length", "" + sizes.get(key));
          }
          exchange.sendResponseHeaders(status, -1);
          exchange.close();
        });
    ObjectStore store =
        open(
            "--archive=s3://bucket",
            "--archive-endpoint=http://127.0.0.1:" + server.getAddress().getPort(),
            "--archive-chunked-encoding=false");
    server.start();
    try {
      assertThatThrownBy(() -> store.putIfAbsent("key", CONTENT, Digest.of(CONTENT)))
          .hasMessageContaining(reason);
    } finally {
      server.stop(0);
    }

    assertThat(sizes).isEmpty();
  }

  private static long bytesChargedForDeniedUpload(ObjectStore store) {
    var charged = new AtomicLong();
    var workers =
        new Workers(
            "charged",
            1,
            TIMEOUT,
            bytes -> {
              charged.addAndGet(bytes);
              return 0;
            });
    var upload =
        workers.submit(
            () -> {
              store.put("key", CONTENT, Digest.of(CONTENT));
              return "stored";
            });
    assertThatThrownBy(() -> await(upload)).hasMessageContaining("HTTP 403");
    return charged.get();
  }
}
