package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The NSQ servers start with their own flags and config files. */
class ProgramTest {
  @TempDir private Path directory;

  private static LoadedSettings load(Program program, String... flags) {
    return SettingsLoader.load(program, List.of(flags), Map.of());
  }

  @Test
  void nsqlookupdHasItsOwnAddresses() {
    LookupSettings lookup =
        load(
                Program.NSQLOOKUPD,
                "-tcp-address=:1",
                "--http-address",
                "127.0.0.1:2",
                "-broadcast-address=here",
                "-inactive-producer-timeout=1m",
                "-tombstone-lifetime=5s",
                "-verbose")
            .settings()
            .lookup();
    assertThat(lookup.lookupTcpAddress()).contains(Endpoint.parse(":1"));
    assertThat(lookup.lookupHttpAddress()).contains(Endpoint.parse("127.0.0.1:2"));
    assertThatThrownBy(() -> load(Program.NSQLOOKUPD, "--mem-queue-size=1"))
        .hasMessage("unknown flag --mem-queue-size: nsqlookupd --help lists all flags");
    assertThatThrownBy(() -> load(Program.NSQLOOKUPD, "--tcp-address=x"))
        .hasMessageStartingWith("--tcp-address=x (flag): must be host:port");
  }

  @Test
  void noProgramIgnoresASecuritySetting() throws Exception {
    List<Setting<?>> settings = new ArrayList<>(Setting.of(TlsSettings.class));
    settings.addAll(
        List.of(
            AuthSettings.AUTH,
            AuthSettings.AUTH_FILE,
            AuthSettings.AUTH_HTTP_ADDRESS,
            ClusterSettings.CLUSTER_SECRET));
    for (Program program : List.of(Program.NSQLOOKUPD, Program.NSQADMIN)) {
      for (Setting<?> setting : settings) {
        Path toml =
            Files.writeString(
                directory.resolve("toml"), setting.name().replace('-', '_') + " = \"x\"");
        Path hocon =
            Files.writeString(directory.resolve("hocon"), "herald." + setting.name() + ": x");
        for (Map<String, String> environment :
            List.of(
                Map.of(setting.environmentName(), "x"),
                Map.of("HERALD_NSQD_CONFIG", toml.toString()),
                Map.of("HERALD_CONFIG", hocon.toString()))) {
          assertThatThrownBy(() -> SettingsLoader.load(program, List.of(), environment))
              .hasMessageContaining(program.word() + " does not support this security setting");
        }
      }
    }
    Path file = Files.writeString(directory.resolve("nsqd"), "tls_cert = \"\"\nauth = \"token\"");
    assertThatThrownBy(() -> load(Program.NSQD, "--config=" + file))
        .hasMessageStartingWith("auth (");
    assertThatThrownBy(
            () -> SettingsLoader.load(Program.NSQADMIN, List.of(), Map.of("HERALD_TOKEN", "x")))
        .hasMessageStartingWith("HERALD_TOKEN (environment): nsqadmin does not");
    assertThatThrownBy(
            () -> SettingsLoader.rejectSecurityVariables(Map.of("HERALD_AUTH", "token"), "it"))
        .hasMessageStartingWith("HERALD_AUTH (environment): it takes");
    assertThat(
            SettingsLoader.load(Program.NSQLOOKUPD, List.of(), Map.of("HERALD_AUTH", "none"))
                .warnings())
        .isEmpty();
  }

