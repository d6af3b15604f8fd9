package io.herald.protocol.command;

import static io.herald.protocol.command.CommandLine.FIRST_OPTION;
import static io.herald.protocol.command.CommandLine.invalid;
import static io.herald.protocol.command.CommandLine.printable;

import io.herald.protocol.command.ClientCommand.BodyPrefix;
import io.herald.protocol.command.ClientCommand.Publish;
import io.herald.protocol.command.ClientCommand.Publish.Kind;
import io.herald.protocol.command.ClientCommand.Publish.Unfinished;
import io.herald.protocol.command.ClientCommand.PublishOptions;
import io.herald.protocol.command.CommandLine.Word;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.message.Headers;
import io.herald.protocol.name.TopicName;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeMap;

/**
 * Parses the PUB, MPUB and DPUB commands of one connection, in all their forms. A body may span
 * many chunks, so this class keeps track of the publish that is still arriving.
 */
final class PublishDecoder {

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

  private static final String PUB = "PUB ";

  private final CommandLimits limits;
  private final InputBuffer input;
  private final MpubScan mpubScan = new MpubScan();
  private Unfinished unfinished;
  private AwaitedBody awaited; // null if there is none
  private boolean mayHaveIgnoredBody; // nothing has followed the line of a cancellation yet
  private int ignoredBytes; // the rest of that body
  private TopicName lastTopic; // null before the first
  private boolean isAtLastTopic; // whether the current command publishes to it
  private byte[] lastPubLine; // a PUB of lastTopic without options, LF included

  PublishDecoder(CommandLimits limits, InputBuffer input) {
    this.limits = limits;
    this.input = input;
  }

  /** See {@link CommandDecoder#unfinished}. */
  Unfinished unfinished() {
    return unfinished;
  }

  /** See {@link CommandDecoder#publishTopic}. */
  Optional<TopicName> currentTopic() {
    return isAtLastTopic ? Optional.of(lastTopic) : Optional.empty();
  }

  /** Whether the input starts with a publish that was incomplete before, and still is. */
  boolean awaitsBody() throws ProtocolException {
    unfinished = null;
    if ((mayHaveIgnoredBody || ignoredBytes > 0) && !skipIgnoredBody()) {
      return true;
    }
    if (awaited != null
        && hasBody(awaited.word(), input.at() + awaited.lineBytes(), awaited.sharedBytes())) {
      awaited = null;
    }
    return awaited != null;
  }

  /** Drops what has arrived of a cancellation's body, and returns whether that was all of it. */
  private boolean skipIgnoredBody() throws ProtocolException {
    if (mayHaveIgnoredBody) {
      // A command begins with a letter, which as the first byte of a size would mean a gigabyte.
      boolean isCommand = input.has(input.at(), 1) && input.array()[input.at()] >= 'A';
      if (!isCommand && !input.has(input.at(), 4)) {
        return false;
      }
      mayHaveIgnoredBody = false;
      ignoredBytes = isCommand ? 0 : input.int32(input.at());
      if (ignoredBytes < 0 || ignoredBytes > limits.messageBytesMax()) {
        throw new ProtocolException(
            ErrorCode.E_BAD_MESSAGE, "PUB invalid message body size " + ignoredBytes);
      }
      input.consumeTo(input.at() + (isCommand ? 0 : 4));
    }
    int arrived = Math.min(ignoredBytes, input.end() - input.at());
    input.consumeTo(input.at() + arrived);
    ignoredBytes -= arrived;
    return ignoredBytes == 0;
  }

  /** Forgets the incomplete publish, because its bytes have been removed from the input. */
  void reset() {
    awaited = null;
    mayHaveIgnoredBody = false;
    ignoredBytes = 0;
    mpubScan.reset();
  }

