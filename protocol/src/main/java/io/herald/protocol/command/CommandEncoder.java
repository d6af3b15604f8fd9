package io.herald.protocol.command;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * Encodes commands as a client sends them (NSQ protocol V2). Does no validation, because tests also
 * send invalid commands.
 */
public final class CommandEncoder {
  /** The first bytes of a connection. */
  public static final String MAGIC_V2 = "  V2";

  private CommandEncoder() {}

  /** A command without a body, such as {@code line("FIN", id)}. */
  public static byte[] line(String... words) {
    return (String.join(" ", words) + "\n").getBytes(StandardCharsets.UTF_8);
  }

  /** A command with a body, such as {@code withBody(body, "PUB", topic)}. */
  public static byte[] withBody(byte[] body, String... words) {
    byte[] line = line(words);
    return ByteBuffer.allocate(line.length + 4 + body.length)
        .put(line)
        .putInt(body.length)
        .put(body)
        .array();
  }
}
