package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;

/** Logs whose rotated files are compressed. */
class CompressedFilesTest extends FollowedFilesFixture {
  @Test
  void aCompressedFileBesideOneWithTheSameHeaderIsReadUnlessItIsACopy() throws IOException {
    String header = "h".repeat(1_100) + "\n";
    for (String name : List.of("copied", "other")) {
      write(name, header + name + " old\n");
      compress(name, name + ".gz");
      Files.setLastModifiedTime(directory.resolve(name + ".gz"), FileTime.fromMillis(0));
    }
    write("copied", header + "copied old\n");
    write("other", header + "other new\n");
    assertThat(lines(follow("*", false)))
        .filteredOn(line -> !line.startsWith("h"))
        .containsExactlyInAnyOrder("copied old", "other old", "other new");
  }

  @Test
  void whatIsAppendedToACompressedFileIsRead() throws IOException {
    FollowedFiles files = follow("*.gz", false);
    for (String line : List.of("1", "2")) {
      Path file = directory.resolve("app.log.gz");
      try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(file, CREATE, APPEND))) {
        out.write((line + "\n").getBytes(UTF_8));
      }
      assertThat(lines(files)).containsExactly(line);
    }
  }

  @Test
  void aCompressedFileIsNotReadTwiceButToItsEnd() throws IOException {
    FollowedFiles before = follow("app.log*", false);
    write("app.log", "1\n");
    lines(before);
    rename("app.log", "app.log.1");
    compress("app.log.1", "app.log.1.gz");
    write("app.log", "2\n");
    assertThat(lines(before)).containsExactly("2");

    write("app.log", "3\n");
    rename("app.log.1.gz", "app.log.2.gz");
    rename("app.log", "app.log.1");
    compress("app.log.1", "app.log.1.gz");
    write("app.log", "4\n");
    FollowedFiles after = restart(before, "app.log*");
    assertThat(lines(after)).containsExactlyInAnyOrder("3", "4");
    assertThat(lines(after)).isEmpty();
  }

  /** It takes a while to compress a large file, and only then is it deleted. */
  @Test
  void aFileIsNotReadTwiceWhileItIsCompressed() throws IOException {
    FollowedFiles files = follow("app.log*", false);
    write("app.log", "1\n");
    assertThat(lines(files)).containsExactly("1");
    rename("app.log", "app.log.1");
    write("app.log.1", "2\n");
    Files.copy(directory.resolve("app.log.1"), directory.resolve("kept"));
    compress("kept", "app.log.1.gz");
    assertThat(lines(files)).containsExactly("2");
    Files.delete(directory.resolve("app.log.1"));
    assertThat(lines(files)).isEmpty();
  }

  @Test
  void aCompressedFileThatIsNewIsReadOnce() throws IOException {
    write("old.log", "1\n2\nunfinished");
    compress("old.log", "old.log.gz");
    FollowedFiles files = follow("*", false);
    assertThat(lines(files)).containsExactly("1", "2", "unfinished");
    assertThat(lines(files)).isEmpty();
    FollowedFiles after = restart(files, "*");
    assertThat(lines(after)).isEmpty();
  }
}
