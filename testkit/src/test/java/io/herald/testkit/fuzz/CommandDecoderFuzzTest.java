package io.herald.testkit.fuzz;

import static io.herald.protocol.command.CommandEncoder.line;
import static io.herald.protocol.command.CommandEncoder.withBody;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.command.CommandDecoder;
import io.herald.protocol.command.CommandLimits;
import io.herald.protocol.command.SessionPhase;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.message.Headers;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/** The commands of a connection, with their publish options, do not depend on the chunks. */
class CommandDecoderFuzzTest extends FuzzTarget {
  private static final CommandLimits LIMITS = new CommandLimits(160, 50, 200, 60, 100, 5000);
  private static final String ID = "000015c579c3f000";
  private static final int HEADROOM = 5;

  @Override
  protected List<byte[]> samples() {
    byte[] body = bytes("one");
    byte[] two = bytes("\0\0\0\2\0\0\0\1a\0\0\0\2bc");
    return List.of(
        all(withBody(bytes("{}"), "IDENTIFY"), withBody(body, "AUTH"), withBody(body, "PUB", "t")),
        withBody(body, "PUB", "t", "key=Jos%C3%A9", "once=order-17", "header.tenant=a+b"),
        withBody(body, "DPUB", "t#ephemeral", "5000", "header.priority=low"),
        withBody(two, "MPUB", "t", "timestamps=1795685400000000000,-1200", "key=k"),
        withBody(two, "MPUB", "t", "timestamps=1795685400000000000*2"),
        withBody(bytes("\0\11{\"a\":\"b\"}one"), "PUB_EXT", "t", "0", "header.c=d"),
        withBody(bytes("\0\0\0\1\0\0\0\5\0\2{}a"), "MPUB_EXT", "t"),
        withBody(bytes("\0\0\0\0\0\0\0\7one"), "PUB_TRACE", "t", "1"),
        all(line("INTERNAL_CREATE_TOPIC", "t", "3"), line("NOP\r")),
        all(line("SUB", "t", "c"), line("RDY", "9"), line("FIN", ID), line("CLS"), line("RDY")),
        all(line("SUB", "t", "c"), line("REQ", ID, "7", "dead=caf%C3%A9"), line("TOUCH", ID)),
        all(
            line("SUB_ADVANCED", "t", "c", "0", "timestamp:1795685400"),
            line("FIN", "\0\0\n \0\0\0\1\0\0\0\0\0\0\0\0")));
  }

  @Override
  protected boolean check(byte[] input) {
    List<Object> whole = decode(List.of(input));
    assertThat(decode(chunks(input))).isEqualTo(whole);
    return !whole.isEmpty() && !(whole.get(whole.size() - 1) instanceof Rejection);
  }

  /** Omits the error: if an MPUB exceeds two limits, the chunks decide which is noticed first. */
  private record Rejection(boolean isSilent) {}

  private static List<Object> decode(List<byte[]> chunks) {
    CommandDecoder decoder = new CommandDecoder(LIMITS);
    SessionPhase phase = SessionPhase.CONNECTED;
    List<Object> seen = new ArrayList<>();
    try {
      for (byte[] chunk : chunks) {
        byte[] buffer = all(new byte[HEADROOM], chunk);
        decoder.feed(buffer, HEADROOM, buffer.length);
        for (ClientCommand next; (next = decoder.next(phase)) != null; ) {
          seen.add(contentOf(next));
          if (next instanceof ClientCommand.Sub) {
            phase = SessionPhase.SUBSCRIBED;
          } else if (next instanceof ClientCommand.Cls) {
            phase = SessionPhase.CLOSING;
          }
        }
        decoder.retain();
        Arrays.fill(buffer, (byte) 0xee); // a connection reuses its buffer
      }
    } catch (ProtocolException rejection) {
      seen.add(new Rejection(rejection.isSilent()));
    }
    return seen;
  }

  /** A comparable copy of a command, whose body is only valid until the next chunk. */
  private static Object contentOf(ClientCommand command) {
    if (command instanceof ClientCommand.Identify identify) {
      return "IDENTIFY " + text(identify.array(), identify.from(), identify.length());
    } else if (command instanceof ClientCommand.Auth auth) {
      return "AUTH " + text(auth.array(), auth.from(), auth.length());
    } else if (command instanceof ClientCommand.Publish publish) {
      List<String> bodies = new ArrayList<>();
      publish.forEachBody((array, from, length) -> bodies.add(text(array, from, length)));
      assertThat(bodies).hasSize(publish.count());
      bodies.forEach(body -> assertThat(body.length()).isBetween(1, LIMITS.messageBytesMax()));
      assertThat(publish.delayMillis()).isBetween(0L, LIMITS.deferMillisMax());
      return List.of(
          publish.kind(),
          publish.topic(),
          publish.options(),
          publish.headers(),
          publish.headers().jsonByOffset().values().stream().map(Headers::parse).toList(),
          publish.traceId(),
          publish.delayMillis(),
          bodies);
    }
    return command;
  }

  private static String text(byte[] array, int from, int length) {
    return new String(array, from, length, ISO_8859_1);
  }

  private static byte[] bytes(String text) {
    return text.getBytes(ISO_8859_1);
  }

  private static byte[] all(byte[]... parts) {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    Stream.of(parts).forEach(all::writeBytes);
    return all.toByteArray();
  }
}
