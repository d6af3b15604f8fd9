package io.herald.testkit;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * A message as it was delivered.
 *
 * <pre>
 *   0        8         10             26
 *   | int64  | uint16  | 16 ASCII hex | bytes ...
 *   | ns     | attempt | id           | body
 * </pre>
 *
 * @param timestamp the publish time, in nanoseconds since the Unix epoch
 * @param attempt the number of deliveries on this channel, from 1 to 65535
 * @param id the ID for FIN, REQ and TOUCH: 16 ASCII hex digits
 */
@SuppressWarnings("ArrayRecordComponent") // messages are never compared
public record ReceivedMessage(long timestamp, int attempt, String id, byte[] body) {
  private static final int ID_AT = 10;
  private static final int BODY_AT = 26;

  static ReceivedMessage decode(byte[] data) {
    ByteBuffer buffer = ByteBuffer.wrap(data);
    long timestamp = buffer.getLong();
    int attempt = Short.toUnsignedInt(buffer.getShort());
    String id = new String(data, ID_AT, BODY_AT - ID_AT, US_ASCII);
    return new ReceivedMessage(
        timestamp, attempt, id, Arrays.copyOfRange(data, BODY_AT, data.length));
  }

  public String text() {
    return new String(body, UTF_8);
  }

  @Override
  public String toString() {
    return "ReceivedMessage[id=" + id + ", attempt=" + attempt + ", body=" + text() + "]";
  }
}
