package io.herald.protocol.command;

import io.herald.protocol.command.ClientCommand.Auth;
import io.herald.protocol.command.ClientCommand.BodyPrefix;
import io.herald.protocol.command.ClientCommand.Cls;
import io.herald.protocol.command.ClientCommand.Fin;
import io.herald.protocol.command.ClientCommand.Identify;
import io.herald.protocol.command.ClientCommand.InvalidReq;
import io.herald.protocol.command.ClientCommand.Nop;
import io.herald.protocol.command.ClientCommand.Publish;
import io.herald.protocol.command.ClientCommand.Publish.Kind;
import io.herald.protocol.command.ClientCommand.PublishOptions;
import io.herald.protocol.command.ClientCommand.Rdy;
import io.herald.protocol.command.ClientCommand.Req;
import io.herald.protocol.command.ClientCommand.Sub;
import io.herald.protocol.command.ClientCommand.Touch;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.protocol.text.Printable;
import java.net.URLDecoder;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;

/**
 * Parses the commands that follow the magic on one connection. Performs all NSQ protocol V2
 * validation that needs no broker state, in nsqd's order: state, number of parameters, names,
 * ranges, sizes. To use it, {@link #feed} a chunk, call {@link #next} until it returns null, then
 * {@link #retain} the incomplete remainder before the chunk's array is reused.
 */
public final class CommandDecoder {
  /**
   * Limits on client input.
   *
   * @param lineBytesMax longest command line in bytes, LF included; nsqd's is 16 KiB
   * @param messageBytesMax largest message body in bytes (nsqd {@code --max-msg-size})
   * @param bodyBytesMax largest command body in bytes (nsqd {@code --max-body-size})
   * @param headerBytesMax largest header size per message in bytes (Herald {@code
   *     --max-header-size})
   * @param readyCountMax largest RDY (nsqd {@code --max-rdy-count})
   * @param deferMillisMax longest DPUB delay in milliseconds (nsqd {@code --max-req-timeout})
   */
  public record Limits(
      int lineBytesMax,
      int messageBytesMax,
      int bodyBytesMax,
      int headerBytesMax,
      int readyCountMax,
      long deferMillisMax) {

    /** Largest message with its prefix, in bytes. */
    int messageBytesMax(BodyPrefix prefix) {
      return messageBytesMax + prefix.bytesMax(this);
    }
  }

  /**
   * A partially received publish.
   *
   * @param kind determines the error code if it is rejected
   * @param bodyBytes the body size known so far, including the headers that options add
   */
  public record Unfinished(
      String command,
      Kind kind,
      TopicName topic,
      boolean hasHeaders,
      int bodyBytes,
      int messages) {}

  /**
   * What follows the topic name in a publish.
   *
   * @param firstBare the index of the first token that is not an option, which is a DPUB's delay or
   *     another publish's partition
   */
  private record Arguments(PublishParameters parameters, int firstBare) {}

  /**
   * A publish whose line is valid, and is not parsed again until its body is complete. Keeping the
   * parsed options instead would take memory that is not charged.
   *
   * @param lineBytes the size of its line, LF included
   * @param sharedBytes the size of the headers that its options add to each message
   */
  private record AwaitedBody(Word word, int lineBytes, int sharedBytes) {}

  /**
   * Maximum body size of IDENTIFY and AUTH, which unauthenticated clients can send. nsqd applies
   * the PUB limit.
   */
  public static final int INTRODUCTION_BYTES_MAX = 64 << 10;

  private static final int FIN_AND_SPACE = 'F' << 24 | 'I' << 16 | 'N' << 8 | ' ';
  private static final int FIN_LINE_BYTES = Integer.BYTES + MessageId.LENGTH + 1;
  private static final String PUB = "PUB ";

