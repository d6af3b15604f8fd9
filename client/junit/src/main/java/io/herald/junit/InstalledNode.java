package io.herald.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.common.file.FileStatus;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.CRC32;

/**
 * The node's jars, extracted from this library's jar so that the JVM can run them. They are cached
 * for later test runs, along with a class data sharing archive that halves the startup time.
 * Entries unused for a month are deleted.
 */
final class InstalledNode {
  private static final String PACKED = "node";
  private static final String NAME = "node-";
  private static final Duration KEPT = Duration.ofDays(30);

  private final Path directory;

  private InstalledNode(Path directory) {
    this.directory = directory;
  }

  static InstalledNode find() throws IOException {
    try {
      URI packed = TestBroker.class.getResource(PACKED).toURI();
      if (!packed.getScheme().equals("jar")) {
        return find(Path.of(packed));
      }
      try (FileSystem jar = FileSystems.newFileSystem(packed, Map.of())) {
        return find(jar.provider().getPath(packed));
      }
    } catch (URISyntaxException impossible) {
      throw new IllegalStateException(impossible);
    }
  }

  private static InstalledNode find(Path packed) throws IOException {
    Path all = cache();
    Path directory = all.resolve(NAME + fingerprint(packed));
    if (!FileStatus.exists(directory)) {
      deleteOld(all);
      Path copy = Files.createTempDirectory(all, "new");
      try {
        for (Path jar : jars(packed)) {
          Files.copy(jar, copy.resolve(jar.getFileName().toString()));
        }
        Files.move(copy, directory, StandardCopyOption.ATOMIC_MOVE);
      } catch (IOException e) { // another test run got there first, or the disk is full
        delete(copy);
        if (!FileStatus.exists(directory)) {
          throw e;
        }
      }
    }
    Files.setLastModifiedTime(directory, FileTime.from(Instant.now()));
    return new InstalledNode(directory);
  }

  /** A directory that only the current user can write to, because code is executed from it. */
  private static Path cache() throws IOException {
    Path home = Path.of(System.getProperty("user.home"), ".cache", "herald");
    try {
      return Files.createDirectories(home);
    } catch (IOException readOnly) { // as in some containers
      String user = System.getProperty("user.name");
      Path temporary = Path.of(System.getProperty("java.io.tmpdir"), "herald-" + user);
      try {
        return Files.createDirectory(temporary);
      } catch (FileAlreadyExistsException e) {
        if (!isOurs(temporary)) {
          throw new IOException(temporary + " is owned by another user", e);
        }
        return temporary;
      }
    }
  }

  /**
   * Whether the current user owns the directory. Compares the owner with that of a new file,
   * because the user may have no name in a container.
   */
  private static boolean isOurs(Path directory) throws IOException {
    Path own = Files.createTempFile("herald", "");
    try {
      return !Files.isSymbolicLink(directory)
          && Files.getOwner(directory).equals(Files.getOwner(own));
    } finally {
      Files.delete(own);
    }
  }

  private static List<Path> jars(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files.filter(file -> file.toString().endsWith(".jar")).sorted().toList();
    }
  }

  private static String fingerprint(Path packed) throws IOException {
    CRC32 all = new CRC32();
    for (Path jar : jars(packed)) {
      String name = jar.getFileName().toString();
      all.update(name.getBytes(UTF_8));
      if (name.startsWith("herald-")) { // other jars have a version in their name
        all.update(Files.readAllBytes(jar));
      }
    }
    return Long.toHexString(all.getValue());
  }

  private static void deleteOld(Path all) throws IOException {
    Instant oldest = Instant.now().minus(KEPT);
    try (Stream<Path> nodes = Files.list(all)) {
      for (Path node : nodes.toList()) {
        try {
          if (Files.getLastModifiedTime(node).toInstant().isBefore(oldest)) {
            // Rename first, so that no test uses a partly deleted directory if this is interrupted.
            delete(Files.move(node, node.resolveSibling("old-" + node.getFileName())));
          }
        } catch (IOException | UncheckedIOException e) {
          // Another test run is deleting it, or is still using it, which blocks deletion on
          // Windows.
        }
      }
    }
  }

  private static void delete(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.deleteIfExists(file);
      }
    }
  }

  String classPath() throws IOException {
    return jars(directory).stream()
        .map(Path::toString)
        .collect(Collectors.joining(File.pathSeparator));
  }

  /**
   * The JVM option that uses the class archive. The first node that runs on this Java version
   * creates the archive on exit.
   */
  String archiveOption() {
    Path archive = directory.resolve("classes-" + Runtime.version() + ".jsa");
    return (isWhole(archive) ? "-XX:SharedArchiveFile=" : "-XX:ArchiveClassesAtExit=") + archive;
  }

  /** Whether the archive is complete. The JVM writes its header last. */
  private static boolean isWhole(Path archive) {
    try (InputStream in = Files.newInputStream(archive)) {
      return in.read() > 0;
    } catch (IOException absent) {
      return false;
    }
  }
}
