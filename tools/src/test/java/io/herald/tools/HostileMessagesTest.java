package io.herald.tools;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.sun.net.httpserver.HttpServer;
import io.herald.tools.pipe.BlockingOutput;
import io.herald.tools.pipe.Collected;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Pipe;
import io.herald.tools.pipe.Receipt;
import io.herald.tools.pipe.Step;
import io.herald.tools.source.StdinInput;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/**
 * Sends hostile messages through steps and outputs: each is stored, dropped or rejected, the pipe
 * keeps running, and no removed field leaks through.
 */
@Tag("long")
class HostileMessagesTest {
  private static final String SECRET = "hunter2";
  private static final String FIELD = "\"password\":\"" + SECRET + "\"";
  private static final String GOOD = "{\"n\":1,\"message\":\"good\"}";
  private static final String HUGE_NUMBER = "{\"n\":1e9999999999," + FIELD + "}";
  private static final String STORED = "stored";

  /** Each character is a byte. */
  private static final List<String> OBJECTS =
      List.of(
          HUGE_NUMBER,
          "{\"n\":1e-9999999999," + FIELD + "}",
          "{\"n\":1e999999999," + FIELD + "}",
          "{\"n\":1.7e308," + FIELD + "}",
          "{\"n\":1.7e308," + FIELD + "}",
          "{\"n\":" + "9".repeat(5_000) + "," + FIELD + "}",
          "{\"n\":NaN," + FIELD + "}",
          "{\"n\":" + "[".repeat(999) + "]".repeat(999) + "," + FIELD + "}",
          "{\"n\":" + "[".repeat(50_000) + "]".repeat(50_000) + "," + FIELD + "}",
          "{" + FIELD + ",\"n\":" + "{\"n\":".repeat(20_000),
          "{\"n\":\"caf\u00e9\"," + FIELD + "}",
          "{\"n\":\"\\ud800\"," + FIELD + "}",
          "{\"n\":\"a\0b\tc\"," + FIELD + "}",
          "{\"n\":\"" + "ab".repeat(50_000) + "\"," + FIELD + "}",
          "{\"" + "k".repeat(60_000) + "\":1," + FIELD + "}",
          "{\"n\":\"../..\"," + FIELD + "," + FIELD + "}",
          "{\"pass\\u0077ord\":\"" + SECRET + "\"}",
          "{" + FIELD + ",\"n\":\"trunca",
          "{\"n\":1}{" + FIELD + "}",
          "{" + FIELD + ",}",
          "\u00ef\u00bb\u00bf{" + FIELD + "}",
          new String(("\uFEFF{" + FIELD + "}").getBytes(UTF_16LE), ISO_8859_1));

  private static final List<String> TEXTS =
      List.of(
          "",
          "\0\0\0",
          "[{" + FIELD + "}]",
          "12:00 INFO {" + FIELD + "}",
          "password=" + SECRET,
          "\u001f\u008b\u0008\0",
          "(\u00b5/\u00fd\u00ff\u00ff\u00ff\u00ff",
          "bnVsbA....",
          "eyJhbGciOiJkaXIiLCJlbmMiOm51bGx9.a.b.c.d");

  private static HttpServer server;
  private static DatagramSocket datagrams;

  @TempDir private Path directory;

  private final List<Item> items = new ArrayList<>();
  private final Map<String, String> outcomes = new ConcurrentHashMap<>(); // by id

  @BeforeAll
  static void start() throws IOException {
    InetAddress local = InetAddress.getLoopbackAddress();
    datagrams = new DatagramSocket(0, local);
    server = HttpServer.create(new InetSocketAddress(local, 0), 0);
    server.createContext(
        "/",
        exchange -> {
          exchange.getRequestBody().transferTo(OutputStream.nullOutputStream());
          byte[] answer = "{\"errors\":false}".getBytes(UTF_8);
          exchange.sendResponseHeaders(200, answer.length);
          exchange.getResponseBody().write(answer);
          exchange.close();
        });
    server.start();
  }

  @AfterAll
  static void stop() {
    server.stop(0);
    datagrams.close();
  }

  private Item add(String body, long timestampNanos) {
    String id = "id" + items.size();
    Receipt receipt =
        new Receipt() {
          @Override
          public void stored() {
            outcomes.merge(id, STORED, String::concat);
          }

          @Override
          public void rejected(String reason) {
            outcomes.merge(id, reason, String::concat);
          }
        };
    Item item = new Item("t", id, timestampNanos, 1, body.getBytes(ISO_8859_1), receipt);
    items.add(item);
    return item;
  }

