package io.herald.lookup.tcp;

import io.herald.common.text.Tokens;
import io.herald.lookup.registry.Registration;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Decodes the commands of one connection and validates them in nsqlookupd's order, with the same
 * errors. Never throws on invalid input, and buffers at most one line or body.
 *
 * <pre>
 *   connection  magic "  V1"  command*
 *   command     word ( ' ' parameter )* '\n'        surrounding whitespace is ignored
 *   IDENTIFY    '\n'  size:int32  JSON of that size
 * </pre>
 *
 * Text is read as ISO-8859-1, so that errors quote the exact bytes.
 */
public final class LookupCommandDecoder {
  /** The longest line; valid ones have at most 142 bytes. nsqlookupd has no limit. */
  public static final int LINE_BYTES_MAX = 4096;

  /** The largest IDENTIFY body; nsqd sends about 200 bytes. nsqlookupd has no limit. */
  public static final int BODY_BYTES_MAX = 16 * 1024;

  private static final int MAGIC = 0x20205631; // "  V1"
  private static final int SIZE_BYTES = 4;
  private static final String BODY_UNREAD = "E_BAD_BODY IDENTIFY failed to read body";

  /** ASCII whitespace, as Go trims it. {@code String.trim} would also remove control characters. */
  private static final Pattern SURROUNDING_SPACE = Pattern.compile("\\A\\s+|(?<!\\s)\\s+\\z");

  private enum Expecting {
    MAGIC,
    LINE,
    BODY_SIZE,
    BODY,
    NOTHING
  }

  private final String remoteAddress;
  private final ByteArrayOutputStream buffered = new ByteArrayOutputStream();
  private Expecting expecting = Expecting.MAGIC;
  private int bodyBytes;
  private boolean identified;

  /** Creates a decoder for the connection from this {@code host:port}. */
  public LookupCommandDecoder(String remoteAddress) {
    this.remoteAddress = remoteAddress;
  }

  /**
   * Returns the commands completed by these bytes, in order. Decoding stops after a {@code
   * Rejected}.
   */
  public List<LookupCommand> decode(ByteBuffer bytes) {
    List<LookupCommand> commands = new ArrayList<>();
    while (bytes.hasRemaining() && expecting != Expecting.NOTHING) {
      step(bytes, commands);
    }
    return commands;
  }

  /**
   * Handles the end of input. Returns an error in the middle of an IDENTIFY, and otherwise nothing.
   */
  public List<LookupCommand> end() {
    Expecting missing = expecting;
    expecting = Expecting.NOTHING;
    if (missing == Expecting.BODY_SIZE) {
      return List.of(new LookupCommand.Rejected("E_BAD_BODY IDENTIFY failed to read body size"));
    } else if (missing == Expecting.BODY) {
      return List.of(new LookupCommand.Rejected(BODY_UNREAD));
    }
    return List.of();
  }

  private void step(ByteBuffer bytes, List<LookupCommand> commands) {
    switch (expecting) {
      case MAGIC -> {
        if (buffer(bytes, SIZE_BYTES)) {
          onMagic(taken(), commands);
        }
      }
      case LINE -> readLine(bytes, commands);
      case BODY_SIZE -> {
        if (buffer(bytes, SIZE_BYTES)) {
          onBodySize(taken().getInt(), commands);
        }
      }
      case BODY -> {
        if (buffer(bytes, bodyBytes)) {
          onBody(taken().array(), commands);
        }
      }
      case NOTHING -> bytes.position(bytes.limit());
    }
  }

  /** Buffers input until {@code count} bytes are available; returns true once they are. */
  private boolean buffer(ByteBuffer bytes, int count) {
    while (buffered.size() < count && bytes.hasRemaining()) {
      buffered.write(bytes.get());
    }
    return buffered.size() == count;
  }

  private ByteBuffer taken() {
    byte[] taken = buffered.toByteArray();
    buffered.reset();
    return ByteBuffer.wrap(taken);
  }

  private void onMagic(ByteBuffer magic, List<LookupCommand> commands) {
    if (magic.getInt() == MAGIC) {
      expecting = Expecting.LINE;
    } else {
      reject("E_BAD_PROTOCOL", commands);
    }
  }

  private void readLine(ByteBuffer bytes, List<LookupCommand> commands) {
    while (bytes.hasRemaining()) {
      byte next = bytes.get();
      if (next == '\n') {
        onLine(new String(taken().array(), StandardCharsets.ISO_8859_1), commands);
        return;
      }
      if (buffered.size() == LINE_BYTES_MAX) {
        reject("E_INVALID line too long", commands);
        return;
      }
      buffered.write(next);
    }
  }

  private void onLine(String line, List<LookupCommand> commands) {
    String[] words = SURROUNDING_SPACE.matcher(line).replaceAll("").split(" ", -1);
    switch (words[0]) {
      case "PING" -> commands.add(new LookupCommand.Ping());
      case "IDENTIFY" -> {
        if (identified) {
          reject("E_INVALID cannot IDENTIFY again", commands);
        } else {
          expecting = Expecting.BODY_SIZE;
        }
      }
      case "REGISTER", "UNREGISTER" -> onRegistration(words, commands);
      default -> reject("E_INVALID invalid command " + words[0], commands);
    }
  }

  private void onRegistration(String[] words, List<LookupCommand> commands) {
    String topic = words.length > 1 ? words[1] : "";
    String channel = words.length > 2 ? words[2] : "";
    if (!identified) {
      reject("E_INVALID client must IDENTIFY", commands);
    } else if (words.length == 1) {
      reject("E_INVALID " + words[0] + " insufficient number of params", commands);
    } else if (!TopicName.isValid(topic)) {
      reject("E_BAD_TOPIC %s topic name '%s' is not valid".formatted(words[0], topic), commands);
    } else if (!channel.isEmpty() && !ChannelName.isValid(channel)) {
      reject(
          "E_BAD_CHANNEL %s channel name '%s' is not valid".formatted(words[0], channel), commands);
    } else {
      Registration registration = new Registration(topic, channel);
      commands.add(
          words[0].equals("REGISTER")
              ? new LookupCommand.Register(registration)
              : new LookupCommand.Unregister(registration));
    }
  }

  private void onBodySize(int bytes, List<LookupCommand> commands) {
    if (bytes < 0 || bytes > BODY_BYTES_MAX) {
      reject(BODY_UNREAD, commands);
    } else if (bytes == 0) {
      reject(IdentifyBody.UNDECODED, commands); // an empty body is not valid JSON
    } else {
      bodyBytes = bytes;
      expecting = Expecting.BODY;
    }
  }

  private void onBody(byte[] body, List<LookupCommand> commands) {
    LookupCommand command = IdentifyBody.parse(body, remoteAddress);
    if (command instanceof LookupCommand.Rejected rejected) {
      reject(rejected.error(), commands);
    } else {
      identified = true;
      expecting = Expecting.LINE;
      commands.add(command);
    }
  }

  private void reject(String error, List<LookupCommand> commands) {
    expecting = Expecting.NOTHING;
    buffered.reset();
    commands.add(new LookupCommand.Rejected(Tokens.mask(error)));
  }
}
