package io.herald.testkit.fuzz;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.message.CloudEvents;
import io.herald.protocol.message.EventMessage;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.name.TopicName;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * Every message is delivered as a valid event, and a published event keeps its attributes. An input
 * is the message's headers in one line, followed by its body.
 */
class CloudEventsFuzzTest extends FuzzTarget {
  private static final String REQUIRED =
      "\"specversion\":\"1.0\",\"id\":\"1\",\"source\":\"/a\",\"type\":\"t\"";
  private static final int HEADER_BYTES_MAX = 200;

  @Override
  protected List<byte[]> samples() {
    return utf8(
        "\nplain \"text\"\t",
        "{\"Tenant-ID\":\"é\",\"type\":\"paid\",\"subject\":\"s\",\"n\":[1]}\n{\"order\":17}",
        "{%s,\"datacontenttype\":\"text/plain\"}\nhello".formatted(REQUIRED),
        "{%s,\"herald-event\":\"binary specversion id source type\"}\n[1]".formatted(REQUIRED),
        "\n{%s,\"time\":\"2026-11-26T13:00:60.5+01:00\",\"n\":1,\"data\":{\"a\":[]}}"
            .formatted(REQUIRED),
        "{\"herald-event\":\"structured\"}\n{%s,\"partitionkey\":\"a b\",\"data_base64\":\"AAE=\"}"
            .formatted(REQUIRED));
  }

  @Override
  protected boolean check(byte[] input) throws EventMessage.Invalid {
    int lineEnd = new String(input, ISO_8859_1).indexOf('\n');
    if (lineEnd < 0 || lineEnd == input.length - 1) {
      return false;
    }
    String json = new String(input, 0, lineEnd, UTF_8);
    byte[] body = Arrays.copyOfRange(input, lineEnd + 1, input.length);
    try {
      json = Headers.isAny(json) ? json : "";
    } catch (IllegalArgumentException notHeaders) {
      return false;
    }
    assertThat(deliver(json, body).attributes()).containsEntry("specversion", "1.0");
    EventMessage published;
    EventMessage.Stored stored;
    try {
      published =
          json.isEmpty()
              ? EventMessage.ofStructured(body)
              : EventMessage.ofBinary(Headers.parse(json), body);
      stored = published.store(Map.of(), HEADER_BYTES_MAX);
    } catch (EventMessage.Invalid onlyAMessage) {
      return true;
    }
    assertThat(stored.headers().getBytes(UTF_8)).hasSizeLessThanOrEqualTo(HEADER_BYTES_MAX);
    // Over HTTP, the attributes of binary mode are UTF-8 and cannot have half a surrogate pair.
    if (UTF_8.newEncoder().canEncode(published.attributes().toString())) {
      assertThat(deliver(stored.headers(), stored.body()).attributes())
          .isEqualTo(published.attributes());
    }
    return true;
  }

  private static EventMessage deliver(String headers, byte[] body) throws EventMessage.Invalid {
    byte[] frame = new byte[MessageFrame.HEADER_BYTES + body.length];
    MessageFrame.layOut(frame, 0, body, 0, body.length);
    byte[] wrapped =
        new CloudEvents(new TopicName("t"))
            .wrap(frame, 0, 1, 0, Headers.ofFirst(headers), offset -> false);
    return EventMessage.ofStructured(
        Arrays.copyOfRange(wrapped, MessageFrame.HEADER_BYTES, wrapped.length));
  }
}