  /** A fast path for a complete PUB without options to the client's most recent topic. */
  Publish plainPub() throws ProtocolException {
    if (lastTopic == null) {
      return null;
    }
    int bodyAt = input.at() + lastPubLine.length;
    isAtLastTopic =
        input.has(input.at(), lastPubLine.length)
            && Arrays.equals(input.array(), input.at(), bodyAt, lastPubLine, 0, lastPubLine.length);
    if (!isAtLastTopic || !hasMessage(Word.PUB, bodyAt)) {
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
        input.array(),
        bodyAt,
        bytes);
  }

  /**
   * Consumes the publish with this line; returns null if its body, which starts at {@code bodyAt},
   * is incomplete.
   */
  Publish decode(CommandLine line, Word word, int bodyAt) throws ProtocolException {
    line.requireTokens(word, word.kind == Kind.DPUB ? 3 : 2);
    try {
      TopicName topic = topic(line, word);
      Arguments arguments = arguments(line, word);
      arguments.parameters().checkCombination(word.kind == Kind.DPUB, word == Word.PUB);
      return arguments.parameters().cancels()
          ? cancellation(topic, arguments.parameters().options(), bodyAt)
          : publish(line, word, topic, arguments, bodyAt);
    } catch (PublishParameters.Invalid option) {
      throw new ProtocolException(option.code(), word + " " + option.getMessage());
    }
  }

  /** Ends with its line, because go-nsq sends not even a size if the body is nil. */
  private Publish cancellation(TopicName topic, PublishOptions options, int bodyAt) {
    input.consumeTo(bodyAt);
    mayHaveIgnoredBody = true;
    return new Publish(
        Kind.PUB,
        topic,
        options,
        Headers.NONE,
        OptionalLong.empty(),
        BodyPrefix.NOTHING,
        0,
        0,
        InputBuffer.EMPTY,
        0,
        0);
  }

  private Publish publish(
      CommandLine line, Word word, TopicName topic, Arguments arguments, int bodyAt)
      throws ProtocolException, PublishParameters.Invalid {
    PublishParameters parameters = arguments.parameters();
    String shared =
        parameters.hasHeaders() ? parameters.headersJson(Map.of(), limits.headerBytesMax()) : "";
    long delayMillis = word.kind == Kind.DPUB ? delayMillis(line, word, arguments.firstBare()) : 0;
    boolean isMpub = word.kind == Kind.MPUB;
    int sharedBytes =
        isMpub && !shared.isEmpty() ? shared.getBytes(StandardCharsets.UTF_8).length : 0;
    if (!hasBody(word, bodyAt, sharedBytes)) {
      awaited = new AwaitedBody(word, bodyAt - input.at(), sharedBytes);
      return null;
    }
    int from = isMpub ? bodyAt + 8 : bodyAt; // after the body size and the count
    int count = isMpub ? mpubScan.count : 1;
    int bytes = isMpub ? mpubScan.bodyBytes : input.int32(bodyAt);
    input.consumeTo(from + 4 * count + bytes);
    mpubScan.reset();
    Headers headers =
        word.prefix == BodyPrefix.NOTHING
            ? Headers.ofAll(shared, count)
            : headers(word, count, from, parameters);
    PublishOptions options = options(line, word, arguments);
    return new Publish(
        word.kind,
        topic,
        options,
        headers.withKey(options.partitionKey(), count).with(parameters.timestamps(count)),
        headers.isEmpty() ? OptionalLong.empty() : traceId(word, headers),
        word.prefix,
        delayMillis,
        count,
        input.array(),
        from,
        bytes);
  }

  private TopicName topic(CommandLine line, Word word) throws ProtocolException {
    if (lastTopic == null
        || !Arrays.equals(
            input.array(),
            line.start(1),
            line.end(1),
            lastPubLine,
            PUB.length(),
            lastPubLine.length - 1)) {
      lastTopic = line.topic(word);
      lastPubLine = (PUB + line.text(1) + "\n").getBytes(StandardCharsets.US_ASCII);
    }
    isAtLastTopic = true;
    return lastTopic;
  }

