package io.herald.broker.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.broker.transport.TlsLayer;
import io.herald.common.http.WebClient;
import io.herald.common.tls.CertificateExpiry;
import io.herald.config.Settings;
import io.herald.config.TlsSettings;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import io.herald.testkit.tls.TestIdentity;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.SslHandler;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSession;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** nsqd's TLS settings as a client sees them. The test generates its certificates. */
class ServerTlsTest {
  private static final TestCertificates CA = TestCertificates.create("our CA");
  private static final TestCertificates OTHER_CA = TestCertificates.create("another CA");
  private static final Duration LIMIT = Duration.ofMinutes(1);

  @TempDir private Path directory;
  private final CertificateWatch watch = new CertificateWatch();
  private TestIdentity node;

  @BeforeEach
  void writeFiles() {
    node = CA.issue("node", KeyKind.EC_P256);
    node.writeTo(directory);
    CA.writeCa(directory.resolve("ca.pem"));
  }

  @Test
  void tls12And13AreSupportedAndOlderVersionsAreNot() throws Exception {
    try (ServerTls tls = start()) {
      assertThat(connect(tls, CA.clientContext(), "TLSv1.2").getProtocol()).isEqualTo("TLSv1.2");
      assertThat(connect(tls, CA.clientContext(), "TLSv1.3").getProtocol()).isEqualTo("TLSv1.3");
    }
    try (ServerTls tls = start("--tls-min-version=tls1.3")) {
      assertThat(connect(tls, CA.clientContext(), "TLSv1.3").getProtocol()).isEqualTo("TLSv1.3");
      assertThatThrownBy(() -> connect(tls, CA.clientContext(), "TLSv1.2"))
          .isInstanceOf(SSLException.class);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aClientThatRequestsKeyUpdatesMustReadTheReplies(boolean isReading) throws Exception {
    try (ServerTls tls = start()) {
      AtomicBoolean isStalled = new AtomicBoolean();
      EmbeddedChannel server =
          new EmbeddedChannel(
              new ChannelOutboundHandlerAdapter() {
                @Override
                public void flush(ChannelHandlerContext context) {
                  if (!isStalled.get()) {
                    context.flush();
                  }
                }
              },
              new TlsLayer(tls.newEngine(), Runnable::run, LIMIT, any -> {}, any -> {}).handler());
      var engine = CA.clientContext().createSSLEngine("127.0.0.1", 4150);
      engine.setUseClientMode(true);
      EmbeddedChannel client = new EmbeddedChannel(new SslHandler(engine));
      for (int step = 0; step < 5; step++) {
        transfer(client, server);
        transfer(server, client);
      }
      assertThat(engine.getSession().getProtocol()).isEqualTo("TLSv1.3");
      isStalled.set(!isReading);
      for (int n = 0; n < 200; n++) {
        engine.beginHandshake(); // with TLS 1.3, this requests a key update
        client.writeOutbound(Unpooled.wrappedBuffer(new byte[1]));
        transfer(client, server);
        transfer(server, client);
      }
      assertThat(server.isOpen()).isEqualTo(isReading);
      server.finishAndReleaseAll();
      client.finishAndReleaseAll();
    }
  }

  @Test
  void aHandshakeInTinyFragmentsIsAborted() throws Exception {
    try (ServerTls tls = start()) {
      var layer = new TlsLayer(tls.newEngine(), Runnable::run, LIMIT, any -> {}, any -> {});
      EmbeddedChannel server = new EmbeddedChannel(layer.handler());
      String longHello = "160303000401007ff0";
      server.writeInbound(
          Unpooled.wrappedBuffer(HexFormat.of().parseHex(longHello + "160303000103".repeat(200))));
      assertThat(server.isOpen()).isFalse();
    }
  }

  private static void transfer(EmbeddedChannel from, EmbeddedChannel to) {
    while (to.isOpen() && !from.outboundMessages().isEmpty()) {
      to.writeInbound(from.<ByteBuf>readOutbound());
    }
  }

  @Test
  void withoutAPolicyNoCertificateIsRequested() throws Exception {
    try (ServerTls tls = start()) {
      assertThat(connect(tls, CA.clientContext(), "TLSv1.3")).isNotNull();
    }
  }

  @Test
  void requireNeedsACertificateButAcceptsAny() throws Exception {
    try (ServerTls tls = start("--tls-client-auth-policy=require")) {
      TestIdentity untrusted = OTHER_CA.issue("untrusted", KeyKind.EC_P256);
      assertThat(connect(tls, CA.clientContext(untrusted), "TLSv1.2")).isNotNull();
      assertThatThrownBy(() -> connect(tls, CA.clientContext(), "TLSv1.2"))
          .isInstanceOf(SSLException.class);
    }
  }

  @Test
  void requireVerifyAcceptsOnlyCertificatesFromItsCa() throws Exception {
    String ca = "--tls-root-ca-file=" + directory.resolve("ca.pem");
    try (ServerTls tls = start("--tls-client-auth-policy=require-verify", ca)) {
      TestIdentity friend = CA.issue("friend", KeyKind.EC_P256);
      TestIdentity untrusted = OTHER_CA.issue("friend", KeyKind.EC_P256);
      TestIdentity late = CA.issueExpired("friend", KeyKind.EC_P256);
      assertThat(connect(tls, CA.clientContext(friend), "TLSv1.3")).isNotNull();
      for (TestIdentity wrong : List.of(untrusted, late)) {
        assertThatThrownBy(() -> connect(tls, CA.clientContext(wrong), "TLSv1.2"))
            .isInstanceOf(SSLException.class);
      }
      assertThatThrownBy(() -> connect(tls, CA.clientContext(), "TLSv1.2"))
          .isInstanceOf(SSLException.class);
    }
  }

  @Test
  void changedFilesAreUsedAndBrokenOnesAreNot() throws Exception {
    try (ServerTls tls = start();
        CapturedLog log = CapturedLog.of(CertificateFiles.class)) {
      List<CertificateExpiry> loaded = watch.expiries();
      Files.writeString(directory.resolve("cert.pem"), "broken");
      watch.check();
      assertThat(log.lines())
          .anyMatch(
              line -> line.contains("cannot be used, keeping the previous ones: " + directory));
      assertThat(shown(tls)).isEqualTo(node.chain().get(0));
      assertThat(watch.expiries()).isNotEmpty().isEqualTo(loaded);
      assertThat(watch.failures()).singleElement().asString().contains("cert.pem");

      TestIdentity renewed = CA.issue("renewed", KeyKind.RSA_2048);
      renewed.writeTo(directory);
      watch.check();
      assertThat(shown(tls)).isEqualTo(renewed.chain().get(0));
      assertThat(watch.failures()).isEmpty();
    }
  }

  @Test
  void theFirstExpiryInAChainOrBundleIsLoggedOnceUntilItIsRemoved() throws Exception {
    X509Certificate old = CA.issueExpired("old", KeyKind.EC_P256).chain().get(0);
    Path bundle = directory.resolve("ca.pem");
    Path chain = directory.resolve("cert.pem");
    TestIdentity.writeCertificates(bundle, List.of(CA.certificate(), old, OTHER_CA.certificate()));
    TestIdentity.writeCertificates(chain, List.of(node.chain().get(0), old));
    try (CapturedLog log = CapturedLog.of(CertificateWatch.class)) {
      start("--tls-root-ca-file=" + bundle).close();
      watch.check();
      watch.check();
      for (Path file : List.of(bundle, chain)) {
        assertThat(log.lines())
            .filteredOn(line -> line.contains("CN=old in " + file + " expired at "))
            .hasSize(1);
      }
    }
    CA.writeCa(bundle);
    watch.check();
    assertThat(watch.expiries())
        .filteredOn(each -> each.isNear(Instant.now()))
        .extracting(CertificateExpiry::file)
        .containsExactly(chain);
  }

  @Test
  void outgoingClientsFollowTheCaFile() throws Exception {
    Path file = directory.resolve("ca.pem");
    Supplier<ClientTls> tls =
        ClientTls.watched(Settings.ofFlags("--tls-root-ca-file=" + file).tls(), watch);
    TrustedClient http =
        new TrustedClient(tls, WebClient.Servers.DIRECT, Duration.ofSeconds(1), Runnable::run);
    WebClient before = http.get();
    assertThat(http.get()).isSameAs(before);

    OTHER_CA.writeCa(file);
    watch.check();

    assertThat(http.get()).isNotSameAs(before);
    assertThat(watch.expiries())
        .extracting(CertificateExpiry::subject)
        .containsExactly("CN=another CA");
  }

  @Test
  void invalidFilesFailStartup() {
    assertThatThrownBy(() -> start("--tls-cert=/nowhere/cert.pem"))
        .isInstanceOf(TlsFileException.class)
        .hasMessage("/nowhere/cert.pem does not exist");
  }

  private static X509Certificate shown(ServerTls tls) throws SSLException {
    return (X509Certificate) connect(tls, CA.clientContext(), "TLSv1.3").getPeerCertificates()[0];
  }

  private static SSLSession connect(ServerTls tls, SSLContext context, String version)
      throws SSLException {
    var client = context.createSSLEngine("127.0.0.1", 4150);
    client.setEnabledProtocols(new String[] {version});
    return Handshake.between(client, tls.newEngine());
  }

  private ServerTls start(String... flags) throws TlsFileException {
    List<String> all = new ArrayList<>();
    all.add("--tls-cert=" + directory.resolve("cert.pem"));
    all.add("--tls-key=" + directory.resolve("key.pem"));
    all.addAll(List.of(flags));
    TlsSettings settings = Settings.ofFlags(all.toArray(String[]::new)).tls();
    return ServerTls.start(settings, watch);
  }
}
