package io.herald.common.net;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The name of this machine. {@code InetAddress.getLocalHost} would also resolve it, which fails in
 * many containers and takes five seconds on many Macs.
 */
public final class HostName {
  private static final String NAME = find();

  private HostName() {}

  /** The name as {@code hostname} prints it; {@code localhost} if it cannot be determined. */
  public static String get() {
    return NAME;
  }

  /** The fully qualified name, if it can be resolved. This can take seconds. */
  public static String withDomain() {
    try {
      return InetAddress.getByName(NAME).getCanonicalHostName();
    } catch (UnknownHostException nameless) {
      return NAME;
    }
  }

  private static String find() {
    String name;
    try {
      name = Files.readString(Path.of("/proc/sys/kernel/hostname"));
    } catch (IOException notLinux) {
      try (InputStream printed = new ProcessBuilder("hostname").start().getInputStream()) {
        name = new String(printed.readAllBytes(), UTF_8);
      } catch (IOException noCommand) {
        name = "";
      }
    }
    return name.isBlank() ? "localhost" : name.strip();
  }
}
