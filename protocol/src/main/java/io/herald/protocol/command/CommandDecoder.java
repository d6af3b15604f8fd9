package io.herald.protocol.command;

import static io.herald.protocol.command.CommandLine.FIRST_OPTION;
import static io.herald.protocol.command.CommandLine.invalid;
import static io.herald.protocol.command.CommandLine.printable;

import io.herald.protocol.command.ClientCommand.Auth;
import io.herald.protocol.command.ClientCommand.Cls;
import io.herald.protocol.command.ClientCommand.Fin;
import io.herald.protocol.command.ClientCommand.Identify;
import io.herald.protocol.command.ClientCommand.InvalidReq;
import io.herald.protocol.command.ClientCommand.Nop;
import io.herald.protocol.command.ClientCommand.Publish;
import io.herald.protocol.command.ClientCommand.Publish.Unfinished;
import io.herald.protocol.command.ClientCommand.Rdy;
import io.herald.protocol.command.ClientCommand.Req;
import io.herald.protocol.command.ClientCommand.Sub;
import io.herald.protocol.command.ClientCommand.Touch;
import io.herald.protocol.command.CommandLine.Word;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.net.URLDecoder;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Parses the commands that follow the magic on one connection. Performs all NSQ protocol V2
 * validation that needs no broker state, in nsqd's order: state, number of parameters, names,
 * ranges, sizes. To use it, {@link #feed} a chunk, call {@link #next} until it returns null, then
 * {@link #retain} the incomplete remainder before the chunk's array is reused.
 */
public final class CommandDecoder {
  private static final int FIN_AND_SPACE = 'F' << 24 | 'I' << 16 | 'N' << 8 | ' ';
  private static final int FIN_LINE_BYTES = Integer.BYTES + MessageId.LENGTH + 1;

  /** The options of {@link Req}. */
  private static final List<String> REQ_OPTIONS = List.of("reason", "dead", "postpone", "default");

  /** The commands that are followed by a message ID. */
  private static final List<Word> WITH_ID = List.of(Word.FIN, Word.REQ, Word.TOUCH);

  private final CommandLimits limits;

  private final InputBuffer input = new InputBuffer();
  private final CommandLine line = new CommandLine();
  private final PublishDecoder publishes;

  private int readyCountMax;
  private boolean hasBinaryIds; // since one of Youzan's forms of SUB

  public CommandDecoder(CommandLimits limits) {
    this.limits = limits;
    this.publishes = new PublishDecoder(limits, input);
    this.readyCountMax = limits.readyCountMax();
  }

  /** Replaces {@link CommandLimits#readyCountMax} with the limit that the client has negotiated. */
  public void readyCountMax(int count) {
    readyCountMax = count;
  }

  /**
   * Appends the bytes {@code [from, to)} of {@code chunk} to the retained input. The bytes before
   * {@code from} are headroom, which the retained input may overwrite.
   */
  public void feed(byte[] chunk, int from, int to) {
    input.feed(chunk, from, to);
  }

  /** Copies the unparsed bytes, so that the chunk's array may be reused. */
  public void retain() {
    input.retain();
    line.forget();
  }

  /** Removes and returns the unparsed bytes, which must be decrypted or decompressed first. */
  public byte[] takeRest() {
    publishes.reset();
    return input.takeRest();
  }

  /** Drops the unparsed bytes. */
  public void discard() {
    publishes.reset();
    input.consumeTo(input.end());
    retain();
  }

  /**
   * The publish that {@link #next} is waiting for; null if there is none or its size is not known
   * yet.
   */
  public Unfinished unfinished() {
    return publishes.unfinished();
  }

  /** The topic of the publish that {@link #next} has just returned, rejected or begun to read. */
  public Optional<TopicName> publishTopic() {
    return publishes.currentTopic();
  }

  /** The number of unparsed bytes. */
  public int bufferedBytes() {
    return input.end() - input.at();
  }

  /** The size of the array that contains the unparsed bytes. */
  int capacity() {
    return input.array().length;
  }

  /**
   * The next complete command, or null if more input is needed.
   *
   * @throws ProtocolException if the client violated the protocol; the decoder must not be used
   *     again
   */
  public ClientCommand next(SessionPhase phase) throws ProtocolException {
    if (publishes.awaitsBody()) {
      return null;
    }
    Fin fin = phase == SessionPhase.CONNECTED ? null : plainFin();
    if (fin != null) {
      return fin;
    }
    Publish pub = publishes.plainPub();
    if (pub != null) {
      return pub;
    }
    int lineEnd = hasBinaryIds ? lineEndAfterId() : lineEnd();
    if (lineEnd < 0) {
      return null;
    }
    byte[] array = input.array();
    int textEnd = lineEnd > input.at() && array[lineEnd - 1] == '\r' ? lineEnd - 1 : lineEnd;
    line.split(array, input.at(), textEnd);
    return decode(phase, lineEnd + 1);
  }

  /** As in nsqd, a line that is too long gets no reply, unless its publish options are to blame. */
  private int lineEnd() throws ProtocolException {
    try {
      return input.lineEnd(limits.lineBytesMax());
    } catch (ProtocolException tooLong) {
      line.split(input.array(), input.at(), input.at() + limits.lineBytesMax());
      if (line.text(0).contains("PUB") && line.count() > FIRST_OPTION) {
        throw new ProtocolException(
            ErrorCode.E_BAD_OPTION, printable(line.text(0)) + " " + tooLong.getMessage());
      }
      throw tooLong;
    }
  }

  /**
   * Like {@link #lineEnd}, but skips a binary message ID, which may contain spaces and line ends.
   * Once the line is complete, the ID is replaced with its usual text form.
   */
  private int lineEndAfterId() throws ProtocolException {
    for (Word word : WITH_ID) {
      int idAt = input.at() + word.bytes.length + 1;
      if (idAt <= input.end()
          && Arrays.equals(input.array(), input.at(), idAt - 1, word.bytes, 0, word.bytes.length)
          && input.array()[idAt - 1] == ' ') {
        input.searchFrom(idAt + MessageId.LENGTH);
        int lineEnd = lineEnd();
        if (lineEnd >= 0) {
          MessageId.encode(ByteBuffer.wrap(input.array()).getLong(idAt), input.array(), idAt);
        }
        return lineEnd;
      }
    }
    return lineEnd();
  }

  /**
   * A fast path for FIN in the form that all clients send. Returns null for anything else, which
   * the general path then parses. Consumers send little else, and splitting lines took a third of
   * the time needed to drain a backlog.
   */
  private Fin plainFin() {
    byte[] array = input.array();
    int at = input.at();
    if (!input.has(at, FIN_LINE_BYTES)
        || InputBuffer.int32(array, at) != FIN_AND_SPACE
        || array[at + FIN_LINE_BYTES - 1] != '\n') {
      return null;
    }
    long id = MessageId.decode(array, at + Integer.BYTES);
    if (id == MessageId.NONE) {
      return null;
    }
    input.consumeTo(at + FIN_LINE_BYTES);
    return new Fin(id);
  }

  private ClientCommand decode(SessionPhase phase, int bodyAt) throws ProtocolException {
    Word word = line.word();
    if (word.kind != null) {
      return publishes.decode(line, word, bodyAt);
    }
    if (word == Word.IDENTIFY || word == Word.AUTH) {
      return introduction(word, phase, bodyAt);
    }
    ClientCommand command =
        switch (word) {
          case FIN -> new Fin(messageId(word, phase, 2));
          case TOUCH -> new Touch(messageId(word, phase, 2));
          case REQ -> req(phase);
          case RDY -> rdy(phase);
          case SUB -> sub(word, Sub.Kind.SUB, phase);
          case SUB_ORDERED -> sub(word, Sub.Kind.SUB_ORDERED, phase);
          case SUB_ADVANCED -> sub(word, Sub.Kind.SUB_ADVANCED, phase);
          case INTERNAL_CREATE_TOPIC -> createTopic(word);
          case CLS -> {
            if (phase != SessionPhase.SUBSCRIBED) { // nsqjs ends every publisher like this
              throw ProtocolException.harmless(ErrorCode.E_INVALID, "cannot CLS in current state");
            }
            yield new Cls();
          }
          default -> new Nop();
        };
    if (word != Word.REQ && word != Word.NOP) {
      requireNoOptions(word);
    }
    input.consumeTo(bodyAt);
    return command;
  }

  /** Surplus words are ignored, as in nsqd, but the sender of an option expects an effect. */
  private void requireNoOptions(Word word) throws ProtocolException {
    for (int token = FIRST_OPTION; token < line.count(); token++) {
      String option = line.text(token);
      if (option.indexOf('=') >= 0) {
        throw new ProtocolException(
            ErrorCode.E_BAD_OPTION,
            "%s %s: unknown option; this command has none"
                .formatted(word, printable(option.substring(0, option.indexOf('=')))));
      }
    }
  }

  private static void require(boolean isInState, Word word) throws ProtocolException {
    if (!isInState) {
      throw invalid("cannot " + word + " in current state");
    }
  }

  private ClientCommand rdy(SessionPhase phase) throws ProtocolException {
    if (phase == SessionPhase.CLOSING) {
      return new Nop(); // nsqd ignores RDY after CLS
    }
    require(phase == SessionPhase.SUBSCRIBED, Word.RDY);
    long count = line.count() > 1 ? line.number(1) : 1;
    if (count < 0) {
      throw invalid("RDY could not parse count " + printable(line.text(1)));
    }
    if (count > readyCountMax) {
      throw invalid("RDY count " + count + " out of range 0-" + readyCountMax);
    }
    return new Rdy((int) count);
  }

  private ClientCommand req(SessionPhase phase) throws ProtocolException {
    long id = messageId(Word.REQ, phase, 3);
    long delayMillis = line.number(2);
    if (delayMillis < 0) {
      throw invalid("REQ could not parse timeout " + printable(line.text(2)));
    }
    if (line.count() == 3) {
      return new Req(id, delayMillis, "", Req.Intent.PLAIN);
    }
    Map<String, String> options = new HashMap<>();
    for (int token = 3; token < line.count(); token++) {
      String option = line.text(token);
      int equals = option.indexOf('=');
      String name = equals < 0 ? option : option.substring(0, equals);
      if (equals >= 0 && REQ_OPTIONS.contains(name)) {
        options.put(name, decoded(option.substring(equals + 1)));
      } else if (equals >= 0
          || REQ_OPTIONS.contains(name)
          || (!options.isEmpty() && !name.isEmpty())) {
        return new InvalidReq(
            id,
            "unknown option \"%s\"; use reason=TEXT or dead=TEXT, URL-encoded, or postpone=true"
                .formatted(printable(name)));
      } // other words are ignored, as in nsqd
    }
    return req(id, delayMillis, options);
  }

  private static ClientCommand req(long id, long delayMillis, Map<String, String> options) {
    for (String flag : List.of("postpone", "default")) {
      if (!List.of("true", "false").contains(options.getOrDefault(flag, "false"))) {
        return new InvalidReq(id, flag + ": must be true or false");
      }
    }
    String reason = options.getOrDefault("reason", "");
    String dead = options.get("dead");
    if ("true".equals(options.get("postpone"))) {
      return dead == null && reason.isEmpty()
          ? new Req(id, delayMillis, "", Req.Intent.POSTPONE)
          : new InvalidReq(id, "postpone: cannot be combined with reason or dead");
    } else if (dead != null) {
      return Req.deadProblem(dead)
          .<ClientCommand>map(problem -> new InvalidReq(id, problem))
          .orElse(new Req(id, delayMillis, reason.isEmpty() ? dead : reason, Req.Intent.DEAD));
    }
    boolean isDefault = "true".equals(options.get("default"));
    return new Req(
        id, delayMillis, reason, isDefault ? Req.Intent.DEFAULT_DELAY : Req.Intent.PLAIN);
  }

  private static String decoded(String text) {
    try {
      return URLDecoder.decode(text, StandardCharsets.UTF_8);
    } catch (IllegalArgumentException notEncoded) {
      return text;
    }
  }

  private ClientCommand sub(Word word, Sub.Kind kind, SessionPhase phase) throws ProtocolException {
    require(phase == SessionPhase.CONNECTED, word);
    line.requireTokens(word, 3);
    String channel = line.text(2);
    TopicName topic = line.topic(word);
    if (!ChannelName.isValid(channel)) {
      throw new ProtocolException(
          ErrorCode.E_BAD_CHANNEL, "SUB channel name \"" + printable(channel) + "\" is not valid");
    }
    int partition = line.partition(3) % ClientCommand.PARTITION_NUMBERS; // keeps NO_PARTITION
    String start = kind == Sub.Kind.SUB_ADVANCED && line.count() > 4 ? line.text(4) : "";
    Sub sub = new Sub(topic, new ChannelName(channel), kind, partition, start);
    hasBinaryIds = sub.isYouzan();
    return sub;
  }

  private ClientCommand createTopic(Word word) throws ProtocolException {
    line.requireTokens(word, 3);
    int partition = line.partition(2);
    if (partition < 0 || partition >= ClientCommand.PARTITION_NUMBERS) {
      throw invalid(word + " partition must be 0 to " + (ClientCommand.PARTITION_NUMBERS - 1));
    }
    return new ClientCommand.CreateTopic(line.topic(word), partition);
  }

  private ClientCommand introduction(Word word, SessionPhase phase, int bodyAt)
      throws ProtocolException {
    require(phase == SessionPhase.CONNECTED, word);
    if (word == Word.AUTH && line.count() != 1) {
      throw invalid("AUTH invalid number of parameters");
    }
    int bytesMax = Math.min(CommandLimits.INTRODUCTION_BYTES_MAX, limits.bodyBytesMax());
    int size = input.bodySize(word, bodyAt, bytesMax);
    if (size < 0 || !input.has(bodyAt + 4, size)) {
      return null;
    }
    input.consumeTo(bodyAt + 4 + size);
    return word == Word.AUTH
        ? new Auth(input.array(), bodyAt + 4, size)
        : new Identify(input.array(), bodyAt + 4, size);
  }

  private long messageId(Word word, SessionPhase phase, int parameters) throws ProtocolException {
    require(phase != SessionPhase.CONNECTED, word);
    if (line.count() < parameters) {
      throw invalid(word + " insufficient number of params");
    }
    if (line.length(1) != MessageId.LENGTH) {
      throw invalid("invalid message ID");
    }
    return MessageId.decode(input.array(), line.start(1));
  }
}
