package io.herald.persistence.journal;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CopyCheckTest {
  @TempDir private Path root;
  private Path data;

  @BeforeEach
  void startOnce() throws IOException {
    data = Files.createDirectory(root.resolve("data"));
    assertThat(CopyCheck.run(data)).isZero();
  }

  /** Keeps the inode, the content and the modification time. */
  private void putStampBack() throws IOException {
    Path stamp = data.resolve(CopyCheck.STAMP);
    Object before = Files.getAttribute(stamp, "unix:ctime");
    FileTime modified = Files.getLastModifiedTime(stamp);
    Await.until(
        "the file system's clock has moved",
        () -> {
          Files.setLastModifiedTime(Files.write(stamp, Files.readAllBytes(stamp)), modified);
          return !Files.getAttribute(stamp, "unix:ctime").equals(before);
        });
  }

  @Test
  void aRestartedOrRenamedDirectoryIsNoCopy() throws IOException {
    assertThat(CopyCheck.run(data)).isZero();
    assertThat(CopyCheck.run(Files.move(data, root.resolve("renamed")))).isZero();
  }

  @Test
  void aCopyWithTheSameInodesIsRecognizedAndRemembered() throws IOException {
    putStampBack();
    long recognized = CopyCheck.run(data);

    assertThat(recognized).isPositive();
    assertThat(CopyCheck.run(data)).isEqualTo(recognized);
  }

  @Test
  void aStartThatHasWrittenOnlyTheStampLeavesNoSignOfACopy() throws IOException {
    Files.writeString(data.resolve(CopyCheck.STAMP), "1 0\n");

    assertThat(CopyCheck.run(data)).isZero();
  }

  @Test
  void aCopyThatCannotBeStampedIsRecognizedAgain() throws IOException {
    putStampBack();
    Path obstacle = Files.createDirectory(data.resolve("copy-stamp.tmp"));
    assertThat(CopyCheck.run(data)).isPositive();
    Files.delete(obstacle);

    assertThat(CopyCheck.run(data)).isPositive();
  }
}
