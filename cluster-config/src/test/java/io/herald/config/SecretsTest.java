package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SecretsTest {
  /** As {@code config show} prints them. */
  @Test
  void settingsAreShownWithoutPasswordsInAddresses() {
    String address = "http://ann:one@host/path?key=two";
    List<String> flags =
        List.of(
            "--graphite-url=" + address,
            "--notification-http-endpoint=" + address,
            "--auth-http-address=" + address);
    assertThat(SettingsLoader.load(flags, Map.of()).values())
        .filteredOn(value -> value.value().contains("//"))
        .hasSize(3)
        .extracting(LoadedSettings.Value::value)
        .containsOnly("http://...@host/...");
  }

  @Test
  void anErrorDoesNotQuoteAWebhook() {
    List<String> flags = List.of("--notification-http-endpoint=hooks.example/services/secret");
    assertThatThrownBy(() -> SettingsLoader.load(flags, Map.of()))
        .hasMessageContaining("=hooks.example/... ");
    assertThat(
            Secrets.maskCredentials("unknown option --pots=https://h/secret; at 'http://h/secret'"))
        .doesNotContain("secret");
    assertThat(
            Secrets.maskCredentials(
                "to https://h/services/T0/a8Bc3dE9fG0hI1jK2 or http://h:4161/lookup?topic=t"))
        .isEqualTo("to https://h/... or http://h:4161/lookup?topic=t");
  }

  @Test
  void maskingPathsKeepsJsonEscapesIntact() {
    assertThat(Secrets.maskPaths("{\"detail\":\"t/c:\\n/data/other \\\"/data\\\"\"}"))
        .isEqualTo("{\"detail\":\"t/c:\\n... \\\"...\\\"\"}");
  }

  @Test
  void theNameOfAnActorSystemIsNoCredential() {
    assertThat(Secrets.maskCredentials("akka://herald@a:1 http://ann:one@b"))
        .isEqualTo("akka://herald@a:1 http://...@b");
  }
}
