package io.herald.broker.auth;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.herald.common.file.FileStatus;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.stream.Stream;

/**
 * Asks Linux whether a socket belongs to root or to this process's user, who can read the admin
 * token anyway. The methods block, and fail on other systems.
 */
public final class SocketOwners {
  /** A lookup reads all sockets of the machine, so one thread limits what clients can cause. */
  public static final Executor THREAD =
      new ThreadPoolExecutor(0, 1, 1, SECONDS, new LinkedBlockingQueue<>());

  private static final Path SELF = Path.of("/proc/self");
  private static final int UID_COLUMN = 7;
  private static final int INODE_COLUMN = 9;

  private SocketOwners() {}

  public static boolean isTrusted(int uid) throws IOException {
    return uid == 0 || Files.getAttribute(SELF, "unix:uid").equals(uid);
  }

  public static boolean isTrusted(UserPrincipal user) throws IOException {
    return user.getName().equals("root") || user.equals(Files.getOwner(SELF));
  }

  /** Whether a trusted user has an open TCP socket from one address to the other. */
  public static boolean isTrusted(InetSocketAddress from, InetSocketAddress to) throws IOException {
    // Each table is read twice, because Linux can skip a row while other sockets are closing.
    for (String name : List.of("net/tcp", "net/tcp6", "net/tcp", "net/tcp6")) {
      String ends = column(from, name.endsWith("6")) + column(to, name.endsWith("6"));
      Path table = SELF.resolve(name);
      if (!FileStatus.exists(table)) {
        continue; // there is no IPv6
      }
      try (Stream<String> rows = Files.lines(table, US_ASCII)) {
        Optional<String[]> open =
            rows.filter(row -> row.contains(ends))
                .map(row -> row.strip().split(" +", -1))
                .filter(row -> !row[INODE_COLUMN].equals("0")) // a closed socket is shown as root's
                .findFirst();
        if (open.isPresent()) {
          return isTrusted(Integer.parseUnsignedInt(open.get()[UID_COLUMN]));
        }
      }
    }
    return false;
  }

  /** An address as Linux prints it. The IPv6 table also has the IPv4 connections of JVMs. */
  private static String column(InetSocketAddress end, boolean isIpv6) {
    byte[] address = end.getAddress().getAddress();
    ByteBuffer words = ByteBuffer.allocate(16).order(ByteOrder.nativeOrder());
    if (isIpv6 && address.length == 4) {
      words.position(10).putShort((short) -1);
    }
    words.put(address).flip();
    StringBuilder text = new StringBuilder(" ");
    while (words.hasRemaining()) {
      text.append("%08X".formatted(words.getInt()));
    }
    return text + ":%04X".formatted(end.getPort());
  }
}
