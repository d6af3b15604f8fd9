package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.LiveFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A data directory and its copy use the same archive. */
@Tag("long")
class CopiedDataTest {
  @TempDir Path root;

  @Test
  void eachDeletesOnlyItsOwnObjects() throws Exception {
    Files.createDirectory(root.resolve("bucket"));
    NodeUnderTest original = start("original");
    original.post("/topic/create?topic=t");
    original.post("/channel/create?topic=t&channel=c");
    original.publish("t", "x".repeat(600_000));
    List<Path> segment =
        LiveFiles.below(root.resolve("original/journal"))
            .filter(file -> file.getParent().getFileName().toString().startsWith("segment"))
            .toList();
    original.publish("t", "y".repeat(600_000)); // seals the segment
    Await.until("it is evicted", () -> segment.stream().allMatch(Files::notExists));
    original.stop();
    List<Path> originals = objects();
    assertThat(originals).hasSize(1);
    var cp = new ProcessBuilder("cp", "-a", "original", "copy").directory(root.toFile());
    assertThat(Await.exitCode(cp.start(), NodeUnderTest.TIMEOUT)).isZero();

    NodeUnderTest copy = start("copy");
    Await.until("the copy has its own object", this::objects, all -> all.size() == 2);
    copy.post("/topic/delete?topic=t");
    Await.until("that object is deleted", this::objects, originals::equals);
    copy.stop();

    Path foreign = Files.writeString(originals.get(0).resolveSibling("notes.txt"), "keep");
    original.startAgain();
    original.post("/topic/delete?topic=t");
    Await.until("the original cleans up", this::objects, List::isEmpty);
    original.stop();
    assertThat(foreign).exists();
  }

  private NodeUnderTest start(String name) throws Exception {
    return new NodeUnderTest(
        root.resolve(name),
        "--archive=" + root.resolve("bucket"),
        "--segment-bytes=1MiB",
        "--local-retention-age=0",
        "--retention-check-interval=100ms");
  }

  private List<Path> objects() {
    return LiveFiles.below(root.resolve("bucket"))
        .filter(file -> file.getFileName().toString().matches("\\d+-[0-9a-f]{16}"))
        .toList();
  }
}