  /** The command names, in the order in which they are matched. */
  private enum Word {
    FIN,
    PUB(Kind.PUB, BodyPrefix.NOTHING),
    MPUB(Kind.MPUB, BodyPrefix.NOTHING),
    DPUB(Kind.DPUB, BodyPrefix.NOTHING),
    RDY,
    REQ,
    TOUCH,
    NOP,
    PUB_EXT(Kind.PUB, BodyPrefix.HEADERS),
    MPUB_EXT(Kind.MPUB, BodyPrefix.HEADERS),
    DPUB_EXT(Kind.DPUB, BodyPrefix.HEADERS),
    PUB_TRACE(Kind.PUB, BodyPrefix.TRACE_ID),
    MPUB_TRACE(Kind.MPUB, BodyPrefix.TRACE_ID),
    IDENTIFY,
    AUTH,
    SUB,
    CLS,
    SUB_ORDERED,
    SUB_ADVANCED,
    INTERNAL_CREATE_TOPIC;

    private static final Word[] ALL = values();

    @SuppressWarnings("ImmutableEnumChecker") // never modified
    final byte[] bytes = name().getBytes(StandardCharsets.US_ASCII);

    final Kind kind; // null = does not publish
    final BodyPrefix prefix;

    Word() {
      this(null, BodyPrefix.NOTHING);
    }

    Word(Kind kind, BodyPrefix prefix) {
      this.kind = kind;
      this.prefix = prefix;
    }
  }

  /** The first token after the command and the topic. */
  private static final int FIRST_OPTION = 2;

  /** The options of {@link Req}; {@code why} is the former name of {@code reason}. */
  private static final List<String> REQ_OPTIONS = List.of("reason", "why", "dead");

  /** The commands that are followed by a message ID. */
  private static final List<Word> WITH_ID = List.of(Word.FIN, Word.REQ, Word.TOUCH);

  private final Limits limits;

  private final InputBuffer input = new InputBuffer();
  private final CommandLine line = new CommandLine();
  private final MpubScan mpubScan = new MpubScan();

  private int readyCountMax;
  private Unfinished unfinished;
  private AwaitedBody awaited; // null if there is none
  private TopicName lastTopic; // null before the first
  private byte[] lastPubLine; // a PUB of lastTopic without options, LF included
  private boolean hasBinaryIds; // since one of Youzan's forms of SUB

  public CommandDecoder(Limits limits) {
    this.limits = limits;
    this.readyCountMax = limits.readyCountMax();
  }

