package io.herald.config;

import java.util.Locale;

/** The operating system API that event loops use for sockets. */
public enum SocketApi {
  /** {@link #IO_URING} if it works on this machine, otherwise {@link #NIO}. */
  AUTO,
  /** Linux io_uring: one system call for all sends and receives of an event loop iteration. */
  IO_URING,
  /** JDK selectors; available on every platform. */
  NIO;

  /** The name used in settings: {@code io_uring}. */
  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
