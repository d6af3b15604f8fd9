package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Each message is written as a complete line, even if the pipe is killed or the disk is full. */
@Tag("long")
class PipeToFileTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  /** Small enough to be reached after half of the messages. */
  private static final int LARGEST_FILE = PipeSource.MESSAGES * 5;

  private static final int KILLS = 4;

  @TempDir private Path directory;

  @Test
  void everyMessageIsAWholeLine() throws Exception {
    PipeSource source = new PipeSource(BROKER);
    List<String> words = new ArrayList<>(source.words());
    words.addAll(List.of("to", "file", "--output-dir=" + directory));
    try (PipeProcess pipe = new PipeProcess(words)) {
      for (int i = 0; i < KILLS; i++) {
        source.publish(0.1);
        source.awaitProgress();
        pipe.kill9();
        pipe.restart();
      }
      source.awaitProgress();
      pipe.limitFiles(Integer.toString(LARGEST_FILE)); // as if the disk were full
      source.publish(0.3);
      Await.pass(Duration.ofSeconds(3));
      pipe.limitFiles("unlimited");
      source.publish(1);
      source.awaitEmpty(pipe);
      assertThat(pipe.stop()).isZero();
    }
    PipeSource.check("the files", lines());
    assertThat(source.dead()).isZero();
  }

  private List<String> lines() throws IOException {
    List<String> lines = new ArrayList<>();
    try (Stream<Path> files = Files.list(directory)) {
      for (Path file : (Iterable<Path>) files::iterator) {
        lines.addAll(Files.readAllLines(file));
      }
    }
    return lines;
  }
}
