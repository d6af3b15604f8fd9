package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SecretStrengthTest {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "aaaaaaaaaaaaaaaa",
        "00000000000000000000000000000000",
        "0123456789abcdef",
        "0123456789abcdef0123456789abcdef",
        "1234567890123456",
        "9876543210987654",
        "abcdefghijklmnop",
        "abababababababab",
        "aaaabbbbccccdddd",
        "qwertyuiopasdfgh",
        "hunter2hunter2hunter2",
        "passwordpassword",
        "SuperSecretPassword123!",
        "changeme-changeme",
        "my-herald-cluster-secret",
        "correct horse battery staple",
        "x               y"
      })
  void aWeakSecretIsRejectedWithoutBeingShown(String secret) {
    assertThatThrownBy(
            () -> SettingsLoader.load(List.of(), Map.of("HERALD_CLUSTER_SECRET", secret)))
        .isInstanceOf(SettingException.class)
        .hasMessageContaining("openssl rand -hex 16")
        .hasMessageNotContaining(secret);
  }

  @Test
  void randomSecretsAreAccepted() {
    Random random = new Random(74);
    byte[] bytes = new byte[16];
    for (int n = 0; n < 10_000; n++) {
      random.nextBytes(bytes);
      assertThat(
              List.of(HexFormat.of().formatHex(bytes), Base64.getEncoder().encodeToString(bytes)))
          .noneMatch(SecretStrength::isWeak);
    }
  }
}
