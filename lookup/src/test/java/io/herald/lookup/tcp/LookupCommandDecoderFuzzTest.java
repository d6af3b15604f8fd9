package io.herald.lookup.tcp;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.fuzz.FuzzTarget;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** The commands do not depend on the chunks, and none follows a rejection. */
class LookupCommandDecoderFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    String body =
        "{\"broadcast_address\":\"b\",\"hostname\":\"h\",\"TCP_PORT\":1,\"http_port\":2,\"version\":\"1\",\"other\":[]}";
    String identify = "  V1IDENTIFY\n\0\0\0" + (char) body.length() + body;
    return utf8(
        "  V1PING\r\n", identify + "REGISTER t c#ephemeral\nREGISTER t\n UNREGISTER t c\t\nPING\n");
  }

  @Override
  protected boolean check(byte[] input) {
    List<LookupCommand> whole = decode(List.of(input));
    assertThat(decode(chunks(input))).isEqualTo(whole);
    long accepted =
        whole.stream().takeWhile(command -> !(command instanceof LookupCommand.Rejected)).count();
    assertThat(whole.size() - accepted).isLessThanOrEqualTo(1);
    return accepted > 0 && accepted == whole.size();
  }

  private static List<LookupCommand> decode(List<byte[]> chunks) {
    LookupCommandDecoder decoder = new LookupCommandDecoder("r:1");
    List<LookupCommand> commands = new ArrayList<>();
    chunks.forEach(chunk -> commands.addAll(decoder.decode(ByteBuffer.wrap(chunk))));
    commands.addAll(decoder.end());
    return commands;
  }
}