  @Test
  void nsqadminAcceptsAllOfItsFlags() {
    LoadedSettings loaded =
        load(
            Program.NSQADMIN,
            "-lookupd-http-address=a:4161",
            "-lookupd-http-address=b:4161",
            "-nsqd-http-address=c:4151",
            "-http-address=:80",
            "-base-path=/nsq",
            "-admin-user=ann",
            "-acl-http-header=X-User",
            "-allow-config-from-cidr=10.0.0.0/8",
            "-notification-http-endpoint=http://h/x",
            "-graphite-url=http://g",
            "-proxy-graphite",
            "-statsd-interval=1m",
            "-statsd-prefix=nsq.%s",
            "-statsd-counter-format=x",
            "-statsd-gauge-format=x",
            "-dev-static-dir=x",
            "-http-client-connect-timeout=2s",
            "-http-client-request-timeout=5s",
            "-http-client-tls-root-ca-file=ca.pem",
            "-http-client-tls-cert=c.pem",
            "-http-client-tls-key=k.pem",
            "-http-client-tls-insecure-skip-verify",
            "-log-level=warn",
            "-log-prefix=x",
            "-verbose");
    Settings settings = loaded.settings();
    assertThat(settings.upstream())
        .isEqualTo(
            new UpstreamSettings(
                List.of(Endpoint.parse("a:4161"), Endpoint.parse("b:4161")),
                List.of(Endpoint.parse("c:4151")),
                true));
    assertThat(settings.console().consoleAddress()).contains(Endpoint.parse(":80"));
    assertThat(settings.tls().tlsRootCaFile()).isEqualTo("ca.pem");
    assertThat(loaded.warnings())
        .hasSize(5)
        .allSatisfy(warning -> assertThat(warning).contains(" has no effect (flag): "))
        .anySatisfy(warning -> assertThat(warning).startsWith("--statsd-prefix "));
  }

  @Test
  void eachProgramReadsItsOwnFileKeys() throws Exception {
    Path file =
        Files.writeString(
            directory.resolve("nsqadmin.cfg"),
            """
            http_address = "0.0.0.0:80"
            nsqlookupd_http_addresses = ["127.0.0.1:1", "127.0.0.1:2"]
            admin_users = ["ann"]
            statsd_gauge_format = "stats.gauges.%s"
            """);
    LoadedSettings loaded = load(Program.NSQADMIN, "-config=" + file);
    assertThat(loaded.settings().upstream().upstreamLookupds()).hasSize(2);
    assertThat(loaded.settings().console().adminUser()).containsExactly("ann");
    assertThat(loaded.settings().console().consoleAddress()).contains(Endpoint.parse(":80"));
    assertThat(loaded.warnings()).singleElement().asString().startsWith("statsd_gauge_format ");
  }

  @ParameterizedTest(name = "{0} {1}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          HERALD | --log-level=info                                      | 0.0.0.0:4160 0.0.0.0:4161 0.0.0.0:4171
          HERALD | --http-address=10.0.0.1:1                             | 10.0.0.1:4160 10.0.0.1:4161 10.0.0.1:4171
          HERALD | --tcp-address=10.0.0.1:1                              | 10.0.0.1:4160 0.0.0.0:4161 0.0.0.0:4171
          HERALD | --http-address=[::1]:1 --port-offset=1                | [::1]:4161 [::1]:4162 [::1]:4172
          HERALD | --tcp-address=/tmp/t --http-address=/tmp/h            | 127.0.0.1:4160 127.0.0.1:4161 127.0.0.1:4171
          HERALD | --lookup-http-address=10.0.0.1:1                      | 0.0.0.0:4160 10.0.0.1:1 0.0.0.0:4171
          HERALD | --lookup-http-address=                                | - - 0.0.0.0:4171
          HERALD | --auth=token --auth-file=f                            | - 0.0.0.0:4161 0.0.0.0:4171
          HERALD | --auth-http-address=a:1                               | - 0.0.0.0:4161 0.0.0.0:4171
          HERALD | --tls-cert=c --tls-key=k --tls-client-auth-policy=require-verify | - 0.0.0.0:4161 0.0.0.0:4171
          HERALD | --auth=token --auth-file=f --lookup-tcp-address=:4160 | 0.0.0.0:4160 0.0.0.0:4161 0.0.0.0:4171
          NSQD   | --log-level=info                                      | - - -
          NSQD   | --port-offset=100                                     | - - -
          NSQD   | --lookup-http-address=:1 --console-address=:2         | - 0.0.0.0:1 0.0.0.0:2
          """)
  void theListenersThatNsqdLacksAreNoMoreExposedThanTheOthers(
      Program program, String flags, String expected) {
    Settings settings = load(program, flags.split(" ", -1)).settings();
    assertThat(
            Stream.of(
                    settings.lookup().lookupTcpAddress(),
                    settings.lookup().lookupHttpAddress(),
                    settings.console().consoleAddress())
                .map(address -> address.map(Endpoint::toString).orElse("-")))
        .containsExactly(expected.split(" ", -1));
  }
}
