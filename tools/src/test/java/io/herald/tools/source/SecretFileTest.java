package io.herald.tools.source;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.client.ClientSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SecretFileTest {
  @Test
  void theAuthSecretIsReadFromAFile(@TempDir Path directory) throws IOException {
    Path file = directory.resolve("secret");
    List<String> options = List.of("auth_secret,@" + file);
    assertThatThrownBy(() -> BrokerOptions.with(ClientSettings.DEFAULTS, options))
        .hasMessageContaining("cannot read " + file);

    Files.writeString(file, "s3cret\n");
    assertThat(
            BrokerOptions.with(ClientSettings.DEFAULTS, options).value(ClientSettings.AUTH_SECRET))
        .isEqualTo("s3cret");
  }
}
