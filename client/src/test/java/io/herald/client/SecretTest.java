package io.herald.client;

import static io.herald.client.ClientSettings.AUTH_SECRET;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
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
    assertThatThrownBy(() -> setting("@" + file)).hasMessageContaining(file + " does not exist");
    Files.writeString(file, "\n");
    assertThatThrownBy(() -> setting("@" + file)).hasMessageContaining(file + " is empty");
  }

  @Test
  void aFileFromWindowsHasTheSameSecret() throws IOException {
    for (Charset charset : List.of(StandardCharsets.UTF_8, StandardCharsets.UTF_16LE)) {
      Path file = Files.writeString(directory.resolve("secret"), "\uFEFFpäss\r\n", charset);
      assertThat(setting("@" + file).value()).isEqualTo("päss");
    }
  }

  @Test
  void aReplacedFileTakesEffectOnceItIsValid() throws Exception {
    List<Path> files = new ArrayList<>();
    List<Secret> secrets = new ArrayList<>();
    for (String name : List.of("missing", "empty", "invalid", "valid")) {
      Path file = Files.writeString(directory.resolve(name), "old\n");
      files.add(file);
      secrets.add(setting("@" + file).requiring(text -> !text.contains(" "), "has a space"));
    }

    Files.delete(files.get(0));
    Files.writeString(files.get(1), "");
    Files.writeString(files.get(2), "not valid");
    Files.writeString(files.get(3), "new\n");
    Await.until("the youngest secret is checked", () -> secrets.get(3).value().equals("new"));
    assertThat(secrets).extracting(Secret::value).containsExactly("old", "old", "old", "new");

    for (Path file : files) {
      Files.writeString(file, "new");
    }
    Await.until("all are new", () -> secrets.stream().allMatch(each -> each.value().equals("new")));
  }

  @Test
  void theValueIsNotPrinted() {
    assertThat(setting("s3cret").value()).isEqualTo("s3cret");
    assertThat(setting("s3cret")).hasToString("...");
  }
}
