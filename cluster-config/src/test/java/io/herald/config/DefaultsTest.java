package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * All defaults. Settings shared with nsqd have nsqd's defaults, except max-req-timeout and
 * data-path.
 */
class DefaultsTest {
  private final Settings settings = Settings.defaults();

  @Test
  void addressesMatchNsqdAndNsqlookupd() {
    assertThat(settings.broker().tcpAddress()).isEqualTo(new Endpoint("0.0.0.0", 4150));
    assertThat(settings.http().httpAddress()).isEqualTo(new Endpoint("0.0.0.0", 4151));
    assertThat(settings.http().httpMaxConnections()).isEqualTo(1024);
    assertThat(settings.http().metricsDetail()).isEqualTo(HttpSettings.MetricsDetail.CHANNELS);
    assertThat(settings.console().consoleAddress()).contains(new Endpoint("0.0.0.0", 4171));
    assertThat(settings.lookup().lookupTcpAddress()).contains(new Endpoint("0.0.0.0", 4160));
    assertThat(settings.lookup().lookupHttpAddress()).contains(new Endpoint("0.0.0.0", 4161));
    assertThat(settings.lookup().lookupdTcpAddress()).isEmpty();
    assertThat(settings.cluster().clusterAddress()).isEmpty();
    assertThat(settings.cluster().clusterBindAddress()).isEmpty();
    assertThat(settings.cluster().clusterSeed()).isEmpty();
    assertThat(settings.cluster().replaceAfter()).hasMinutes(10);
  }

  @Test
  void messageLimitsMatchNsqd() {
    BrokerSettings broker = settings.broker();
    assertThat(broker.broadcastAddress()).isEqualTo(Host.name());
    assertThat(broker.broadcastTcpPort()).isZero();
    assertThat(broker.broadcastHttpPort()).isZero();
    assertThat(broker.nodeId()).isEqualTo(Host.nodeId()).isBetween(0, 1023);
    assertThat(broker.memQueueSize()).isEqualTo(10_000);
    assertThat(broker.msgTimeout()).isEqualTo(Duration.ofSeconds(60));
    assertThat(broker.maxMsgTimeout()).isEqualTo(Duration.ofMinutes(15));
    assertThat(broker.maxMsgSize()).isEqualTo(1_048_576);
    assertThat(broker.maxBodySize()).isEqualTo(5_242_880);
    assertThat(broker.maxReqTimeout()).as("nsqd: 1h").isEqualTo(Duration.ofDays(30));
    assertThat(broker.maxDeferTimeout()).as("nsqd: 1h").isEqualTo(Duration.ofDays(30));
  }

  @Test
  void theClusterHostIsAdvertisedToClients() {
    assertThat(broadcast("--cluster-address=10.1.2.3:4550")).isEqualTo("10.1.2.3");
    assertThat(broadcast("--cluster-address=127.0.0.2:4550")).isEqualTo(Host.name());
    assertThat(broadcast("--cluster-address=10.1.2.3:4550", "--broadcast-address=public"))
        .isEqualTo("public");
  }

  @Test
  void theBindAddressDefaultsToTheClusterAddress() {
    String announced = "--cluster-address=10.1.2.3:14550";
    assertThat(listen(announced)).isEqualTo("10.1.2.3:14550");
    assertThat(listen(announced, "--cluster-bind-address=:4550")).isEqualTo("0.0.0.0:4550");
    assertThat(listen(announced, "--cluster-bind-address=:0")).isEqualTo("0.0.0.0:14550");
  }

  private static String listen(String... flags) {
    return openTo(flags).cluster().listenAddress().toString();
  }

  private static String broadcast(String... flags) {
    return openTo(flags).broker().broadcastAddress();
  }

  private static Settings openTo(String... flags) {
    return Settings.ofFlags(
        Stream.concat(Stream.of("--cluster-open"), Stream.of(flags)).toArray(String[]::new));
  }

  @Test
  void clientLimitsMatchNsqd() {
    BrokerSettings broker = settings.broker();
    assertThat(broker.maxHeartbeatInterval()).isEqualTo(Duration.ofSeconds(60));
    assertThat(broker.maxRdyCount()).isEqualTo(2500);
    assertThat(broker.maxNegotiatedRdyCount()).isEqualTo(65_536);
    assertThat(broker.maxOutputBufferSize()).isEqualTo(65_536);
    assertThat(broker.maxOutputBufferTimeout()).isEqualTo(Duration.ofSeconds(30));
    assertThat(broker.minOutputBufferTimeout()).isEqualTo(Duration.ofMillis(25));
    assertThat(broker.outputBufferTimeout()).isEqualTo(Duration.ofMillis(250));
    assertThat(broker.maxChannelConsumers()).isZero();
    assertThat(broker.topologyRegion()).isEmpty();
    assertThat(broker.topologyZone()).isEmpty();
    assertThat(broker.e2eProcessingLatencyPercentile()).isEmpty();
    assertThat(broker.e2eProcessingLatencyWindowTime()).isEqualTo(Duration.ofMinutes(10));
    assertThat(settings.lookup().inactiveProducerTimeout()).isEqualTo(Duration.ofMinutes(5));
    assertThat(settings.lookup().tombstoneLifetime()).isEqualTo(Duration.ofSeconds(45));
  }

  @Test
  void heraldLimitsDependOnTheMachine() {
    BrokerSettings broker = settings.broker();
    assertThat(broker.maxDeferredPerChannel()).isEqualTo(1_000_000);
    assertThat(broker.loops())
        .isEqualTo(Math.max(1, Runtime.getRuntime().availableProcessors() / 2));
    assertThat(broker.transport()).isEqualTo(SocketApi.AUTO);
    assertThat(broker.busyPoll()).isTrue();
    assertThat(broker.drainTimeout()).isEqualTo(Duration.ofSeconds(8));
  }

