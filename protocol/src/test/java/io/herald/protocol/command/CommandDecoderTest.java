package io.herald.protocol.command;

import static io.herald.protocol.command.CommandEncoder.line;
import static io.herald.protocol.command.CommandEncoder.withBody;
import static io.herald.protocol.command.SessionPhase.CLOSING;
import static io.herald.protocol.command.SessionPhase.CONNECTED;
import static io.herald.protocol.command.SessionPhase.SUBSCRIBED;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.herald.protocol.command.ClientCommand.Publish;
import io.herald.protocol.error.ProtocolException;
import io.herald.protocol.message.DedupKey;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Each command's checks, in nsqd's order (NSQ protocol, commands). */
class CommandDecoderTest {
  private static final String ID = "0003000000000abc";
  private static final String DECIMAL_ID = Long.toString(0x0003_0000_0000_0abcL);

  private static List<String> decoded(SessionPhase phase, byte[]... commands) {
    int size = Arrays.stream(commands).mapToInt(command -> command.length).sum();
    ByteBuffer all = ByteBuffer.allocate(size);
    for (byte[] command : commands) {
      all.put(command);
    }
    return Decoding.all(phase, all.array());
  }

  private static byte[] bytes(String text) {
    return text.getBytes(US_ASCII);
  }

  /** A line followed by numbers and strings in wire format. */
  private static byte[] raw(String line, Object... parts) {
    ByteBuffer buffer = ByteBuffer.allocate(400).put(bytes(line + "\n"));
    for (Object part : parts) {
      if (part instanceof Integer number) {
        buffer.putInt(number);
      } else {
        buffer.put(bytes((String) part));
      }
    }
    return Arrays.copyOf(buffer.array(), buffer.position());
  }

  @ParameterizedTest
  @ValueSource(ints = {100, 4096, 65_536})
  void theBufferStaysCloseToTheUnparsedBytes(int chunkBytes) throws ProtocolException {
    var decoder = new CommandDecoder(new CommandLimits(16_384, 1 << 20, 1 << 20, 0, 1, 0));
    byte[] large = withBody(new byte[1_000_000], "PUB", "t");
    byte[] identify = withBody(new byte[60_000], "IDENTIFY");
    byte[] all =
        ByteBuffer.allocate(large.length + identify.length + 1)
            .put(large)
            .put(identify)
            .put((byte) 'P')
            .array();
    int commands = 0;
    for (int at = 0; at < all.length; at += chunkBytes) {
      decoder.feed(all, at, Math.min(at + chunkBytes, all.length));
      while (decoder.next(CONNECTED) != null) {
        commands++;
      }
      decoder.retain();
      int buffered = decoder.bufferedBytes();
      int spare = decoder.unfinished() == null ? buffered / 8 : buffered;
      assertThat(decoder.capacity()).isLessThanOrEqualTo(buffered + spare + 1024);
    }
    assertThat(commands).isEqualTo(2);
    assertThat(decoder.bufferedBytes()).isEqualTo(1);
  }

  @Test
  void everyCommandIsParsed() {
    assertThat(
            decoded(
                CONNECTED,
                withBody(bytes("{}"), "IDENTIFY"),
                withBody(bytes("secret"), "AUTH"),
                withBody(bytes("one"), "PUB", "t"),
                withBody(bytes("two"), "DPUB", "t", "5000"),
                Decoding.mpub("t#ephemeral", List.of(bytes("a"), bytes("bc"))),
                line("NOP"),
                line("SUB", "t", "c")))
        .containsExactly(
            "IDENTIFY {}",
            "AUTH secret",
            "PUB t one",
            "DPUB t 5000 two",
            "MPUB t#ephemeral 2/3 [a, bc]",
            "Nop[]",
            "Sub[topic=t, channel=c, kind=SUB, partition=-1, start=]");
    assertThat(
            decoded(
                SUBSCRIBED,
                line("RDY", "100"),
                line("RDY"),
                line("RDY", ""),
                line("FIN", ID),
                line("REQ", ID, "5000"),
                line("TOUCH", ID),
                line("CLS")))
        .containsExactly(
            "Rdy[count=100]",
            "Rdy[count=1]",
            "Rdy[count=0]",
            "Fin[id=" + DECIMAL_ID + "]",
            "Req[id=" + DECIMAL_ID + ", delayMillis=5000, why=, intent=PLAIN]",
            "Touch[id=" + DECIMAL_ID + "]",
            "Cls[]");
  }

