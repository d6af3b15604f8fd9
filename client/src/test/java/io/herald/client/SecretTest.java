package io.herald.client;

import static io.herald.client.ClientSettings.AUTH_SECRET;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SecretTest {
  @TempDir Path directory;

  private static Secret setting(String text) {
    return ClientSettings.DEFAULTS.with("auth_secret", text).value(AUTH_SECRET);
  }

  @Test
  void aFileMustBeUsableAtFirst() throws IOException {
    Path file = directory.resolve("secret");
    assertThatThrownBy(() -> setting("@" + file)).hasMessageContaining("cannot read " + file);
    Files.writeString(file, "\n");
    assertThatThrownBy(() -> setting("@" + file)).hasMessageContaining(file + " is empty");
  }

  @Test
  void aReplacedFileTakesEffectOnceItIsValid() throws IOException {
    Path file = Files.writeString(directory.resolve("secret"), "old\n");
    Secret secret = setting("@" + file).requiring(text -> !text.contains(" "), "has a space");

    Files.delete(file);
    assertThat(secret.value()).isEqualTo("old");
    Files.writeString(file, "");
    assertThat(secret.value()).isEqualTo("old");
    Files.writeString(file, "not valid");
    assertThat(secret.value()).isEqualTo("old");
    Files.writeString(file, "new\n");
    assertThat(secret.value()).isEqualTo("new");
  }

  @Test
  void theValueIsNotPrinted() {
    assertThat(setting("s3cret").value()).isEqualTo("s3cret");
    assertThat(setting("s3cret")).hasToString("...");
  }
}
