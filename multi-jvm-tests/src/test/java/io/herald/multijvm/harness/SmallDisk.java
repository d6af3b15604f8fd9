package io.herald.multijvm.harness;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * A tmpfs that outlives the nodes on it. It is mounted in a separate user namespace, which needs no
 * privileges, so only commands that start with {@link #wrapper} see it at its mount point.
 */
public final class SmallDisk implements AutoCloseable {
  private final Process process;
  private final Path mount;

  private SmallDisk(Process process, Path mount) {
    this.process = process;
    this.mount = mount;
  }

  /** Mounts a disk on an existing directory; empty if this machine forbids user namespaces. */
  public static Optional<SmallDisk> mount(Path directory, int mebibytes) {
    String script = "mount -t tmpfs -o size=%dm none \"$0\" && echo mounted && exec cat";
    try {
      Process process =
          new ProcessBuilder(
                  "unshare", "-rm", "sh", "-c", script.formatted(mebibytes), directory.toString())
              .start();
      try (BufferedReader output = process.inputReader()) {
        return Optional.ofNullable(output.readLine()).map(any -> new SmallDisk(process, directory));
      }
    } catch (IOException noUnshare) {
      return Optional.empty();
    }
  }

  /** The prefix of a command that sees the disk. */
  public List<String> wrapper() {
    return List.of(
        "nsenter",
        "-U",
        "-m",
        "--preserve-credentials",
        "--wd=" + Path.of("").toAbsolutePath(),
        "-t",
        Long.toString(process.pid()));
  }

  /** The path at which this process sees the disk's root. */
  public Path root() {
    return Path.of("/proc/" + process.pid() + "/root" + mount);
  }

  @Override
  public void close() {
    process.destroyForcibly();
  }
}
