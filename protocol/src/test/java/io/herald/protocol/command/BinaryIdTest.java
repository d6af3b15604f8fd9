package io.herald.protocol.command;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.command.ClientCommand.Fin;
import io.herald.protocol.command.ClientCommand.Rdy;
import io.herald.protocol.command.ClientCommand.Req;
import io.herald.protocol.command.ClientCommand.Touch;
import io.herald.protocol.error.ProtocolException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class BinaryIdTest {
  @Test
  void idsWithSpacesAndLineEndsAreDecodedHoweverTheInputIsSplit() throws ProtocolException {
    String id = "\0\n \r\n\0 \n" + "\n \n \n \n\r";
    long number = 0x000a_200d_0a00_200aL;
    String input = "SUB t c 10\nTOUCH " + id + "\nREQ " + id + " 5\nFIN " + id + "\nRDY 2\n";
    for (int chunk = 1; chunk <= input.length(); chunk++) {
      assertThat(decode(input, chunk))
          .endsWith(
              new Touch(number),
              new Req(number, 5, "", Req.Intent.PLAIN),
              new Fin(number),
              new Rdy(2))
          .hasSize(5);
    }
  }

  private static List<ClientCommand> decode(String input, int chunk) throws ProtocolException {
    CommandDecoder decoder = new CommandDecoder(new CommandLimits(99, 99, 99, 99, 99, 99));
    List<ClientCommand> commands = new ArrayList<>();
    SessionPhase phase = SessionPhase.CONNECTED;
    for (int at = 0; at < input.length(); at += chunk) {
      byte[] bytes = input.substring(at, Math.min(at + chunk, input.length())).getBytes(ISO_8859_1);
      decoder.feed(bytes, 0, bytes.length);
      for (var next = decoder.next(phase); next != null; next = decoder.next(phase)) {
        commands.add(next);
        phase = SessionPhase.SUBSCRIBED;
      }
      decoder.retain();
    }
    return commands;
  }
}