  @Test
  void securityIsOffAsInNsqdAndTlsIsModern() {
    assertThat(settings.tls())
        .isEqualTo(
            new TlsSettings(
                "",
                "",
                "",
                TlsSettings.ClientAuthPolicy.NONE,
                TlsSettings.Required.FALSE,
                TlsSettings.Version.TLS1_2));
    assertThat(settings.tls().isEnabled()).isFalse();
    assertThat(settings.auth())
        .isEqualTo(
            new AuthSettings(
                AuthSettings.Auth.NONE,
                "",
                "",
                false,
                List.of(),
                AuthSettings.RequestMethod.GET,
                Duration.ofSeconds(2),
                Duration.ofSeconds(5)));
    assertThat(settings.auth().hasServers()).isFalse();
    assertThat(settings.http().httpsAddress()).contains(new Endpoint("0.0.0.0", 4152));
    assertThat(settings.http().allowedHost()).isEmpty();
    assertThat(settings.cluster().isAuthenticated()).isFalse();
  }

  @Test
  void compressionIsOfferedAsInNsqd() {
    assertThat(settings.broker().snappy()).isTrue();
    assertThat(settings.broker().deflate()).isTrue();
    assertThat(settings.broker().maxDeflateLevel()).isEqualTo(6);
  }

  @Test
  void connectionsAreBounded() {
    BrokerSettings broker = settings.broker();
    assertThat(broker.maxConnections()).isEqualTo(20_000);
    assertThat(broker.maxConnectionsPerAddress()).as("no limit").isZero();
    assertThat(broker.firstCommandTimeout()).isEqualTo(Duration.ofSeconds(30));
    assertThat(broker.tlsHandshakeTimeout()).isEqualTo(Duration.ofSeconds(5));
    assertThat(Settings.ofFlags("--first-command-timeout=2s").broker().tlsHandshakeTimeout())
        .isEqualTo(Duration.ofSeconds(2));
  }

  @Test
  void batchesFitIntoSegments() {
    assertThat(settings.store().batchBytesMax()).isEqualTo(1 << 20);
    StoreSettings copies =
        Settings.ofFlags(
                "--store=replicated",
                "--cluster-address=a:1",
                "--cluster-seed=a:1",
                "--cluster-seed=b:1",
                "--cluster-seed=c:1",
                "--cluster-open",
                "--segment-bytes=2MiB")
            .store();
    assertThat(copies.batchBytesMax()).isEqualTo(512 << 10);
    assertThat(copies.grownBatchBytesMax()).isEqualTo(512 << 10);
    assertThat(settings.store().grownBatchBytesMax()).isEqualTo(1 << 20);
  }

  @Test
  void dedupKeysAreRememberedForTenMinutes() {
    assertThat(settings.broker().dedupWindow()).isEqualTo(Duration.ofMinutes(10));
    assertThat(settings.broker().dedupKeysMax()).isEqualTo(100_000);
  }

  @Test
  void statsdMatchesNsqdAndIsOff() {
    assertThat(settings.statsd())
        .isEqualTo(new StatsdSettings("", "nsq.%s", Duration.ofSeconds(60), true, 508, false));
    assertThat(settings.statsd().isEnabled()).isFalse();
  }

  @Test
  void theStoreIsEmbeddedAndSurvivesPowerLoss() {
    assertThat(settings.store())
        .isEqualTo(
            new StoreSettings(
                StoreSettings.Kind.EMBEDDED,
                Durability.POWER,
                Duration.ofSeconds(1),
                64L << 20,
                Duration.ofMillis(100),
                Duration.ofDays(3),
                0,
                Duration.ofSeconds(60),
                0,
                Duration.ofHours(6),
                0,
                100L << 20));
  }

  @Test
  void theNodeIsNamedAfterItsHostAndStoresDataUnderTheWorkingDirectory() {
    assertThat(settings.node().nodeName()).isNotEmpty();
    assertThat(settings.node().dataPath()).isEqualTo(Path.of("data"));
    assertThat(settings.node().logLevel()).isEqualTo(LogLevel.INFO);
    assertThat(settings.node().logPrefix()).isEqualTo("[herald] ");
  }

  @Test
  void aPortOffsetMovesOnlyDefaultPortsAndSelectsTheLocalSeed() {
    Settings second =
        Settings.ofFlags(
            "--port-offset=100",
            "--http-address=127.0.0.1:8080",
            "--store=replicated",
            "--cluster-seed=127.0.0.1:4550",
            "--cluster-seed=127.0.0.1:4650",
            "--cluster-seed=127.0.0.1:4750");
    assertThat(second.broker().tcpAddress()).hasToString("0.0.0.0:4250");
    assertThat(second.http().httpAddress()).hasToString("127.0.0.1:8080");
    assertThat(second.http().httpsAddress()).contains(Endpoint.allInterfaces(4252));
    assertThat(second.lookup().lookupTcpAddress()).contains(new Endpoint("127.0.0.1", 4260));
    assertThat(second.lookup().lookupHttpAddress()).contains(new Endpoint("127.0.0.1", 4261));
    assertThat(second.console().consoleAddress()).contains(new Endpoint("127.0.0.1", 4271));
    assertThat(second.cluster().advertisedAddress()).hasToString("127.0.0.1:4650");
    assertThat(second.node().nodeName()).endsWith("-100");
  }

  @Test
  void everyDefaultRoundTrips() {
    for (Setting<?> setting : SettingTable.all()) {
      assertThat(setting.read(List.of(setting.defaultText())))
          .as(setting.name())
          .isEqualTo(setting.defaultValue());
    }
  }
}
