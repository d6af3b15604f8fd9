package io.herald.apps;

import io.herald.common.file.FileStatus;
import java.io.File;
import java.io.IOException;
import java.nio.file.InvalidPathException;

/**
 * Points zstd and Snappy to the native libraries that the build has unpacked. Otherwise, they would
 * copy their libraries to /tmp, which may be full, read-only or mounted noexec. Netty and LZ4 need
 * no such help: they search {@code java.library.path}, which the launcher sets.
 */
final class NativeLibraries {
  private NativeLibraries() {}

  /** Sets the library paths, if this is Linux and the unpacked libraries exist. */
  static void locate() {
    if (!System.getProperty("os.name").equals("Linux")) {
      return;
    }
    String directory = System.getProperty("java.library.path").split(File.pathSeparator, 2)[0];
    String architecture = System.getProperty("os.arch");
    File zstd = new File(directory, "libzstd-jni-" + architecture + ".so");
    if (exists(zstd)) {
      Main.preset("ZstdNativePath", zstd.getPath());
    }
    File snappy =
        new File(directory, "libsnappyjava-" + architecture.replace("amd64", "x86_64") + ".so");
    if (exists(snappy) && !exists(new File("/etc/alpine-release"))) { // Snappy needs glibc
      Main.preset("org.xerial.snappy.lib.path", directory);
      Main.preset("org.xerial.snappy.lib.name", snappy.getName());
    }
  }

  private static boolean exists(File file) {
    try {
      return FileStatus.exists(file.toPath());
    } catch (IOException | InvalidPathException unusable) {
      return false;
    }
  }
}
