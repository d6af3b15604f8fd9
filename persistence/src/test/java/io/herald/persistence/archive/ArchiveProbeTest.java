package io.herald.persistence.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.archive.SegmentArchive.Access;
import io.herald.persistence.archive.SegmentArchive.Permission;
import io.herald.persistence.journal.DataDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class ArchiveProbeTest {
  @TempDir private Path directory;
  private volatile Set<Permission> denied = Set.of();
  private ArchiveProbe probe;

  @BeforeEach
  void open() throws IOException {
    Path root = Files.createDirectory(directory.resolve("root"));
    var store = new Restricted(new DirectoryStore(root, directory.resolve("seen")));
    DataDirectory.open(directory).close();
    var owner = ArchiveOwner.open(directory, ArchiveOwner.CopyListener.NONE);
    probe =
        new ArchiveProbe(store, new Workers("probe", 4, ArchiveContract.TIMEOUT), "s3://b", owner);
  }

  @ParameterizedTest
  @EnumSource(Permission.class)
  void aMissingPermissionIsNamedUntilItIsGranted(Permission permission) {
    denied = Set.of(permission);
    Access access = probe.run().join();

    assertThat(access.failed()).containsExactly(permission);
    assertThat(access.problem())
        .contains("denies " + permission)
        .endsWith("grant " + permission.action);
    assertThat(access.canUpload())
        .isEqualTo(Set.of(Permission.LIST, Permission.DELETE).contains(permission));

    denied = Set.of();
    assertThat(probe.run().join().problem()).isEmpty();
  }

  @Test
  void withPutAloneNothingPilesUpAndTheIdIsNotReplaced() throws IOException {
    int id = probe.run().join().archiveId();
    denied = EnumSet.complementOf(EnumSet.of(Permission.PUT));
    for (int n = 0; n < 3; n++) {
      Access access = probe.run().join();
      assertThat(access.canUpload()).isFalse();
      assertThat(access.proof()).isEmpty();
    }
    denied = Set.of();

    assertThat(probe.run().join().archiveId()).isEqualTo(id);
    try (Stream<Path> probes = Files.list(directory.resolve("root/probes"))) {
      assertThat(probes).hasSize(2);
    }
  }

  private final class Restricted implements ObjectStore {
    private final ObjectStore real;

    Restricted(ObjectStore real) {
      this.real = real;
    }

    private ObjectStore with(Permission permission) throws DeniedException {
      if (denied.contains(permission)) {
        throw new DeniedException("HTTP 403", null);
      }
      return real;
    }

    @Override
    public void putIfAbsent(String key, Content content, Digest digest) {
      throw new AssertionError("an archive has no conditional writes");
    }

    @Override
    public void put(String key, Content content, Digest digest) throws IOException {
      with(Permission.PUT).put(key, content, digest);
    }

    @Override
    public byte[] get(String key, long objectBytes, long position, int bytes) throws IOException {
      return with(Permission.GET).get(key, objectBytes, position, bytes);
    }

    @Override
    public void delete(String key) throws IOException {
      with(Permission.DELETE).delete(key);
    }

    @Override
    public Page list(String prefix, Optional<String> token, int objectsMax) throws IOException {
      return with(Permission.LIST).list(prefix, token, objectsMax);
    }
  }
}
