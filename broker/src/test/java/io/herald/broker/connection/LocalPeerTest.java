package io.herald.broker.connection;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.netty.channel.Channel;
import io.netty.channel.socket.nio.NioDomainSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** {@code DefaultAccessTest} has the connections of another user. */
@EnabledOnOs(OS.LINUX)
class LocalPeerTest {
  @ParameterizedTest
  @CsvSource({"INET, 127.0.0.1", "INET6, 127.0.0.1", "INET6, ::1"})
  void thisUserIsTrustedUntilItClosesItsSocket(StandardProtocolFamily family, String host)
      throws IOException {
    assumeTrue(
        family == StandardProtocolFamily.INET
            || NetworkInterface.getByInetAddress(InetAddress.getByName("::1")) != null,
        "there is no IPv6");
    try (var server = ServerSocketChannel.open().bind(new InetSocketAddress(host, 0))) {
      SocketChannel client = SocketChannel.open(family);
      client.connect(server.getLocalAddress());
      try (SocketChannel accepted = server.accept()) {
        Channel socket = new NioSocketChannel(accepted);
        assertThat(new LocalPeer(socket).isTrusted()).as("before the lookup").isFalse();
        assertThat(isTrusted(socket)).isTrue();
        client.shutdownOutput();
        assertThat(isTrusted(socket)).as("half-closed").isTrue();
        client.close();
        assertThat(isTrusted(socket)).as("closed, which Linux shows as root's").isFalse();
      }
    }
  }

  @Test
  void thisUserIsTrustedOnAUnixSocket(@TempDir Path directory) throws IOException {
    var address = UnixDomainSocketAddress.of(directory.resolve("s"));
    try (var server = ServerSocketChannel.open(StandardProtocolFamily.UNIX).bind(address);
        SocketChannel client = SocketChannel.open(address);
        SocketChannel accepted = server.accept()) {
      assertThat(client.isConnected()).isTrue();
      assertThat(isTrusted(new NioDomainSocketChannel(accepted))).isTrue();
    }
  }

  private static boolean isTrusted(Channel socket) {
    return new LocalPeer(socket).lookUp().toCompletableFuture().join();
  }
}