  @Test
  void everyCommandTypeIsParsedOrRejected() {
    List<String> words =
        Arrays.stream(ClientCommand.class.getPermittedSubclasses())
            .filter(kind -> kind != ClientCommand.InvalidReq.class)
            .flatMap(
                kind ->
                    kind == Publish.class
                        ? Arrays.stream(Publish.Kind.values()).map(Enum::name)
                        : Stream.of(kind.getSimpleName().toUpperCase(Locale.ROOT)))
            .map(word -> word.replace("CREATETOPIC", "INTERNAL_CREATE_TOPIC"))
            .toList();
    assertThat(words).hasSize(13);
    for (String word : words) {
      assertThat(decoded(CONNECTED, line(word)).toString()).doesNotContain("invalid command");
      assertThat(decoded(CONNECTED, line(word.toLowerCase(Locale.ROOT))))
          .containsExactly("E_INVALID invalid command " + word.toLowerCase(Locale.ROOT));
    }
  }

  @ParameterizedTest
  @CsvSource(
      textBlock =
          """
          CONNECTED,  FIN,        cannot FIN in current state
          CONNECTED,  REQ,        cannot REQ in current state
          CONNECTED,  TOUCH,      cannot TOUCH in current state
          CONNECTED,  RDY x,      cannot RDY in current state
          CONNECTED,  CLS,        cannot CLS in current state
          SUBSCRIBED, SUB,        cannot SUB in current state
          SUBSCRIBED, IDENTIFY,   cannot IDENTIFY in current state
          SUBSCRIBED, AUTH,       cannot AUTH in current state
          CLOSING,    CLS,        cannot CLS in current state
          CLOSING,    SUB,        cannot SUB in current state
          SUBSCRIBED, FIN,        FIN insufficient number of params
          SUBSCRIBED, REQ id,     REQ insufficient number of params
          SUBSCRIBED, TOUCH,      TOUCH insufficient number of params
          CONNECTED,  SUB !,      SUB insufficient number of parameters
          CONNECTED,  PUB,        PUB insufficient number of parameters
          CONNECTED,  MPUB,       MPUB insufficient number of parameters
          CONNECTED,  DPUB !,     DPUB insufficient number of parameters
          CONNECTED,  AUTH x,     AUTH invalid number of parameters
          SUBSCRIBED, FIN 12,     invalid message ID
          SUBSCRIBED, REQ 12 x,   invalid message ID
          SUBSCRIBED, TOUCH 1234567890abcdef0, invalid message ID
          SUBSCRIBED, REQ 0000000000000000 -1, REQ could not parse timeout -1
          SUBSCRIBED, RDY -1,     RDY could not parse count -1
          SUBSCRIBED, RDY 1x,     RDY could not parse count 1x
          SUBSCRIBED, RDY 101,    RDY count 101 out of range 0-100
          CONNECTED,  DPUB t -1,  DPUB could not parse timeout -1
          CONNECTED,  DPUB t 5001, DPUB timeout 5001 out of range 0-5000
          CONNECTED,  '',         'invalid command '
          CONNECTED,  pub t,      invalid command pub
          CONNECTED,  ' PUB t',   'invalid command '
          """)
  void aProtocolViolationIsInvalid(SessionPhase phase, String line, String text) {
    assertThat(decoded(phase, bytes(line + "\n"))).containsExactly("E_INVALID " + text);
  }

  @Test
  void namesAreCheckedRightAfterTheParameterCount() {
    assertThat(decoded(CONNECTED, line("SUB", "a b", "c", "!")))
        .containsExactly("Sub[topic=a, channel=b, kind=SUB, partition=-1, start=]");
    assertThat(decoded(CONNECTED, line("SUB", "!", "?")))
        .containsExactly("E_BAD_TOPIC SUB topic name \"!\" is not valid");
    assertThat(decoded(CONNECTED, line("SUB", "t", "?")))
        .containsExactly("E_BAD_CHANNEL SUB channel name \"?\" is not valid");
    assertThat(decoded(CONNECTED, raw("PUB !", 0)))
        .containsExactly("E_BAD_TOPIC PUB topic name \"!\" is not valid");
    assertThat(decoded(CONNECTED, raw("DPUB ! x", 0)))
        .containsExactly("E_BAD_TOPIC DPUB topic name \"!\" is not valid");
    assertThat(decoded(CONNECTED, raw("MPUB !", 0)))
        .containsExactly("E_BAD_TOPIC MPUB topic name \"!\" is not valid");
  }

