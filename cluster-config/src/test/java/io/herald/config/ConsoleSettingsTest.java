package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetAddress;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ConsoleSettingsTest {

  @Test
  void defaultsMatchNsqadmin() {
    ConsoleSettings console = Settings.defaults().console();
    assertThat(console.root()).isEqualTo("/");
    assertThat(console.adminUser()).isEmpty();
    assertThat(console.aclHttpHeader()).isEqualTo("X-Forwarded-User");
    assertThat(console.allowConfigFromCidr()).isEqualTo("127.0.0.1/8");
    assertThat(console.notificationHttpEndpoint()).isEmpty();
    assertThat(console.graphiteUrl()).isEmpty();
    assertThat(console.proxyGraphite()).isFalse();
    assertThat(console.consoleIdleTimeout()).isEqualTo(Duration.ofHours(1));
    assertThat(console.consoleLoginTimeout()).isEqualTo(Duration.ofHours(12));
  }

  /** Otherwise the console would bypass {@code --http-address}. */
  @ParameterizedTest
  @CsvSource({
    "--http-address=127.0.0.1:0, 127.0.0.1:4171",
    "--http-address=[fd00::1]:4151, [fd00::1]:4171",
    "--http-address=/run/herald.sock, 127.0.0.1:4171",
    "--http-address=:4151, 0.0.0.0:4171",
    "--console-address=:5171, 0.0.0.0:5171"
  })
  void theConsoleListensOnTheHttpHost(String flag, String address) {
    assertThat(Settings.ofFlags(flag).console().consoleAddress()).contains(Endpoint.parse(address));
  }

  @ParameterizedTest
  @CsvSource({"'',/", "nsq,/nsq/", "/nsq,/nsq/", "/a/b.c/,/a/b.c/"})
  void theRootHasASlashAtBothEnds(String path, String root) {
    assertThat(Settings.ofFlags("--base-path=" + path).console().root()).isEqualTo(root);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "--base-path=/../etc",
        "--base-path=/\"><script>",
        "--allow-config-from-cidr=localhost/8",
        "--allow-config-from-cidr=10.0.0.0/33",
        "--graphite-url=graphite:8080",
        "--notification-http-endpoint=https://my_web_1/",
        "--proxy-graphite",
        "--allowed-host=https://nsq.example",
        "--allowed-host=nsq.example:443",
      })
  void rejectsBadValues(String flag) {
    assertThatThrownBy(() -> Settings.ofFlags(flag)).isInstanceOf(SettingException.class);
  }

  @Test
  void acceptsSeveralAdminUsers() {
    assertThat(Settings.ofFlags("--admin-user=ann", "--admin-user=bob").console().adminUser())
        .isEqualTo(List.of("ann", "bob"));
  }

  @ParameterizedTest
  @CsvSource({
    "127.0.0.1/8, 127.200.0.1, true",
    "127.0.0.1/8, 128.0.0.1, false",
    "127.0.0.1/8, ::1, false",
    "127.0.0.1/8, ::ffff:127.0.0.1, true",
    "10.1.2.3/32, 10.1.2.3, true",
    "10.1.2.3/32, 10.1.2.2, false",
    "10.1.2.3/23, 10.1.3.200, true",
    "0.0.0.0/0, 9.9.9.9, true",
    "fd00::/8, fdff::1, true",
    "fd00::/8, fe00::1, false",
  })
  void aRangeContainsAddressesWithItsPrefix(String range, String address, boolean isIn)
      throws Exception {
    assertThat(AddressRange.parse(range).contains(InetAddress.getByName(address))).isEqualTo(isIn);
  }
}
