package io.herald.apps;

import io.herald.protocol.file.FileStatus;
import java.io.File;
import java.io.IOException;
import java.nio.file.InvalidPathException;

/**
 * Points zstd and Snappy to the native libraries that the build has unpacked, and that the launcher
 * names first in {@code java.library.path}. Netty and LZ4 search that path by themselves.
 * Otherwise, each would first copy its library to /tmp, which may be full, read-only or mounted
 * noexec.
 */
final class NativeLibraries {
  private NativeLibraries() {}

  /** On other platforms, or without the launcher, the libraries use the temporary directory. */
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
    if (exists(snappy) && !exists(new File("/etc/alpine-release"))) { // it needs glibc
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
