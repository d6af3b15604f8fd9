package io.herald.multijvm.simulation;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.common.file.FileSupport;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.persistence.journal.DiskSpace;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What the disk keeps. Its faults need a running simulation, and the model's seeds cover them. */
@HeraldOnly("is not written in Java")
class SimulatedDiskTest {
  private final SimulatedDisk disk = new SimulatedDisk(new Simulation(1), "data", 1 << 20);
  private final Path directory = disk.path();
  private final Path file = directory.resolve("a");

  @Test
  void aNameAndItsContentEachNeedAnFsync() throws IOException {
    Files.writeString(file, "one");
    assertThat(durable()).isEmpty();
    FileSupport.syncDirectory(directory);
    assertThat(durable()).isEqualTo(Map.of("a", ""));
    try (FileChannel channel = FileChannel.open(file, APPEND)) {
      channel.force(false);
      channel.write(US_ASCII.encode(" two"));
    }
    SimulatedDisk copy = disk.copy();
    Files.delete(file);

    assertThat(durable()).isEqualTo(Map.of("a", "one"));
    assertThat(contents(copy)).isEqualTo(Map.of("a", "one two"));
    FileSupport.syncDirectory(directory);
    assertThat(durable()).isEmpty();
  }

  @Test
  void aPowerCutNeitherLosesNorDuplicatesARenamedFile() throws IOException {
    Files.writeString(file, "old");
    disk.syncAll();
    Files.move(file, Files.createDirectory(directory.resolve("d")).resolve("b"), ATOMIC_MOVE);
    Files.createFile(file);

    assertThat(outcomes()).containsExactly("{a=, d/b=old}", "{a=old}", "{d/b=old}");
  }

  @Test
  void aPowerCutKeepsAnySectors() throws IOException {
    Files.writeString(file, "-".repeat(1024));
    disk.syncAll();
    try (FileChannel channel = FileChannel.open(file, WRITE)) {
      channel.write(US_ASCII.encode("xy"), 511);
    }

    assertThat(outcomes())
        .map(each -> each.replace("-", ""))
        .containsExactlyInAnyOrder("{a=}", "{a=x}", "{a=y}", "{a=xy}");
  }

  @Test
  void anFsyncCoversMappedMemory() throws IOException {
    try (FileChannel channel = FileChannel.open(file, CREATE, READ, WRITE)) {
      FileSupport.syncDirectory(directory);
      ByteBuffer memory = channel.map(FileChannel.MapMode.READ_WRITE, 0, 2);
      channel.write(US_ASCII.encode("xx"), 0);
      memory.put(0, (byte) 'y');
      channel.force(false);
      memory.put(1, (byte) 'z');
    }

    assertThat(contents(disk)).isEqualTo(Map.of("a", "yz"));
    assertThat(durable()).isEqualTo(Map.of("a", "yx"));
  }

  @Test
  void corruptionIsDurableAndSparesACopy() throws IOException {
    Files.write(file, new byte[2]);
    disk.syncAll();
    SimulatedDisk copy = disk.afterPowerCut();
    disk.corrupt(file, 1);
    disk.cutPower();

    assertThat(Files.readAllBytes(file)).containsExactly(0, -1);
    assertThat(Files.readAllBytes(copy.path().resolve("a"))).containsExactly(0, 0);
  }

  @Test
  void aFileTakesUpSpaceWhileItHasANameOrIsOpen() throws IOException {
    DiskSpace space = DiskSpace.of(directory);
    Path link = Files.createLink(directory.resolve("b"), Files.write(file, new byte[1024]));
    try (FileChannel channel = FileChannel.open(link)) {
      Files.delete(file);
      Files.delete(link);
      assertThat(space.freeBytes()).isEqualTo(space.totalBytes() - channel.size());
    }

    assertThat(space.freeBytes()).isEqualTo(1 << 20);
  }

  private Set<String> outcomes() throws IOException {
    Set<String> outcomes = new TreeSet<>();
    for (int n = 0; n < 200; n++) {
      SimulatedDisk copy = disk.copy();
      copy.cutPower();
      outcomes.add(contents(copy).toString());
    }
    return outcomes;
  }

  private Map<String, String> durable() throws IOException {
    return contents(disk.afterPowerCut());
  }

  private static Map<String, String> contents(SimulatedDisk of) throws IOException {
    Map<String, String> contents = new TreeMap<>();
    try (Stream<Path> all = Files.walk(of.path())) {
      for (Path each : all.filter(Files::isRegularFile).toList()) {
        contents.put(of.path().relativize(each).toString(), Files.readString(each));
      }
    }
    return contents;
  }
}
