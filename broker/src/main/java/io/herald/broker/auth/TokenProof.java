package io.herald.broker.auth;

import io.herald.common.file.FileStatus;
import io.herald.common.text.TextFile;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.URI;
import java.nio.file.Path;

/**
 * Lets a command on a node's machine show that it can read the admin token. A 401 names the file
 * and a value that is new at each start. Any user can listen on a free port and name any file, so
 * the command sends only a hash, which is valid for that start and the address that it has dialed.
 */
public final class TokenProof {
  /** The response header with the challenge: the value, a space, and the URI of the file. */
  public static final String HEADER = "X-Herald-Token-Challenge";

  private TokenProof() {}

  static String of(String token, String challenge, InetSocketAddress node) {
    return BearerToken.hashText(
        token + " " + challenge + " " + node.getAddress().getHostAddress() + " " + node.getPort());
  }

  /** The bearer token that answers a challenge; empty if the node or its file is out of reach. */
  public static String answer(String challenge, String host, int port) {
    try {
      InetAddress node = InetAddress.getByName(host);
      Path file = Path.of(URI.create("file:" + challenge.replaceFirst(".*? file:", "")));
      boolean isHere = node.isLoopbackAddress() || NetworkInterface.getByInetAddress(node) != null;
      // The hash of a short secret could be cracked, and reading a device could block.
      return isHere
              && FileStatus.of(file).filter(it -> it.size() >= AdminToken.LENGTH_MIN).isPresent()
          ? of(TextFile.read(file).strip(), challenge, new InetSocketAddress(node, port))
          : "";
    } catch (IOException | IllegalArgumentException unreadable) {
      return "";
    }
  }
}