  /**
   * Reads the options. Bare tokens are ignored, as in nsqd. After an option, however, only one
   * number is allowed (a delay or Youzan's partition), because any other token is the rest of a
   * value with a space.
   */
  private Arguments arguments(CommandLine line, Word word)
      throws ProtocolException, PublishParameters.Invalid {
    PublishParameters parameters = new PublishParameters();
    int firstBare = 0;
    boolean hasOption = false;
    for (int token = FIRST_OPTION; token < line.count(); token++) {
      if (parameters.addToken(input.array(), line.start(token), line.end(token))) {
        hasOption = true;
      } else if (!hasOption || line.length(token) > 0) {
        if (hasOption && (firstBare > 0 || line.number(token) < 0)) {
          String bare = printable(line.text(token));
          boolean isFlag = bare.equals("replace") || bare.equals("cancel");
          String fix = isFlag ? bare + "=true" : "a space as %20";
          throw new ProtocolException(
              ErrorCode.E_BAD_OPTION, word + " " + bare + ": not an option; write " + fix);
        }
        firstBare = firstBare > 0 ? firstBare : token;
      }
    }
    return new Arguments(parameters, firstBare > 0 ? firstBare : FIRST_OPTION);
  }

  private static PublishOptions options(CommandLine line, Word word, Arguments arguments) {
    PublishOptions options = arguments.parameters().options();
    return word.kind == Kind.DPUB ? options : options.in(line.partition(arguments.firstBare()));
  }

  private long delayMillis(CommandLine line, Word word, int delayAt) throws ProtocolException {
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
    int bytesMax = word.prefix.messageBytesMax(limits);
    if (size > bytesMax) {
      throw ProtocolException.tooBig(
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
    int bodySize = input.bodySize(word, bodyAt, limits.bodyBytesMax());
    if (bodySize < 0) {
      return false;
    }
    boolean isWhole = mpubScan.advance(input, bodyAt + 4, limits, word.prefix);
    long bytes = Math.max(bodySize, mpubScan.neededBytes);
    if (sharedBytes > 0) {
      long headerBytes = (long) mpubScan.count * sharedBytes;
      bytes = Math.max(bytes, mpubScan.bodyBytes) + headerBytes;
      if (bytes > limits.bodyBytesMax()) {
        throw ProtocolException.tooBig(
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
      String json = word.prefix.json(word.name(), input.array(), at + 4, size, limits);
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

  /**
   * Scans the messages of an MPUB incrementally, so that a body split across many chunks is scanned
   * only once. As in nsqd, the messages determine where the body ends, not the declared size.
   */
  private static final class MpubScan {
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
    boolean advance(InputBuffer input, int countAt, CommandLimits limits, BodyPrefix prefix)
        throws ProtocolException {
      if (position == 0) {
        if (!input.has(countAt, 4)) {
          return false;
        }
        count = checkedCount(input.int32(countAt), limits);
        position = countAt + 4 - input.at();
      }
      while (seen < count) {
        int sizeAt = input.at() + position;
        if (!input.has(sizeAt, 4)) {
          return false;
        }
        int size = checkedSize(input.int32(sizeAt), prefix.messageBytesMax(limits));
        if (!input.has(sizeAt + 4, size)) {
          neededBytes = 8 + 4 * seen + bodyBytes + size;
          return false;
        }
        position += 4 + size;
        bodyBytes += size;
        seen++;
        if (bodyBytes > limits.bodyBytesMax()) {
          throw ProtocolException.tooBig(
              ErrorCode.E_BAD_BODY, "MPUB body too big, more than " + limits.bodyBytesMax());
        }
      }
      return true;
    }

    private static int checkedCount(int count, CommandLimits limits) throws ProtocolException {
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
        throw ProtocolException.tooBig(
            ErrorCode.E_BAD_MESSAGE, "MPUB message too big " + size + " > " + bytesMax);
      }
      return size;
    }
  }
}