  /** Replaces {@link Limits#readyCountMax} with the limit that the client has negotiated. */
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
    awaited = null;
    return input.takeRest();
  }

  /** Drops the unparsed bytes. */
  public void discard() {
    awaited = null;
    input.consumeTo(input.end);
    retain();
  }

  /**
   * The publish that {@link #next} is waiting for; null if there is none or its size is not known
   * yet.
   */
  public Unfinished unfinished() {
    return unfinished;
  }

  /** The number of unparsed bytes. */
  public int bufferedBytes() {
    return input.end - input.at;
  }

  /** The size of the array that holds the unparsed bytes. */
  int capacity() {
    return input.array.length;
  }

  /**
   * The next complete command, or null if more input is needed.
   *
   * @throws ProtocolException if the client violated the protocol; the decoder must not be used
   *     again
   */
  public ClientCommand next(SessionPhase phase) throws ProtocolException {
    unfinished = null;
    if (awaited != null) {
      if (!hasBody(awaited.word(), input.at + awaited.lineBytes(), awaited.sharedBytes())) {
        return null;
      }
      awaited = null;
    }
    Fin fin = phase == SessionPhase.CONNECTED ? null : plainFin();
    if (fin != null) {
      return fin;
    }
    Publish pub = lastTopic == null ? null : plainPub();
    if (pub != null) {
      return pub;
    }
    int lineEnd = hasBinaryIds ? lineEndAfterId() : lineEnd();
    if (lineEnd < 0) {
      return null;
    }
    byte[] array = input.array;
    int textEnd = lineEnd > input.at && array[lineEnd - 1] == '\r' ? lineEnd - 1 : lineEnd;
    line.split(array, input.at, textEnd);
    ClientCommand command = decode(phase, lineEnd + 1);
    if (command != null) {
      mpubScan.reset();
    }
    return command;
  }

  /** As in nsqd, a line that is too long gets no reply, unless its publish options are to blame. */
  private int lineEnd() throws ProtocolException {
    try {
      return input.lineEnd(limits.lineBytesMax());
    } catch (ProtocolException tooLong) {
      line.split(input.array, input.at, input.at + limits.lineBytesMax());
      if (line.text(0).contains("PUB") && line.count > FIRST_OPTION) {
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
      int idAt = input.at + word.bytes.length + 1;
      if (idAt <= input.end
          && Arrays.equals(input.array, input.at, idAt - 1, word.bytes, 0, word.bytes.length)
          && input.array[idAt - 1] == ' ') {
        input.searched = Math.max(input.searched, idAt + MessageId.LENGTH - input.at);
        int lineEnd = lineEnd();
        if (lineEnd >= 0) {
          MessageId.encode(ByteBuffer.wrap(input.array).getLong(idAt), input.array, idAt);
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
    byte[] array = input.array;
    int at = input.at;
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

  /** A fast path for a complete PUB without options to the client's most recent topic. */
  private Publish plainPub() throws ProtocolException {
    int bodyAt = input.at + lastPubLine.length;
    if (!input.has(input.at, lastPubLine.length)
        || !Arrays.equals(input.array, input.at, bodyAt, lastPubLine, 0, lastPubLine.length)
        || !hasMessage(Word.PUB, bodyAt)) {
      return null;
    }
    int bytes = input.int32(bodyAt);
    input.consumeTo(bodyAt + 4 + bytes);
    return new Publish(
        Kind.PUB,
        lastTopic,
        PublishOptions.NONE,
        Headers.NONE,
        OptionalLong.empty(),
        BodyPrefix.NOTHING,
        0,
        1,
        input.array,
        bodyAt,
        bytes);
  }

  private ClientCommand decode(SessionPhase phase, int bodyAt) throws ProtocolException {
    Word word = line.word();
    if (word.kind != null) {
      return publish(word, bodyAt);
    }
    if (word == Word.IDENTIFY || word == Word.AUTH) {
      return introduction(word, phase, bodyAt);
    }
    ClientCommand command =
        switch (word) {
          case FIN -> new Fin(heldId(word, phase, 2));
          case TOUCH -> new Touch(heldId(word, phase, 2));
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
    input.consumeTo(bodyAt);
    return command;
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
    long count = line.count > 1 ? line.number(1) : 1;
    if (count < 0) {
      throw invalid("RDY could not parse count " + printable(line.text(1)));
    }
    if (count > readyCountMax) {
      throw invalid("RDY count " + count + " out of range 0-" + readyCountMax);
    }
    return new Rdy((int) count);
  }

  private ClientCommand req(SessionPhase phase) throws ProtocolException {
    long id = heldId(Word.REQ, phase, 3);
    long delayMillis = line.number(2);
    if (delayMillis < 0) {
      throw invalid("REQ could not parse timeout " + printable(line.text(2)));
    }
    String why = "";
    boolean isDead = false;
    boolean hasOption = false;
    for (int token = 3; token < line.count; token++) {
      String option = line.text(token);
      int equals = option.indexOf('=');
      String name = equals < 0 ? option : option.substring(0, equals);
      if (equals >= 0 && REQ_OPTIONS.contains(name)) {
        hasOption = true;
        String value = decoded(option.substring(equals + 1));
        if (name.equals("dead")) {
          Optional<String> problem = Req.deadProblem(value);
          if (problem.isPresent()) {
            return new InvalidReq(id, problem.get());
          }
          isDead = true;
        }
        if (why.isEmpty() || !name.equals("dead")) { // dead=true reason=TEXT means TEXT
          why = value;
        }
      } else if (equals >= 0 || REQ_OPTIONS.contains(name) || (hasOption && !name.isEmpty())) {
        return new InvalidReq(
            id,
            "unknown option \"%s\"; use reason=TEXT or dead=TEXT, URL-encoded"
                .formatted(printable(name)));
      } // other words are ignored, as in nsqd
    }
    return new Req(id, delayMillis, why, isDead); // the channel caps it at --max-req-timeout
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
    requireParameters(word, 3);
    String channel = line.text(2);
    TopicName topic = topic(word);
    if (!ChannelName.isValid(channel)) {
      throw new ProtocolException(
          ErrorCode.E_BAD_CHANNEL, "SUB channel name \"" + printable(channel) + "\" is not valid");
    }
    int partition = line.partition(3) % ClientCommand.PARTITION_NUMBERS; // keeps NO_PARTITION
    String start = kind == Sub.Kind.SUB_ADVANCED && line.count > 4 ? line.text(4) : "";
    Sub sub = new Sub(topic, new ChannelName(channel), kind, partition, start);
    hasBinaryIds = sub.isYouzan();
    return sub;
  }

  private ClientCommand createTopic(Word word) throws ProtocolException {
    requireParameters(word, 3);
    int partition = line.partition(2);
    if (partition < 0 || partition >= ClientCommand.PARTITION_NUMBERS) {
      throw invalid(word + " partition must be 0 to " + (ClientCommand.PARTITION_NUMBERS - 1));
    }
    return new ClientCommand.CreateTopic(topic(word), partition);
  }

  private ClientCommand publish(Word word, int bodyAt) throws ProtocolException {
    requireParameters(word, word.kind == Kind.DPUB ? 3 : 2);
    try {
      return publish(word, topic(word), arguments(word), bodyAt);
    } catch (PublishParameters.Invalid option) {
      throw new ProtocolException(option.code(), word + " " + option.getMessage());
    }
  }

  private Publish publish(Word word, TopicName topic, Arguments arguments, int bodyAt)
      throws ProtocolException, PublishParameters.Invalid {
    PublishParameters parameters = arguments.parameters();
    String shared =
        parameters.hasHeaders() ? parameters.headersJson(Map.of(), limits.headerBytesMax()) : "";
    long delayMillis = word.kind == Kind.DPUB ? delayMillis(word, arguments.firstBare()) : 0;
    boolean isMpub = word.kind == Kind.MPUB;
    int sharedBytes =
        isMpub && !shared.isEmpty() ? shared.getBytes(StandardCharsets.UTF_8).length : 0;
    if (!hasBody(word, bodyAt, sharedBytes)) {
      awaited = new AwaitedBody(word, bodyAt - input.at, sharedBytes);
      return null;
    }
    int from = isMpub ? bodyAt + 8 : bodyAt; // after the body size and the count
    int count = isMpub ? mpubScan.count : 1;
    int bytes = isMpub ? mpubScan.bodyBytes : input.int32(bodyAt);
    input.consumeTo(from + 4 * count + bytes);
    Headers headers =
        word.prefix == BodyPrefix.NOTHING
            ? Headers.ofAll(shared, count)
            : headers(word, count, from, parameters);
    PublishOptions options = options(word, arguments);
    return new Publish(
        word.kind,
        topic,
        options,
        headers.withKey(options.partitionKey(), count).with(parameters.timestamps(count)),
        headers.isEmpty() ? OptionalLong.empty() : traceId(word, headers),
        word.prefix,
        delayMillis,
        count,
        input.array,
        from,
        bytes);
  }

  private PublishOptions options(Word word, Arguments arguments) {
    PublishOptions options = arguments.parameters().options();
    return word.kind == Kind.DPUB
        ? options
        : new PublishOptions(
            options.partitionKey(), options.once(), line.partition(arguments.firstBare()));
  }

  private long delayMillis(Word word, int delayAt) throws ProtocolException {
    long delayMillis = line.number(delayAt);
    if (delayMillis < 0) {
      throw invalid(word + " could not parse timeout " + printable(line.text(delayAt)));
    }
    if (delayMillis > limits.deferMillisMax()) {
      throw invalid(
          "%s timeout %d out of range 0-%d".formatted(word, delayMillis, limits.deferMillisMax()));
    }
    return delayMillis;
  }

  private boolean hasBody(Word word, int bodyAt, int sharedBytes) throws ProtocolException {
    return word.kind == Kind.MPUB
        ? hasAllMessages(word, bodyAt, sharedBytes)
        : hasMessage(word, bodyAt);
  }

  private boolean hasMessage(Word word, int bodyAt) throws ProtocolException {
    if (!input.has(bodyAt, 4)) {
      return false;
    }
    int size = input.int32(bodyAt);
    if (size <= 0) {
      throw new ProtocolException(
          ErrorCode.E_BAD_MESSAGE, word + " invalid message body size " + size);
    }
    int bytesMax = limits.messageBytesMax(word.prefix);
    if (size > bytesMax) {
      throw new ProtocolException(
          ErrorCode.E_BAD_MESSAGE, word + " message too big " + size + " > " + bytesMax);
    }
    boolean isWhole = input.has(bodyAt + 4, size);
    unfinished =
        isWhole
            ? null
            : new Unfinished(
                word.name(), word.kind, lastTopic, word.prefix != BodyPrefix.NOTHING, size, 1);
    return isWhole;
  }

  /** Scans an MPUB. The shared headers count toward its size once for each message. */
  private boolean hasAllMessages(Word word, int bodyAt, int sharedBytes) throws ProtocolException {
    int bodySize = bodySize(word, bodyAt, limits.bodyBytesMax());
    if (bodySize < 0) {
      return false;
    }
    boolean isWhole = mpubScan.advance(input, bodyAt + 4, limits, word.prefix);
    long bytes = Math.max(bodySize, mpubScan.neededBytes);
    if (sharedBytes > 0) {
      long headerBytes = (long) mpubScan.count * sharedBytes;
      bytes = Math.max(bytes, mpubScan.bodyBytes) + headerBytes;
      if (bytes > limits.bodyBytesMax()) {
        throw new ProtocolException(
            ErrorCode.E_BAD_BODY,
            "%s body too big %d > %d, counting the headers of each message"
                .formatted(word, bytes, limits.bodyBytesMax()));
      }
    }
    if (!isWhole && mpubScan.count > 0) {
      boolean hasHeaders = word.prefix != BodyPrefix.NOTHING || sharedBytes > 0;
      unfinished =
          new Unfinished(
              word.name(), word.kind, lastTopic, hasHeaders, (int) bytes, mpubScan.count);
    }
    return isWhole;
  }

  /** The headers of the messages starting at {@code firstAt}, all of which have arrived. */
  private Headers headers(Word word, int count, int firstAt, PublishParameters parameters)
      throws ProtocolException, PublishParameters.Invalid {
    NavigableMap<Long, String> headers = new TreeMap<>();
    int at = firstAt;
    for (long n = 0; n < count; n++) {
      int size = input.int32(at);
      String json = word.prefix.json(word.name(), input.array, at + 4, size, limits);
      if (parameters.hasHeaders()) {
        json = parameters.headersJson(Headers.parse(json), limits.headerBytesMax());
      }
      if (!json.isEmpty()) {
        headers.put(n, json);
      }
      at += 4 + size;
    }
    return headers.isEmpty() ? Headers.NONE : new Headers(headers);
  }

  private static OptionalLong traceId(Word word, Headers headers) {
    return switch (word) {
      case PUB_EXT, PUB_TRACE -> Headers.youzanTraceId(headers.of(0));
      case MPUB_TRACE -> OptionalLong.of(0);
      default -> OptionalLong.empty();
    };
  }

  private ClientCommand introduction(Word word, SessionPhase phase, int bodyAt)
      throws ProtocolException {
    require(phase == SessionPhase.CONNECTED, word);
    if (word == Word.AUTH && line.count != 1) {
      throw invalid("AUTH invalid number of parameters");
    }
    int size = bodySize(word, bodyAt, Math.min(INTRODUCTION_BYTES_MAX, limits.bodyBytesMax()));
    if (size < 0 || !input.has(bodyAt + 4, size)) {
      return null;
    }
    input.consumeTo(bodyAt + 4 + size);
    return word == Word.AUTH
        ? new Auth(input.array, bodyAt + 4, size)
        : new Identify(input.array, bodyAt + 4, size);
  }

  /** The size of a command's body, or −1 if it has not arrived yet. */
  private int bodySize(Word word, int at, int bytesMax) throws ProtocolException {
    if (!input.has(at, 4)) {
      return -1;
    }
    int size = input.int32(at);
    if (size > bytesMax) {
      throw new ProtocolException(
          ErrorCode.E_BAD_BODY, word + " body too big " + size + " > " + bytesMax);
    }
    if (size <= 0) {
      throw new ProtocolException(ErrorCode.E_BAD_BODY, word + " invalid body size " + size);
    }
    return size;
  }

  private long heldId(Word word, SessionPhase phase, int parameters) throws ProtocolException {
    require(phase != SessionPhase.CONNECTED, word);
    if (line.count < parameters) {
      throw invalid(word + " insufficient number of params");
    }
    if (line.length(1) != MessageId.LENGTH) {
      throw invalid("invalid message ID");
    }
    return MessageId.decode(input.array, line.starts[1]);
  }

  private TopicName topic(Word word) throws ProtocolException {
    byte[] array = input.array;
    int start = line.starts[1];
    int end = line.ends[1];
    if (lastTopic != null
        && Arrays.equals(array, start, end, lastPubLine, PUB.length(), lastPubLine.length - 1)) {
      return lastTopic;
    }
    String name = line.text(1);
    if (!TopicName.isValid(name)) {
      throw new ProtocolException(
          ErrorCode.E_BAD_TOPIC, word + " topic name \"" + printable(name) + "\" is not valid");
    }
    lastTopic = new TopicName(name);
    lastPubLine = ascii(PUB + name + "\n");
    return lastTopic;
  }

  /**
   * Reads the options. Bare tokens are ignored, as in nsqd. After an option, however, only one
   * number is allowed (a delay or Youzan's partition), because any other token is the rest of a
   * value with a space.
   */
  private Arguments arguments(Word word) throws ProtocolException, PublishParameters.Invalid {
    PublishParameters parameters = new PublishParameters();
    int firstBare = 0;
    boolean hasOption = false;
    for (int token = FIRST_OPTION; token < line.count; token++) {
      if (parameters.addToken(input.array, line.starts[token], line.ends[token])) {
        hasOption = true;
      } else if (!hasOption || line.length(token) > 0) {
        if (hasOption && (firstBare > 0 || line.number(token) < 0)) {
          throw new ProtocolException(
              ErrorCode.E_BAD_OPTION,
              word + " " + printable(line.text(token)) + ": not an option; write a space as %20");
        }
        firstBare = firstBare > 0 ? firstBare : token;
      }
    }
    return new Arguments(parameters, firstBare > 0 ? firstBare : FIRST_OPTION);
  }

  private void requireParameters(Word word, int count) throws ProtocolException {
    if (line.count < count) {
      throw invalid(word + " insufficient number of parameters");
    }
  }

  private static ProtocolException invalid(String text) {
    return new ProtocolException(ErrorCode.E_INVALID, text);
  }

  /** Sanitizes client input for an error frame. */
  private static String printable(String text) {
    return Printable.of(text, 80);
  }

  private static byte[] ascii(String text) {
    return text.getBytes(StandardCharsets.US_ASCII);
  }

  /**
   * Scans the messages of an MPUB incrementally, so that a body split across many chunks is scanned
   * only once. As in nsqd, the messages determine where the body ends, not the declared size.
   */
  static final class MpubScan {
    /** Distance from the command's first byte to the next unseen message size; 0 = not started. */
    private int position;

    private int count;
    private int seen;
    private int bodyBytes;
    private int neededBytes; // size of the command's body up to the message that has not arrived

    void reset() {
      position = 0;
      count = 0;
      neededBytes = 0;
      seen = 0;
      bodyBytes = 0;
    }

    /** Scans the available input and returns whether all messages have arrived. */
    boolean advance(InputBuffer input, int countAt, Limits limits, BodyPrefix prefix)
        throws ProtocolException {
      if (position == 0) {
        if (!input.has(countAt, 4)) {
          return false;
        }
        count = checkedCount(input.int32(countAt), limits);
        position = countAt + 4 - input.at;
      }
      while (seen < count) {
        int sizeAt = input.at + position;
        if (!input.has(sizeAt, 4)) {
          return false;
        }
        int size = checkedSize(input.int32(sizeAt), limits.messageBytesMax(prefix));
        if (!input.has(sizeAt + 4, size)) {
          neededBytes = 8 + 4 * seen + bodyBytes + size;
          return false;
        }
        position += 4 + size;
        bodyBytes += size;
        seen++;
        if (bodyBytes > limits.bodyBytesMax()) {
          throw new ProtocolException(
              ErrorCode.E_BAD_BODY, "MPUB body too big, more than " + limits.bodyBytesMax());
        }
      }
      return true;
    }

    private static int checkedCount(int count, Limits limits) throws ProtocolException {
      // nsqd's bound: 4 bytes of count, then at least 5 bytes a message
      if (count <= 0 || count > (limits.bodyBytesMax() - 4) / 5) {
        throw new ProtocolException(ErrorCode.E_BAD_BODY, "MPUB invalid message count " + count);
      }
      return count;
    }

    private int checkedSize(int size, int bytesMax) throws ProtocolException {
      if (size <= 0) {
        throw new ProtocolException(
            ErrorCode.E_BAD_MESSAGE, "MPUB invalid message(" + seen + ") body size " + size);
      }
      if (size > bytesMax) {
        throw new ProtocolException(
            ErrorCode.E_BAD_MESSAGE, "MPUB message too big " + size + " > " + bytesMax);
      }
      return size;
    }
  }

  /** One command line, split at each single space; tokens are ranges of the input, not copies. */
  static final class CommandLine {
    /** Room for more tokens is released after each chunk, because it is not charged. */
    private static final int TOKENS_KEPT = 8;

    private int[] starts = new int[TOKENS_KEPT];
    private int[] ends = new int[TOKENS_KEPT];
    private byte[] array = new byte[0];
    private int count;

    /** Splits the line in {@code [from, to)}, which excludes the trailing LF or CRLF. */
    void split(byte[] source, int from, int to) {
      array = source;
      count = 0;
      int start = from;
      for (int at = from; at <= to; at++) {
        if (at == to || source[at] == ' ') {
          if (count == starts.length) {
            starts = Arrays.copyOf(starts, 2 * count);
            ends = Arrays.copyOf(ends, 2 * count);
          }
          starts[count] = start;
          ends[count] = at;
          count++;
          start = at + 1;
        }
      }
    }

    /** Releases the input, which may have been a large publish. */
    void forget() {
      array = InputBuffer.EMPTY;
      if (starts.length > TOKENS_KEPT) {
        starts = new int[TOKENS_KEPT];
        ends = new int[TOKENS_KEPT];
      }
    }

    int length(int token) {
      return ends[token] - starts[token];
    }

    Word word() throws ProtocolException {
      for (Word word : Word.ALL) {
        if (Arrays.equals(array, starts[0], ends[0], word.bytes, 0, word.bytes.length)) {
          return word;
        }
      }
      throw invalid("invalid command " + printable(text(0)));
    }

    String text(int token) {
      return new String(array, starts[token], length(token), StandardCharsets.UTF_8);
    }

    /** The partition number in a token. Like nsqd, ignores a token that is not a number. */
    int partition(int token) {
      return token < count && length(token) > 0
          ? (int) Math.min(number(token), Integer.MAX_VALUE)
          : ClientCommand.NO_PARTITION;
    }

    /**
     * Parses the token as an unsigned decimal number. An empty token is 0, as in nsqd. Values
     * saturate at {@code Long.MAX_VALUE}.
     *
     * @return −1 if the token contains anything but digits
     */
    long number(int token) {
      long value = 0;
      for (int at = starts[token]; at < ends[token]; at++) {
        int digit = array[at] - '0';
        if (digit < 0 || digit > 9) {
          return -1;
        }
        value = value > (Long.MAX_VALUE - digit) / 10 ? Long.MAX_VALUE : value * 10 + digit;
      }
      return value;
    }
  }

  /**
   * The unparsed bytes of a connection. As long as commands arrive whole, it only refers to the
   * caller's chunk; an incomplete command at the end of a chunk is copied to its own array.
   */
  static final class InputBuffer {
    private static final byte[] EMPTY = new byte[0];

    /** Unused capacity is not charged, so a few bytes must not keep a large array alive. */
    private static final int SPARE_BYTES_MAX = 1 << 10;

    private byte[] array = EMPTY;
    private int at;
    private int end;
    private boolean owned;

    /** The number of available bytes known to contain no LF. */
    private int searched;

    void feed(byte[] chunk, int from, int to) {
      int held = end - at;
      int added = to - from;
      if (held <= Math.min(from, added)) { // copies the smaller part, and allocates nothing
        System.arraycopy(array, at, chunk, from - held, held);
        array = chunk;
        at = from - held;
        end = to;
        owned = false;
        return;
      }
      makeRoom(added);
      System.arraycopy(chunk, from, array, end, added);
      end += added;
    }

    void retain() {
      if (at == end) {
        array = EMPTY;
        at = 0;
        end = 0;
        owned = false;
      } else if (!owned || array.length > capacityFor(end - at) + SPARE_BYTES_MAX) {
        array = Arrays.copyOfRange(array, at, end);
        end -= at;
        at = 0;
        owned = true;
      }
    }

    byte[] takeRest() {
      byte[] rest = Arrays.copyOfRange(array, at, end);
      consumeTo(end);
      return rest;
    }

    /** Only a large publish has reserved memory for doubling; other input is charged by length. */
    private static int capacityFor(int held) {
      return held + (held > INTRODUCTION_BYTES_MAX ? Math.min(held, 1 << 20) : held / 8);
    }

    private void makeRoom(int bytes) {
      if (owned && end + bytes <= array.length) {
        return;
      }
      int held = end - at;
      byte[] target = array;
      if (!owned || held + bytes > array.length) {
        target = new byte[Math.max(held + bytes, capacityFor(held))];
      }
      System.arraycopy(array, at, target, 0, held);
      array = target;
      at = 0;
      end = held;
      owned = true;
    }

    /**
     * The position of the first line's LF, or −1 if it has not arrived.
     *
     * @throws ProtocolException a silent error if the line is longer than {@code lineBytesMax}
     */
    int lineEnd(int lineBytesMax) throws ProtocolException {
      int stop = Math.min(end, at + lineBytesMax);
      for (int i = at + searched; i < stop; i++) {
        if (array[i] == '\n') {
          searched = i - at;
          return i;
        }
      }
      if (end - at >= lineBytesMax) {
        throw ProtocolException.silent("command line longer than " + lineBytesMax + " bytes");
      }
      searched = end - at;
      return -1;
    }

    boolean has(int from, int bytes) {
      return end - from >= bytes;
    }

    int int32(int from) {
      return int32(array, from);
    }

    static int int32(byte[] array, int from) {
      return (array[from] & 0xff) << 24
          | (array[from + 1] & 0xff) << 16
          | (array[from + 2] & 0xff) << 8
          | (array[from + 3] & 0xff);
    }

    void consumeTo(int position) {
      at = position;
      searched = 0;
    }
  }
}
