package io.herald.multijvm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.compressors.gzip.GzipCompressorInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Archives are intact and complete even if the pipe is killed while writing. */
@Tag("long")
class PipeToTarTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  @TempDir private Path directory;

  @Test
  void everyMessageIsInAnArchiveWhenThePipeIsKilled() throws Exception {
    PipeSource source = new PipeSource(BROKER);
    List<String> words = new ArrayList<>(source.words());
    words.addAll(List.of("to", "tar", "--output-dir=" + directory));
    words.addAll(List.of("--compress=gzip", "--rotate-size=100000"));
    try (PipeProcess pipe = new PipeProcess(words)) {
      for (int i = 0; i < 2; i++) {
        source.publish(0.3);
        source.awaitProgress();
        pipe.kill9();
        pipe.restart();
      }
      source.publish(1);
      source.awaitEmpty(pipe);
      assertThat(pipe.stop()).isZero();
    }
    Set<String> names = new HashSet<>();
    Set<String> bodies = new HashSet<>();
    int entries = 0;
    for (Path archive : archives()) {
      assertThat(archive.toString()).endsWith(".tar.gz");
      try (TarArchiveInputStream tar = read(archive)) {
        for (TarArchiveEntry each = tar.getNextEntry(); each != null; each = tar.getNextEntry()) {
          names.add(each.getName());
          bodies.add(new String(tar.readAllBytes(), UTF_8));
          entries++;
        }
      }
    }
    System.out.println(
        "archives have " + bodies.size() + " messages, " + (entries - names.size()) + " repeats");
    assertThat(names).hasSize(PipeSource.MESSAGES);
    assertThat(bodies).hasSize(PipeSource.MESSAGES);
  }

  private static TarArchiveInputStream read(Path archive) throws IOException {
    return new TarArchiveInputStream(
        GzipCompressorInputStream.builder()
            .setInputStream(new BufferedInputStream(Files.newInputStream(archive)))
            .setDecompressConcatenated(true)
            .get());
  }

  private List<Path> archives() throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files.toList();
    }
  }
}