  @ParameterizedTest
  @ValueSource(strings = {"PUB", "DPUB"})
  void messageSizeIsBetweenOneAndTheLimit(String command) {
    String line = command.equals("PUB") ? "PUB t" : "DPUB t 0";
    assertThat(decoded(CONNECTED, raw(line, 50, "x".repeat(50)))).hasSize(1);
    assertThat(decoded(CONNECTED, raw(line, 51)))
        .containsExactly("E_BAD_MESSAGE " + command + " message too big 51 > 50");
    assertThat(decoded(CONNECTED, raw(line, 0)))
        .containsExactly("E_BAD_MESSAGE " + command + " invalid message body size 0");
    assertThat(decoded(CONNECTED, raw(line, -1)))
        .containsExactly("E_BAD_MESSAGE " + command + " invalid message body size -1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"PUB t", "PUB tt", "PUB u", "PUB t key=k", "PUB t\r", "PUB ", "DPUB t 0"})
  void parsingAPublishDoesNotDependOnThePreviousTopic(String line) {
    for (int size : new int[] {-1, 0, 3, 4, 51}) {
      byte[] command = raw(line, size, "abc");
      List<String> expected = new ArrayList<>(List.of("PUB t x"));
      expected.addAll(decoded(CONNECTED, command));
      assertThat(decoded(CONNECTED, raw("PUB t", 1, "x"), command)).isEqualTo(expected);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"IDENTIFY", "AUTH", "MPUB t"})
  void bodySizeIsBetweenOneAndTheLimit(String line) {
    String command = line.split(" ", -1)[0];
    assertThat(decoded(CONNECTED, raw(line, 121)))
        .containsExactly("E_BAD_BODY " + command + " body too big 121 > 120");
    assertThat(decoded(CONNECTED, raw(line, 0)))
        .containsExactly("E_BAD_BODY " + command + " invalid body size 0");
    assertThat(decoded(CONNECTED, raw(line, Integer.MIN_VALUE)))
        .containsExactly("E_BAD_BODY " + command + " invalid body size -2147483648");
  }

  @Test
  void theMessagesOfAnMpubDetermineWhereItEnds() {
    for (int declared : new int[] {1, 14, 15, 16, 120}) {
      assertThat(decoded(CONNECTED, raw("MPUB t", declared, 2, 1, "a", 2, "bc", "NOP\n")))
          .containsExactly("MPUB t 2/3 [a, bc]", "Nop[]");
    }
  }

  @Test
  void anMpubIsRejectedForItsCountMessageSizesOrTotalSize() {
    assertThat(decoded(CONNECTED, raw("MPUB t", 4, 0)))
        .containsExactly("E_BAD_BODY MPUB invalid message count 0");
    assertThat(decoded(CONNECTED, raw("MPUB t", 4, 24))) // (120 - 4) / 5 = 23
        .containsExactly("E_BAD_BODY MPUB invalid message count 24");
    assertThat(decoded(CONNECTED, raw("MPUB t", 4, 23))).isEmpty();
    assertThat(decoded(CONNECTED, raw("MPUB t", 20, 2, 1, "a", 0)))
        .containsExactly("E_BAD_MESSAGE MPUB invalid message(1) body size 0");
    assertThat(decoded(CONNECTED, raw("MPUB t", 20, 1, 51)))
        .containsExactly("E_BAD_MESSAGE MPUB message too big 51 > 50");
    String fifty = "x".repeat(50);
    assertThat(decoded(CONNECTED, raw("MPUB t", 20, 3, 50, fifty, 50, fifty, 50, fifty)))
        .containsExactly("E_BAD_BODY MPUB body too big, more than 120");
  }

  @Test
  void aLineEndsWithLfOrCrLfAndSurplusParametersAreIgnored() {
    assertThat(decoded(CONNECTED, bytes("NOP\r\nSUB t c more and more\r\nNOP x\n")))
        .containsExactly(
            "Nop[]", "Sub[topic=t, channel=c, kind=SUB, partition=-1, start=]", "Nop[]");
    assertThat(decoded(CONNECTED, bytes("NOP\r\r\n")))
        .containsExactly("E_INVALID invalid command NOP ");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "PUB t at=1800000000000 | PUB t at=1800000000000 x",
        "PUB t at=2027-01-15T08:00:00Z | PUB t at=1800000000000 x",
        "PUB t at=2027-01-15T09:00:00+01:00 | PUB t at=1800000000000 x",
        "PUB t at=2027-01-15t08:00:00.0001z | PUB t at=1800000000001 x",
        "PUB t at=1960-01-01T00:00:00Z | PUB t at=1 x",
        "PUB t at=0 key=k replace=true | PUB t key=k at=1 replace x",
        "DPUB t key=k replace=1 5 | DPUB t key=k replace 5 x",
        "PUB t replace=false cancel=false | PUB t x",
        "PUB t at | PUB t x",
        "PUB t cancel=true key=k | cancel t key=k []",
        "PUB t at=1800000000 | E_BAD_OPTION PUB at: must be in milliseconds, but looks like seconds",
        "PUB t at=2027-01-15T08:00:00 | E_BAD_OPTION PUB at: must be a time such as",
        "PUB t at=%2B999999999-01-01T00:00:00Z | E_BAD_OPTION PUB at: must be a time such as",
        "PUB t at=202703010900 | E_BAD_OPTION PUB at: must be a time such as",
        "PUB t key=k replace | E_BAD_OPTION PUB replace: not an option; write replace=true",
        "PUB t at=1 at=2 | E_BAD_OPTION PUB at: has two different values",
        "DPUB t at=1 0 | E_BAD_OPTION DPUB at: cannot be combined with a delay",
        "PUB t replace=true | E_BAD_OPTION PUB replace: needs a key",
        "PUB t key=k replace=yes | E_BAD_OPTION PUB replace: must be true or false",
        "PUB t cancel=true | E_BAD_OPTION PUB cancel: needs a key",
        "PUB t key=k cancel=true once=o | E_BAD_OPTION PUB cancel: must have the form",
        "DPUB t key=k cancel=true 5 | E_BAD_OPTION DPUB cancel: must have the form"
      })
  void theOptionsOfRemindersAreChecked(String line, String expected) {
    assertThat(decoded(CONNECTED, raw(line, 1, "x")))
        .singleElement()
        .asString()
        .startsWith(expected);
  }

  @Test
  void theBodyOfACancellationIsSkippedHoweverItArrives() {
    String line = "PUB t key=k cancel=true";
    List<String> seen = new ArrayList<>();
    CommandDecoder decoder = new CommandDecoder(Decoding.SMALL);
    for (byte[] command :
        List.of(raw(line, 0), raw(line, 4, "NOP\n"), raw(line), raw("PUB t", 1, "x"), raw(line))) {
      for (byte each : command) {
        decoder.feed(new byte[] {each}, 0, 1);
        Decoding.drain(decoder, CONNECTED, seen);
      }
    }
    String cancel = "cancel t key=k []";
    assertThat(seen).containsExactly(cancel, cancel, cancel, "PUB t x", cancel);
    assertThat(decoded(CONNECTED, raw(line, 51))).last().asString().startsWith("E_BAD_MESSAGE");
  }

  @Test
  void anOptionOfACommandThatHasNoneIsRejected() {
    assertThat(decoded(CONNECTED, bytes("SUB t c from=beginning\n")))
        .containsExactly("E_BAD_OPTION SUB from: unknown option; this command has none");
    assertThat(decoded(SessionPhase.SUBSCRIBED, bytes("TOUCH 0000000000000001 for=5m\n")))
        .containsExactly("E_BAD_OPTION TOUCH for: unknown option; this command has none");
  }

  @Test
  void aLineThatIsTooLongClosesTheConnectionWithoutAFrame() {
    assertThat(decoded(CONNECTED, bytes("NOP " + "x".repeat(75) + "\n"))).containsExactly("Nop[]");
    assertThat(decoded(CONNECTED, bytes("x".repeat(79)))).isEmpty();
    List<String> closed = List.of("closed: command line longer than 80 bytes");
    assertThat(decoded(CONNECTED, bytes("x".repeat(80)))).isEqualTo(closed);
    assertThat(decoded(CONNECTED, bytes("NOP " + "x".repeat(76) + "\n"))).isEqualTo(closed);
  }

  @Test
  void optionsThatMakeALineTooLongGetAnError() {
    assertThat(decoded(CONNECTED, bytes("PUB t header.a=" + "x".repeat(80))))
        .containsExactly("E_BAD_OPTION PUB command line longer than 80 bytes");
  }

  @Test
  void afterClsRdyIsIgnoredAndMessagesCanStillBeSettled() {
    assertThat(decoded(CLOSING, line("RDY", "junk"), line("FIN", ID), line("REQ", ID, "0")))
        .containsExactly(
            "Nop[]",
            "Fin[id=" + DECIMAL_ID + "]",
            "Req[id=" + DECIMAL_ID + ", delayMillis=0, why=, intent=PLAIN]");
  }

  @Test
  void theMaximumDpubDelayDoesNotLimitReq() {
    assertThat(decoded(CONNECTED, withBody(bytes("x"), "DPUB", "t", "5001")))
        .containsExactly("E_INVALID DPUB timeout 5001 out of range 0-5000");
    assertThat(decoded(SUBSCRIBED, line("REQ", ID, "5001")))
        .containsExactly("Req[id=" + DECIMAL_ID + ", delayMillis=5001, why=, intent=PLAIN]");
  }

  @Test
  void reqMayIncludeAReason() {
    String req = "Req[id=" + DECIMAL_ID + ", delayMillis=7, why=";
    assertThat(
            decoded(
                SUBSCRIBED,
                line("REQ", ID, "7", "reason=caf%C3%A9+shut"),
                line("REQ", ID, "7", "dead=true", "reason=x"),
                line("REQ", ID, "7", "reason=x", "dead=true", ""),
                line("REQ", ID, "7", "dead=a=b"),
                line("REQ", ID, "7", "dead="),
                line("REQ", ID, "7", "reason=100%"),
                line("REQ", ID, "7", "anything")))
        .containsExactly(
            req + "café shut, intent=PLAIN]",
            req + "x, intent=DEAD]",
            req + "x, intent=DEAD]",
            req + "a=b, intent=DEAD]",
            req + ", intent=DEAD]",
            req + "100%, intent=PLAIN]",
            req + ", intent=PLAIN]");
  }

  @Test
  void anUnknownReqOptionIsReported() {
    String invalid =
        "InvalidReq[id="
            + DECIMAL_ID
            + ", problem=unknown option \"%s\"; use reason=TEXT or dead=TEXT, URL-encoded, or postpone=true]";
    assertThat(
            decoded(
                SUBSCRIBED,
                line("REQ", ID, "7", "daed=x"),
                line("REQ", ID, "7", "dead"),
                line("REQ", ID, "7", "reason=not", "encoded")))
        .containsExactly(
            invalid.formatted("daed"), invalid.formatted("dead"), invalid.formatted("encoded"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"dead=false", "dead=False", "dead=0", "reason=x dead=false"})
  void deadIsNotAFlag(String options) {
    assertThat(decoded(SUBSCRIBED, raw("REQ " + ID + " 0 " + options)))
        .singleElement()
        .asString()
        .startsWith("InvalidReq")
        .contains("the value is a failure reason");
  }

  @ParameterizedTest
  @ValueSource(strings = {"PUB", "MPUB"})
  void optionsAreNotParsedForEveryChunkOfTheBody(String word) throws ProtocolException {
    var decoder = new CommandDecoder(new CommandLimits(16_384, 4096, 1 << 20, 16_384, 1, 0));
    int bytes = 2000;
    String value = "v".repeat(8000);
    byte[] body = ByteBuffer.allocate(bytes).putInt(1).putInt(bytes - 8).array();
    byte[] all = withBody(body, word, "t", "header.h=" + value);
    decoder.feed(all, 0, all.length - bytes);
    assertThat(decoder.next(CONNECTED)).isNull();
    var threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    long before = threads.getCurrentThreadAllocatedBytes();
    ClientCommand command = null;
    for (byte each : body) {
      decoder.retain();
      decoder.feed(new byte[] {each}, 0, 1);
      command = decoder.next(CONNECTED);
    }
    assertThat(threads.getCurrentThreadAllocatedBytes() - before)
        .isLessThan((long) bytes * value.length() / 2);
    assertThat(((Publish) command).headers().of(0)).contains(value);
  }

  @Test
  void hugeNumbersDoNotOverflow() {
    assertThat(decoded(SUBSCRIBED, line("REQ", ID, "99999999999999999999999")))
        .containsExactly(
            "Req[id=" + DECIMAL_ID + ", delayMillis=9223372036854775807, why=, intent=PLAIN]");
    assertThat(decoded(SUBSCRIBED, line("RDY", "18446744073709551617")))
        .containsExactly("E_INVALID RDY count 9223372036854775807 out of range 0-100");
  }

  @Test
  void aForeignIdIsNotAProtocolViolation() {
    assertThat(decoded(SUBSCRIBED, line("FIN", "ghijklmnopqrstuv"))).containsExactly("Fin[id=-1]");
  }

  @ParameterizedTest
  @EnumSource(SessionPhase.class)
  void publishingIsPossibleInEveryPhase(SessionPhase phase) {
    assertThat(decoded(phase, withBody(bytes("x"), "PUB", "t"), line("NOP"))).hasSize(2);
  }

  @Test
  void aCopiedPublishOutlivesTheInput() throws ProtocolException {
    CommandDecoder decoder = new CommandDecoder(Decoding.SMALL);
    byte[] input = Decoding.mpub("t", List.of(bytes("abc"), bytes("d")));
    decoder.feed(input, 0, input.length);
    Publish copy = ((Publish) decoder.next(CONNECTED)).copied();
    Arrays.fill(input, (byte) 0);
    assertThat(Decoding.describe(copy)).isEqualTo("MPUB t 2/4 [abc, d]");
  }

  @Test
  void echoedClientInputIsTruncatedAndSanitized() {
    assertThat(decoded(CONNECTED, bytes("a\u0007b\u001b[31m\n")))
        .containsExactly("E_INVALID invalid command a?b?[31m");
  }

  @Test
  void aPublishMayHaveADedupKeyAndAPartitionKey() {
    String once = " once=" + Long.toHexString(DedupKey.of("order-17").high());
    assertThat(
            decoded(
                CONNECTED,
                withBody(bytes("one"), "PUB", "t", "once=order-17"),
                withBody(bytes("two"), "PUB", "t", "key=c5", "once=order-17"),
                withBody(bytes("3"), "PUB", "t", "whatever", "", "key=c5"),
                withBody(bytes("4"), "DPUB", "t", "5", "once=order-17", "key=c5"),
                withBody(bytes("5"), "DPUB", "t", "key=c5", "7"),
                Decoding.mpub("t once=order-17", List.of(bytes("a"), bytes("bc"))),
                withBody(bytes("six"), "PUB", "t")))
        .containsExactly(
            "PUB t" + once + " one",
            "PUB t" + once + " key=c5 two",
            "PUB t key=c5 3",
            "DPUB t" + once + " key=c5 5 4",
            "DPUB t key=c5 7 5",
            "MPUB t" + once + " 2/3 [a, bc]",
            "PUB t six");
  }

  @ParameterizedTest
  @ValueSource(strings = {"once=", "once=%0A", "key=", "key=\u0001", "once=a\tb"})
  void anInvalidKeyIsRejectedWithTheRule(String option) {
    String name = option.substring(0, option.indexOf('='));
    assertThat(decoded(CONNECTED, withBody(bytes("one"), "PUB", "t", option)))
        .containsExactly(
            "E_BAD_KEY PUB "
                + name
                + ": must be 1 to 255 bytes of UTF-8, without control characters");
  }

  @Test
  void aDelayIsStillRequired() {
    assertThat(decoded(CONNECTED, withBody(bytes("one"), "DPUB", "t", "once=a")))
        .containsExactly("E_INVALID DPUB could not parse timeout once=a");
  }

  @Test
  void headersPrecedeBodies() {
    assertThat(decoded(CONNECTED, withBody(bytes("\0\7{\"a\":1}x"), "PUB_EXT", "t", "0")))
        .containsExactly("PUB t {0={\"a\":1}} x");
    String first = "\0\2{}x";
    String second = "\0\7{\"a\":1}yz";
    assertThat(decoded(CONNECTED, raw("MPUB_EXT t", 28, 2, 5, first, 11, second, "NOP\n")))
        .containsExactly("MPUB t {1={\"a\":1}} 2/16 [x, yz]", "Nop[]");
  }

  @Test
  void headersDoNotCountAsBody() {
    String fifty = "x".repeat(50);
    String head = "\0\7{\"a\":1}";
    assertThat(decoded(CONNECTED, withBody(bytes(head + fifty), "DPUB_EXT", "t", "1")))
        .containsExactly("DPUB t 1 " + fifty);
    assertThat(decoded(CONNECTED, withBody(bytes(head + fifty + "x"), "PUB_EXT", "t")))
        .containsExactly("E_BAD_MESSAGE PUB_EXT message too big 51 > 50");
  }

  @Test
  void onlyTheVisitedSitesMayExceedTheHeaderLimit() {
    String sites = ",\"herald-sites\":\"0123456789abcdef\"}";
    String full = "{\"a\":\"123456789012\"" + sites;
    String over = "{\"a\":\"1234567890123\"" + sites;
    assertThat(decoded(CONNECTED, withBody(bytes("\0\66" + full + "x"), "PUB_EXT", "t")))
        .containsExactly("PUB t {0=" + full + "} x");
    assertThat(decoded(CONNECTED, withBody(bytes("\0\67" + over + "x"), "PUB_EXT", "t")))
        .containsExactly("E_INVALID_JSON_HEADER PUB_EXT headers too big 55 > 20");
  }

  @Test
  void aTraceIdIsAHeaderOrPrecedesTheBody() {
    String seven = "\0\0\0\0\0\0\0\7";
    assertThat(
            decoded(
                CONNECTED,
                withBody(bytes("\0\23{\"##trace_id\":\"12\"}x"), "PUB_EXT", "t", "0"),
                withBody(bytes("\0\22{\"##trace_id\":\"a\"}x"), "PUB_EXT", "t", "0"),
                withBody(bytes(seven + "x"), "PUB_TRACE", "t", "0"),
                raw("MPUB_TRACE t 0", 31, 2, 9, seven + "y", 10, seven + "zz")))
        .containsExactly(
            "PUB t {0={\"##trace_id\":\"12\"}} trace=12 x",
            "PUB t {0={\"##trace_id\":\"a\"}} x",
            "PUB t {0={\"##trace_id\":\"7\"}} trace=7 x",
            "MPUB t {0={\"##trace_id\":\"7\"}, 1={\"##trace_id\":\"7\"}} 2/19 [y, zz]");
    assertThat(decoded(CONNECTED, withBody(bytes(seven), "PUB_TRACE", "t", "0")))
        .containsExactly("E_BAD_BODY PUB_TRACE has no body after its trace id");
    assertThat(decoded(CONNECTED, raw("MPUB_TRACE t", 11, 1, 3, "abc")))
        .containsExactly("E_BAD_BODY MPUB_TRACE has no body after its trace id");
    assertThat(decoded(CONNECTED, withBody(bytes(seven + "x".repeat(51)), "PUB_TRACE", "t")))
        .containsExactly("E_BAD_MESSAGE PUB_TRACE message too big 59 > 58");
  }

  @ParameterizedTest
  @ValueSource(strings = {"[1]", "1", "{\"a\":", "{} {}", "{\"a\":}", "x", "{\"\u00ff\":1}"})
  void headersThatAreNotAJsonObjectAreRejected(String headers) {
    byte[] json = headers.getBytes(ISO_8859_1);
    byte[] body =
        ByteBuffer.allocate(json.length + 3)
            .put((byte) 0)
            .put((byte) json.length)
            .put(json)
            .array();
    assertThat(decoded(CONNECTED, withBody(body, "PUB_EXT", "t")))
        .containsExactly("E_INVALID_JSON_HEADER PUB_EXT headers must be a JSON object");
  }
}
