package io.herald.protocol.name;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ServerAddressTest {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "h",
        "broker-1.example",
        "my_nsqd_1",
        "nsqd.1",
        "büro",
        "10.0.0.9",
        "::1",
        "fe80::1%eth0"
      })
  void hostNamesAndAddressesAreHosts(String host) {
    assertThat(ServerAddress.isHost(host)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "10.0.0.9/admin?x=",
        "10.0.0.9:80",
        "[::1]",
        "me@host",
        "host#",
        "host?",
        "host\\",
        "a b",
        "a\nb",
        "a%2fb",
        "::1/x",
        "\uFF0F",
        "\u2100"
      })
  void aHostThatWouldAlterAUrlIsInvalid(String host) {
    assertThat(ServerAddress.isHost(host)).isFalse();
  }

  @Test
  void portsMustBeInRange() {
    assertThat(ServerAddress.isValid("h", 1)).isTrue();
    assertThat(ServerAddress.isValid("h", 65_535)).isTrue();
    assertThat(ServerAddress.isValid("h", 65_536)).isFalse();
    assertThat(ServerAddress.isValid("h", 0)).isFalse();
    assertThat(ServerAddress.isValid("h", -1)).isFalse();
  }
}
