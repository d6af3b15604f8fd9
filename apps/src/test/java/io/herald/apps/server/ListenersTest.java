package io.herald.apps.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Settings;
import io.herald.config.SocketApi;
import io.herald.http.server.HttpPort;
import io.herald.node.RunningNode;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The startup banner warns once about the ports that bypass a node's authentication. */
class ListenersTest {
  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          --log-level=info |
          --auth-http-address=a:1 | through HTTP 0.0.0.0:4151, lookup HTTP 0.0.0.0:4161; add --auth=token
          --auth-http-address=a:1 --http-address=127.0.0.1:1 |
          --auth-http-address=a:1 --http-address=127.0.0.1:1 CERT | through HTTPS 0.0.0.0:4152;
          CERT --tls-client-auth-policy=require-verify |
          CERT --tls-client-auth-policy=require-verify --tls-required=tcp-https | through HTTP 0.0.0.0:4151;
          TOKEN | tokens can cross the network unencrypted
          TOKEN --http-address=127.0.0.1:1 | tokens can cross the network unencrypted
          TOKEN --http-address=127.0.0.1:1 --tcp-address=127.0.0.1:2 |
          TOKEN CERT --tls-required |
          TOKEN CERT --tls-required --lookup-tcp-address=:4160 | through lookup TCP 0.0.0.0:4160;
          TOKEN CERT --tls-required --cluster-address=10.0.0.1:1 --cluster-open | through cluster 10.0.0.1:1;
          """)
  void anOpenPortBesideAProtectedOneIsReported(String flags, String warning) {
    Settings settings =
        Settings.ofFlags(
            flags
                .replace("CERT", "--tls-cert=c --tls-key=k")
                .replace("TOKEN", "--auth=token --auth-file=f")
                .split(" ", -1));

    List<String> warnings = new Listeners(settings, listening(settings)).warnings();

    assertThat(warnings).hasSize(warning == null ? 0 : 1).allMatch(line -> line.contains(warning));
  }

  private static RunningNode listening(Settings settings) {
    return new RunningNode(
        SocketApi.NIO,
        settings.broker().tcpAddress(),
        settings.http().httpAddress(),
        settings.http().httpsAddress().filter(any -> settings.tls().isEnabled()),
        settings.lookup().lookupTcpAddress(),
        settings.lookup().lookupHttpAddress(),
        settings
            .console()
            .consoleAddress()
            .filter(any -> HttpPort.CONSOLE.requirements(settings).isOpen()),
        settings.cluster().clusterAddress(),
        List.of(),
        List.of(),
        () -> {},
        () -> Duration.ZERO,
        new CompletableFuture<>());
  }
}
