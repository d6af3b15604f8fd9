package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.channel.epoll.Epoll;
import io.netty.channel.unix.Socket;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells systemd what a node does, if its unit has {@code Type=notify}: one datagram for each state,
 * to the unix socket that {@code NOTIFY_SOCKET} names. Java has no such sockets, but Netty does.
 */
final class ServiceManager {
  private static final Logger LOG = LoggerFactory.getLogger(ServiceManager.class);

  /** The node can be used; units that need it may start. */
  static final String READY = "READY=1";

  /** The node stops because it wants to, and may take as long as its stop limit. */
  static final String STOPPING = "STOPPING=1";

  private ServiceManager() {}

  static void send(String state) {
    String path = System.getenv("NOTIFY_SOCKET");
    if (path == null || !path.startsWith("/")) {
      return;
    }
    byte[] words = state.getBytes(UTF_8);
    ByteBuffer message = ByteBuffer.allocateDirect(words.length).put(words);
    try {
      Epoll.ensureAvailability(); // loads the library that has these sockets
      Socket socket = Socket.newSocketDomainDgram();
      try {
        socket.sendToDomainSocket(message, 0, words.length, path.getBytes(UTF_8));
      } finally {
        socket.close();
      }
    } catch (IOException | LinkageError failure) {
      LOG.warn(
          "cannot send {} to systemd at {}: {}; systemd will stop the node after TimeoutStartSec"
              + " unless its unit has Type=exec",
          state,
          path,
          failure.toString());
    }
  }
}
