package io.herald.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.util.List;

/**
 * Encodes NSQ protocol V2 commands. Nothing is validated, because tests send invalid commands on
 * purpose.
 */
public final class CommandBytes {
  /** The four bytes that open a connection. */
  public static final String MAGIC = "  V2";

  private CommandBytes() {}

  /** A single line: {@code text} followed by LF. */
  public static byte[] line(String text) {
    return (text + "\n").getBytes(UTF_8);
  }

  /** A line followed by an int32 size and that many bytes. */
  public static byte[] withBody(String line, byte[] body) {
    byte[] head = line(line);
    return ByteBuffer.allocate(head.length + 4 + body.length)
        .put(head)
        .putInt(body.length)
        .put(body)
        .array();
  }

  /** IDENTIFY with a JSON object. */
  public static byte[] identify(String json) {
    return withBody("IDENTIFY", json.getBytes(UTF_8));
  }

  public static byte[] auth(String secret) {
    return withBody("AUTH", secret.getBytes(UTF_8));
  }

  public static byte[] sub(String topic, String channel) {
    return line("SUB " + topic + " " + channel);
  }

  public static byte[] pub(String topic, byte[] body) {
    return withBody("PUB " + topic, body);
  }

  /** DPUB with a delay in milliseconds. */
  public static byte[] dpub(String topic, long delayMillis, byte[] body) {
    return withBody("DPUB " + topic + " " + delayMillis, body);
  }

  public static byte[] mpub(String topic, List<byte[]> bodies) {
    return withBody("MPUB " + topic, batch(bodies));
  }

  /**
   * The body of MPUB and {@code POST /mpub?binary=true}: an int32 count, then an int32 size and the
   * bytes of each message.
   */
  public static byte[] batch(List<byte[]> bodies) {
    int size = 4 + bodies.stream().mapToInt(body -> 4 + body.length).sum();
    ByteBuffer batch = ByteBuffer.allocate(size).putInt(bodies.size());
    bodies.forEach(body -> batch.putInt(body.length).put(body));
    return batch.array();
  }

  public static byte[] rdy(int count) {
    return line("RDY " + count);
  }

  public static byte[] fin(String id) {
    return line("FIN " + id);
  }

  /** REQ with a delay in milliseconds. */
  public static byte[] req(String id, long delayMillis) {
    return line("REQ " + id + " " + delayMillis);
  }

  public static byte[] touch(String id) {
    return line("TOUCH " + id);
  }

  public static byte[] cls() {
    return line("CLS");
  }

  public static byte[] nop() {
    return line("NOP");
  }
}
