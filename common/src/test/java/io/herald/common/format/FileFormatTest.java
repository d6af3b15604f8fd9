package io.herald.common.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileFormatTest {
  @TempDir Path directory;

  @Test
  void aFileWithoutTheLineHasVersionOne() throws IOException {
    for (String text : List.of("", "a\nb\n", "herald-format 2x\n", "a\nherald-format 2\n")) {
      assertThat(FileFormat.read(file(text))).asString().isEqualTo(text);
    }
    assertThat(FileFormat.read(file("herald-format 1\na\n"))).asString().isEqualTo("a\n");
  }

  @Test
  void aLaterLineIsRejected() throws IOException {
    for (String text : List.of("herald-format 2", "herald-format 2\n" + "\0".repeat(100))) {
      Path file = file(text);
      String expected = file + " has format 2, but this release reads up to 1";
      assertThatThrownBy(() -> FileFormat.read(file)).hasMessageStartingWith(expected);
      assertThatThrownBy(() -> FileFormat.check(file)).hasMessageStartingWith(expected);
      assertThatThrownBy(() -> FileFormat.readJson(file)).hasMessageStartingWith(expected);
    }
  }

  @Test
  void onlyTheTopLevelPropertyIsTheVersionOfJson() throws IOException {
    var content = JsonNodeFactory.instance.objectNode().put("version", 7);
    String written = FileFormat.withVersion(content).toString();
    assertThat(written).isEqualTo("{\"formatVersion\":1,\"version\":7}");
    for (String json : List.of(written, "{\"a\":{\"formatVersion\":2}}", "{", "", "[2]")) {
      assertThat(FileFormat.readJson(file(json))).asString().isEqualTo(json);
    }
    Path later = file("{\"a\":[{}],\"formatVersion\":2}");
    assertThatThrownBy(() -> FileFormat.readJson(later)).isInstanceOf(LaterFormatException.class);
  }

  private Path file(String text) throws IOException {
    return Files.writeString(directory.resolve("file"), text);
  }
}