  private void addAll() {
    OBJECTS.forEach(body -> add(body, 1));
    TEXTS.forEach(body -> add(body, 1));
    add("{}", Long.MIN_VALUE);
    add("{}", Long.MAX_VALUE);
  }

  private PipeText parse(String text) throws IOException {
    Path keys = directory.resolve("keys");
    Files.writeString(keys, "{\"kty\":\"oct\",\"k\":\"AAAAAAAAAAAAAAAAAAAAAA\"}");
    String line =
        text.replace("KEYS", keys.toString())
            .replace("DIR", directory.toString())
            .replace("URL", "http://127.0.0.1:" + server.getAddress().getPort())
            .replace("UDP", "127.0.0.1:" + datagrams.getLocalPort());
    return PipeText.parse(
        new CommandLine(new PipeCommand(System.err)), Words.of("from stdin " + line));
  }

  private List<Step> steps(String text) throws IOException {
    return parse("then " + text + " to null").steps();
  }

  private void move(List<Step> steps, Output output) throws Exception {
    Input input =
        new Input() {
          @Override
          public void start(Feed feed) {
            feed.offer(0, items);
            feed.complete();
          }

          @Override
          public void close(Duration timeout) {}
        };
    move(input, steps, output);
    assertThat(outcomes).hasSameSizeAs(items);
    assertThat(outcomes.values()).noneMatch(outcome -> outcome.contains(SECRET));
  }

