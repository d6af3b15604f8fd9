package io.herald.broker.connection;

import static jdk.net.ExtendedSocketOptions.SO_PEERCRED;

import io.herald.broker.auth.SocketOwners;
import io.netty.channel.Channel;
import io.netty.channel.socket.nio.NioChannelOption;
import io.netty.channel.uring.IoUringDomainSocketChannel;
import io.netty.util.NetUtil;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** Whether a client is a local process of a user whom {@link SocketOwners} trusts. Thread-safe. */
public final class LocalPeer {
  /** Not the rest of 127.0.0.0/8, from which a service mesh relays other machines' connections. */
  private static final Set<String> LOOPBACK = Set.of("127.0.0.1", "::1");

  private final Channel socket;
  private volatile Boolean isTrusted; // null until it has been looked up

  public LocalPeer(Channel socket) {
    this.socket = socket;
  }

  /** False until {@link #lookUp} has completed. */
  public boolean isTrusted() {
    return isTrusted != null && isTrusted;
  }

  /** Whether {@link #lookUp} could change {@link #isTrusted}. */
  public boolean needsLookup() {
    return isTrusted == null
        && LOOPBACK.contains(NetUtil.toAddressString(Listening.peer(socket).getAddress()));
  }

  /** Asks the kernel, once per connection and on another thread. The stage never fails. */
  public CompletionStage<Boolean> lookUp() {
    return needsLookup()
        ? CompletableFuture.supplyAsync(this::askKernel, SocketOwners.THREAD)
        : CompletableFuture.completedStage(isTrusted());
  }

  private boolean askKernel() {
    try {
      isTrusted = socket.isOpen() && hasTrustedOwner();
    } catch (IOException | RuntimeException closedOrNotLinux) {
      return false; // not remembered, because file descriptors may be short only for a moment
    }
    return isTrusted;
  }

  private boolean hasTrustedOwner() throws IOException {
    if (socket.remoteAddress() instanceof InetSocketAddress remote) {
      return SocketOwners.isTrusted(remote, (InetSocketAddress) socket.localAddress());
    }
    return socket instanceof IoUringDomainSocketChannel unix
        ? SocketOwners.isTrusted(unix.peerCredentials().uid())
        : SocketOwners.isTrusted(
            socket.config().getOption(NioChannelOption.of(SO_PEERCRED)).user());
  }
}
