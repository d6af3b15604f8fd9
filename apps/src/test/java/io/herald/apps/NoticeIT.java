package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.jar.JarFile;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Compares the generated NOTICE file with the jars of this build. */
class NoticeIT {
  @Test
  void noticeListsExactlyTheShippedLibraries() throws IOException {
    List<String> listed =
        Files.readAllLines(Path.of("../NOTICE")).stream()
            .filter(line -> line.matches("  \\S+:\\S+"))
            .map(line -> line.substring(line.indexOf(':') + 1))
            .toList();
    try (JarFile jar = new JarFile("target/herald/lib/herald-apps.jar")) {
      List<String> shipped =
          Stream.of(jar.getManifest().getMainAttributes().getValue("Class-Path").split(" ", -1))
              .filter(name -> !name.startsWith("herald-"))
              .map(name -> name.replaceFirst("-\\d+\\.\\d.*", ""))
              .toList();
      assertThat(listed).as("NOTICE; run 'make notice'").hasSameElementsAs(shipped);
    }
  }
}