  private static void move(Input input, List<Step> steps, Output output) throws Exception {
    try (Pipe pipe = Pipe.start(input, steps, output)) {
      pipe.ended().toCompletableFuture().get(2, TimeUnit.MINUTES);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "add --time --topic",
        "keep n",
        "drop n.n.n",
        "filter --field=n=1",
        "filter --field-match='n=(a|b)*c' --not",
        "filter --match='(a|b)*c'",
        "topic logs.{n}",
        "sample 50%",
        "limit 1000000",
        "decode gzip",
        "decode zstd",
        "decode base64",
        "decode jwe --keys=KEYS",
        "encode gzip then decode gzip --max-bytes=100",
        "encode zstd",
        "encode jwe --keys=KEYS then decode jwe --keys=KEYS"
      })
  void noMessageEndsAStep(String steps) throws Exception {
    addAll();
    move(steps(steps), new Collected());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "to file --output-dir=DIR",
        "to tar --output-dir=DIR",
        "to http --post=URL -n 4",
        "to otlp --url=URL",
        "to elasticsearch --url=URL",
        "to elasticsearch --url=URL --wrap",
        "to syslog --udp=UDP --severity-field=n",
        "to syslog --udp=UDP --format=rfc3164",
        "to metrics --sum=hostile_sum=n --histogram=hostile_values=n --statsd=UDP",
        "to metrics --count=hostile_messages --label=n=n --statsd=UDP"
      })
  void noMessageEndsOrBlocksAnOutput(String output) throws Exception {
    Item first = add(GOOD, 1);
    addAll();
    Item last = add(GOOD, 1);
    move(List.of(), parse(output).output());
    assertThat(outcomes).containsEntry(first.id(), STORED).containsEntry(last.id(), STORED);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "drop password",
        "keep n message",
        "add --time then drop password",
        "add --time then keep n message",
        "add --time then add --topic then topic x then drop password",
        "add --time then encode gzip then decode gzip then drop password"
      })
  void stepsThatRemoveFieldsFailClosed(String steps) throws Exception {
    addAll();
    add(GOOD, 1);
    Collected output = new Collected();
    move(steps(steps), output);
    assertThat(output.texts())
        .noneMatch(text -> text.replace("\\u0000", "").contains(SECRET))
        .anyMatch(text -> text.contains("good"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "add --time then "})
  void aFilterNeitherPassesNorDropsDamagedJson(String before) throws Exception {
    OBJECTS.forEach(body -> add(body, 1));
    Collected without = new Collected();
    move(steps(before + "filter --not --field=password"), without);
    assertThat(without.items()).isEmpty();

    outcomes.clear();
    Collected with = new Collected();
    move(steps(before + "filter --field=password"), with);
    assertThat(outcomes.values()).filteredOn(STORED::equals).hasSameSizeAs(with.items());
  }

  @Test
  void aFilterRejectsTwoValuesOnlyForItsOwnField() throws Exception {
    Item hidden = add("{\"level\":\"secret\",\"level\":\"info\"}", 1);
    add("{\"level\":\"info\",\"n\":1,\"n\":2,\"a\":[{\"level\":1},{\"level\":2}]}", 1);
    add("{main} plain text", 1);
    Collected output = new Collected();
    move(steps("filter --not --field=level=secret"), output);
    assertThat(outcomes.get(hidden.id())).contains("two values");
    assertThat(output.items()).hasSize(2);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "{'a.b':1,'a':{'b':2,'c':3}}     | {'a':{'c':3}}",
        "{'a':[{'b':1},[{'b':2}],3]}     | {'a':[{},[{}],3]}",
        "{'a.b.c':1,'a':{'b.c':2,'bc':3}}| {'a':{'bc':3}}",
        "{'a':{'b':1},'a':{'b':2,'b':3}} | {'a':{}}"
      })
  void dropRemovesAFieldInEverySpelling(String body, String rest) throws Exception {
    add(body.replace('\'', '"'), 1);
    Collected output = new Collected();
    move(steps("drop a.b"), output);
    assertThat(output.texts()).containsExactly(rest.replace('\'', '"'));
  }

  static Stream<Runnable> failures() {
    return Stream.of(
        () -> {
          throw new IllegalStateException(SECRET);
        },
        () -> {
          throw new StackOverflowError();
        },
        () -> {
          throw new OutOfMemoryError("only a test");
        },
        () -> {
          throw new AssertionError(SECRET);
        });
  }

  @ParameterizedTest
  @MethodSource("failures")
  void whateverAStepOrOutputThrowsAffectsOnlyItsMessage(Runnable failure) throws Exception {
    Stream.of("1", "step", "2", "output", "3", "4", "output").forEach(body -> add(body, 1));
    Step step =
        item -> {
          if (item.text().equals("step")) {
            failure.run();
          }
          return Optional.of(item);
        };
    boolean isAboutMessage = catchThrowable(failure::run) instanceof StackOverflowError;
    Collected stored = new Collected();
    Output output =
        new Output() {
          @Override
          public CompletionStage<List<Failure>> write(List<Item> batch) {
            if (batch.stream().anyMatch(item -> item.text().equals("output"))
                && (isAboutMessage || stored.texts().size() < 4)) {
              failure.run();
            }
            return stored.write(batch);
          }
        };
    move(List.of(step), output);
    assertThat(stored.texts()).startsWith("1", "2", "3", "4").hasSize(isAboutMessage ? 4 : 6);
    assertThat(outcomes.values()).filteredOn(STORED::equals).hasSameSizeAs(stored.texts());
  }

  @Test
  void aMessageOfTooManyTinyObjectsIsRejected() throws Exception {
    Item large = add("{\"n\":[" + "{},".repeat(600_000) + "{}]}", 1);
    move(steps("drop password"), new Collected());
    assertThat(outcomes.get(large.id())).isNotEqualTo(STORED);
  }

  @Test
  void aStringThatEscapingMakesHugeIsRejected() throws Exception {
    Item large = add("\0".repeat(6 << 20), 1);
    move(steps("add --time"), new Collected());
    assertThat(outcomes.get(large.id())).isNotEqualTo(STORED);
  }

  @Test
  void messagesThatAStepInflatesAreNotAllInMemoryAtOnce() throws Exception {
    Stream.generate(() -> "bomb").limit(500).forEach(body -> add(body, 1));
    byte[] inflated = new byte[16 << 20];
    List<Integer> waiting = new CopyOnWriteArrayList<>();
    Step inflate =
        item -> {
          waiting.add(waiting.size() - outcomes.size());
          return Optional.of(item.withBody(inflated));
        };
    move(List.of(inflate), parse("to null").output());
    assertThat(waiting).allMatch(count -> count < 10);
  }

  @Test
  void aFailureOfTheDestinationRejectsNothing() throws Exception {
    add("1", 1);
    AtomicBoolean isDown = new AtomicBoolean(true);
    List<Item> stored = new CopyOnWriteArrayList<>();
    Output output =
        new BlockingOutput() {
          @Override
          protected List<Failure> store(List<Item> batch) {
            if (isDown.getAndSet(false)) {
              throw new UncheckedIOException(new IOException("disk full"));
            }
            stored.addAll(batch);
            return List.of();
          }
        };
    move(List.of(), output);
    assertThat(stored).hasSize(1);
  }

  /** The default rejects file after the output has rejected whatever the steps have passed. */
  private List<String> rejects(String steps, String lines) throws Exception {
    Input input = new StdinInput(new ByteArrayInputStream(lines.getBytes(ISO_8859_1)));
    PartOptions.commandLine(input).parseArgs();
    Output rejecting =
        batch ->
            CompletableFuture.completedStage(
                batch.stream().map(item -> new Output.Failure(item, "no", Fault.MESSAGE)).toList());
    String failure = catchThrowable(() -> move(input, steps(steps), rejecting)).getMessage();
    Path file = Path.of(failure.replaceFirst(".* they are in ", ""));
    return Files.readAllLines(Files.move(file, directory.resolve("rejects")), ISO_8859_1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"drop password", "keep n", "add --time then drop a then drop password"})
  void theDefaultRejectsFileHasNoRemovedField(String steps) throws Exception {
    String tooLong = "{\"n\":\"" + "x".repeat(1 << 20) + "\"";
    String lines = String.join("\n", OBJECTS) + "\n" + String.join("\n", TEXTS);
    assertThat(
            rejects(
                steps, lines + "\npitch\n{\"n\":7," + FIELD + "}\n" + tooLong + "," + FIELD + "}"))
        .noneMatch(line -> line.replace("\0", "").contains(SECRET))
        .contains("pitch", "{\"n\":7}", tooLong + "}");
  }

  @Test
  void aLineThatIsNotJsonIsCutWhereARemovedValueMayBegin() throws Exception {
    assertThat(rejects("drop password", "x".repeat(9 << 20) + "\n{\"n\":1," + FIELD))
        .containsExactlyInAnyOrder("x".repeat(8 << 20) + " [cut]", "{\"n\":1,\"password [cut]");
  }

  @Test
  void anEncodedLineLosesItsRemovedFieldsToo() throws Exception {
    String line = Base64.getEncoder().encodeToString(("{\"n\":1," + FIELD + "}").getBytes(UTF_8));
    assertThat(rejects("decode base64 then drop password", line)).containsExactly("eyJuIjoxfQ==");
  }

  @Test
  void aLineThatWasToBeEncryptedIsSavedEncrypted() throws Exception {
    add(rejects("encode jwe --keys=KEYS", "private").get(0), 1);
    Collected output = new Collected();
    move(steps("decode jwe --keys=KEYS"), output);
    assertThat(output.texts()).containsExactly("private");
  }

  @Test
  void dropReachesIntoADeadLetter() throws Exception {
    String letter = "{\"topic\":\"t\",\"channel\":\"c\",\"attempts\":1,\"reason\":\"r\",";
    add(letter + "\"body\":\"{\\\"n\\\":1,\\\"password\\\":2}\"}", 1);
    add(letter + "\"body_base64\":\"eyJuIjoxLCJwYXNzd29yZCI6Mn0=\"}", 1);
    Collected output = new Collected();
    move(steps("drop password"), output);
    assertThat(output.texts())
        .containsExactly(
            letter + "\"body\":\"{\\\"n\\\":1}\"}", letter + "\"body_base64\":\"eyJuIjoxfQ==\"}");
  }

  @Test
  void aNamedRejectsFileHasTheOriginalLinesAndOnlyItsOwnerReadsIt() throws Exception {
    String rejected = HUGE_NUMBER + "\n{\"n\":\"caf\u00e9\"," + FIELD + "}\n";
    Input input = new StdinInput(new ByteArrayInputStream((rejected + GOOD).getBytes(ISO_8859_1)));
    Path rejects = directory.resolve("rejects");
    PartOptions.commandLine(input).parseArgs("--rejects=" + rejects);
    Collected output = new Collected();
    move(input, steps("add --topic then drop password"), output);
    assertThat(output.items()).hasSize(1);
    assertThat(Files.readString(rejects, ISO_8859_1)).isEqualTo(rejected);
    assertThat(Files.getPosixFilePermissions(rejects))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
  }
}
