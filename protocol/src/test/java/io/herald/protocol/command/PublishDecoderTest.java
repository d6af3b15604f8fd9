package io.herald.protocol.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.protocol.command.CommandLine.Word;
import io.herald.protocol.error.ProtocolException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class PublishDecoderTest {
  @Test
  void anIncompletePublishReportsItsSizeUntilItsBodyHasArrived() throws ProtocolException {
    InputBuffer input = new InputBuffer();
    PublishDecoder decoder = new PublishDecoder(new CommandLimits(100, 100, 100, 100, 1, 0), input);
    byte[] start = "PUB t\n\0\0\0\2a".getBytes(StandardCharsets.US_ASCII);
    input.feed(start, 0, start.length);
    CommandLine line = new CommandLine();
    line.split(start, 0, 5);

    assertThat(decoder.decode(line, Word.PUB, 6)).isNull();
    assertThat(decoder.awaitsBody()).isTrue();
    assertThat(decoder.unfinished().bodyBytes()).isEqualTo(2);

    input.feed(new byte[] {'b'}, 0, 1);
    assertThat(decoder.awaitsBody()).isFalse();
    assertThat(decoder.unfinished()).isNull();
    assertThat(decoder.plainPub().bodyBytes()).isEqualTo(2);
  }
}
