package io.herald.testkit;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;

/** Linux treats all of 127.0.0.0/8 as local. On macOS, connections to 127.0.0.2 hang. */
public final class Loopback {
  /** Whether 127.0.0.2 and the following addresses belong to this machine. */
  public static final boolean HAS_MORE_ADDRESSES = canBind("127.0.0.2");

  private Loopback() {}

  private static boolean canBind(String address) {
    try (Socket socket = new Socket()) {
      socket.bind(new InetSocketAddress(address, 0));
      return true;
    } catch (IOException notLocal) {
      return false;
    }
  }
}
