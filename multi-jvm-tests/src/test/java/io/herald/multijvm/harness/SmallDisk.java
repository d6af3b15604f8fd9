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
  private final Process holder;
  private final Path mount;

  private SmallDisk(Process holder, Path mount) {
    this.holder = holder;
    this.mount = mount;
  }

  /** Mounts a disk on an existing directory; empty if this machine forbids user namespaces. */
  public static Optional<SmallDisk> mount(Path directory, int mebibytes) {
    String script = "mount -t tmpfs -o size=%dm none \"$0\" && echo mounted && exec cat";
    try {
      Process holder =
          new ProcessBuilder(
                  "unshare", "-rm", "sh", "-c", script.formatted(mebibytes), directory.toString())
              .start();
      try (BufferedReader output = holder.inputReader()) {
        return Optional.ofNullable(output.readLine()).map(any -> new SmallDisk(holder, directory));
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
        Long.toString(holder.pid()));
  }

  /** The path at which this process sees the disk's root. */
  public Path root() {
    return Path.of("/proc/" + holder.pid() + "/root" + mount);
  }

  @Override
  public void close() {
    holder.destroyForcibly();
  }
}
