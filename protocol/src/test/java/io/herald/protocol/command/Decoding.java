package io.herald.protocol.command;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.herald.protocol.command.ClientCommand.Auth;
import io.herald.protocol.command.ClientCommand.Identify;
import io.herald.protocol.command.ClientCommand.Publish;
import io.herald.protocol.command.ClientCommand.PublishOptions;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.message.Headers;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;

/** Renders a decoder's output as text, for comparison. */
final class Decoding {
  /** Small enough that tests reach every limit. */
  static final CommandLimits SMALL = new CommandLimits(80, 50, 120, 20, 100, 5000);

  private Decoding() {}

  /** MPUB of these message bodies. */
  static byte[] mpub(String topic, List<byte[]> bodies) {
    int size = 4 + bodies.stream().mapToInt(body -> 4 + body.length).sum();
    ByteBuffer content = ByteBuffer.allocate(size).putInt(bodies.size());
    bodies.forEach(body -> content.putInt(body.length).put(body));
    return CommandEncoder.withBody(content.array(), "MPUB", topic);
  }

  /** Decodes a complete input. An error is the last entry. */
  static List<String> all(SessionPhase phase, byte[] input) {
    List<String> seen = new ArrayList<>();
    CommandDecoder decoder = new CommandDecoder(SMALL);
    decoder.feed(input, 0, input.length);
    drain(decoder, phase, seen);
    return seen;
  }

  /** Adds the decoder's complete commands and returns whether it can still be used. */
  static boolean drain(CommandDecoder decoder, SessionPhase phase, List<String> seen) {
    try {
      for (ClientCommand next = decoder.next(phase); next != null; next = decoder.next(phase)) {
        seen.add(describe(next));
      }
      return true;
    } catch (ProtocolException rejection) {
      seen.add((rejection.isSilent() ? "closed: " : "") + rejection.getMessage());
      return false;
    }
  }

  static String describe(ClientCommand command) {
    if (command instanceof Publish publish) {
      List<String> bodies = new ArrayList<>();
      publish.forEachBody((array, from, length) -> bodies.add(text(array, from, length)));
      String start = publish.word() + " " + publish.topic() + options(publish);
      String headers = headers(publish.headers());
      if (publish.options().cancels()) {
        return "cancel " + publish.topic() + options(publish) + " " + bodies;
      }
      return switch (publish.kind()) {
        case PUB -> {
          OptionalLong trace = publish.traceId();
          String traced = trace.isPresent() ? " trace=" + trace.getAsLong() : "";
          yield start + headers + traced + " " + bodies.get(0);
        }
        case MPUB ->
            start + headers + " " + publish.count() + "/" + publish.bodyBytes() + " " + bodies;
        case DPUB -> start + " " + publish.delayMillis() + " " + bodies.get(0);
      };
    }
    if (command instanceof Identify identify) {
      return "IDENTIFY " + text(identify.array(), identify.from(), identify.length());
    }
    if (command instanceof Auth auth) {
      return "AUTH " + text(auth.array(), auth.from(), auth.length());
    }
    return command.toString();
  }

  private static String headers(Headers headers) {
    return headers.jsonByOffset().isEmpty() ? "" : " " + headers.jsonByOffset();
  }

  private static String options(Publish publish) {
    PublishOptions options = publish.options();
    String key = options.partitionKey().isEmpty() ? "" : " key=" + options.partitionKey();
    key += options.atMillis() == 0 ? "" : " at=" + options.atMillis();
    key += options.replaces() ? " replace" : "";
    return options.once().map(once -> " once=" + Long.toHexString(once.high())).orElse("") + key;
  }

  private static String text(byte[] array, int from, int length) {
    return new String(array, from, length, ISO_8859_1);
  }
}
