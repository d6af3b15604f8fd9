package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.herald.tools.pipe.Collected;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.pipe.Output.Failure;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Pipe;
import io.herald.tools.pipe.Step;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.io.SequenceInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StdinInputTest {

  @TempDir private Path directory;

  private static List<Item> run(String text, List<Step> steps, String... options) throws Exception {
    Collected output = new Collected();
    run(text, steps, output, options);
    return output.items();
  }

  private static void run(String text, List<Step> steps, Output output, String... options)
      throws Exception {
    StdinInput input = new StdinInput(new ByteArrayInputStream(text.getBytes(UTF_8)));
    PartOptions.commandLine(input).parseArgs(options);
    try (Pipe pipe = Pipe.start(input, steps, output)) {
      pipe.ended().toCompletableFuture().join();
    }
  }

  @Test
  void eachLineIsAMessageEvenWithoutAFinalLineFeed() throws Exception {
    assertThat(run("a\n\nb\r\nc", List.of(), "--topic=x"))
        .extracting(Item::text)
        .containsExactly("a", "b", "c");
    assertThat(run("a b\0c", List.of(), "--delimiter=\\0"))
        .extracting(Item::text)
        .containsExactly("a b", "c");
  }

  @Test
  void linesThatBelongTogetherAreAMessage() throws Exception {
    assertThat(run("a\n  b\nc\n  d", List.of(), "--multiline=^\\S", "--multiline-wait=1h"))
        .extracting(Item::text)
        .containsExactly("a\n  b", "c\n  d");
  }

  @Test
  void theLastMessageDoesNotWaitForTheNextLineForEver() throws Exception {
    PipedOutputStream program = new PipedOutputStream();
    StdinInput input = new StdinInput(new PipedInputStream(program));
    PartOptions.commandLine(input).parseArgs("--multiline", "--multiline-wait=50ms");
    Collected output = new Collected();
    try (Pipe pipe = Pipe.start(input, List.of(), output)) {
      try (program) {
        program.write("failed\n\tat a.B(C.java:1)\n".getBytes(UTF_8));
        program.flush();
        assertThat(output.await(1))
            .extracting(Item::text)
            .containsExactly("failed\n\tat a.B(C.java:1)");
      }
      pipe.ended().toCompletableFuture().join();
    }
  }

  @Test
  void moreLinesThanMayWaitPassOneAfterAnother() throws Exception {
    List<Item> items = run("line\n".repeat(50_000), List.of(), "--max-in-flight=100");
    assertThat(items).hasSize(50_000);
    assertThat(new HashSet<>(items.stream().map(Item::id).toList())).hasSize(50_000);
  }

  @Test
  void aLineThatCannotBeStoredIsKeptAndFailsThePipeUnlessThatIsExpected() throws Exception {
    Step rejecting =
        item -> {
          if (item.text().equals("bad")) {
            throw new Step.RejectedException("it is bad");
          }
          return Optional.of(item);
        };
    String failure =
        catchThrowable(() -> run("good\nbad\ngood\n", List.of(rejecting))).getMessage();
    assertThat(failure).contains("it is bad; they are in ");
    Path byDefault = Path.of(failure.replaceFirst(".* they are in ", ""));
    assertThat(Files.move(byDefault, directory.resolve("moved"))).content().isEqualTo("bad\n");
    Path rejects = directory.resolve("rejects");
    assertThat(run("good\nbad\ngood\n", List.of(rejecting), "--rejects=" + rejects)).hasSize(2);
    assertThat(Files.readString(rejects)).isEqualTo("bad\n");
  }

  /** Such as a line that is too large for a broker once it is encoded. */
  @Test
  void aLineThatTheOutputRejectsIsKeptAsItWasRead() throws Exception {
    Step encoding = item -> Optional.of(item.withBody(new byte[] {1, '\n', 2}));
    Output rejecting =
        items ->
            CompletableFuture.completedStage(
                items.stream().map(item -> new Failure(item, "too large", Fault.MESSAGE)).toList());
    Path rejects = directory.resolve("rejects");
    run("one\ntwo\n", List.of(encoding), rejecting, "--rejects=" + rejects);
    assertThat(Files.readString(rejects)).isEqualTo("one\ntwo\n");
  }

  @Test
  void aLineThatIsTooLongIsTruncatedOrSkippedAndThePipeFails() {
    assertThatThrownBy(() -> run("ab\nabcd\n", List.of(), "--max-line=3", "--long-lines=skip"))
        .hasMessageContaining("1 lines were longer than --max-line");
  }

  @Test
  void aLineThatIsTooLongIsSavedWholeWithItsDelimiter() throws Exception {
    Path rejects = directory.resolve("rejects");
    String line = "long\n".repeat(30_000);
    String[] options = {"--max-line=3", "--delimiter=\\0", "--rejects=" + rejects};
    assertThat(run("ab\0" + line + "\0cd", List.of(), options))
        .extracting(Item::text)
        .containsExactly("ab", "cd");
    assertThat(rejects).content().isEqualTo(line + "\0");
  }

  @Test
  void anEncodingThatJavaCanOnlyDecodeIsConverted() throws Exception {
    assertThat(run("\033$)A\016=;;;\017\r\nend\n", List.of(), "--encoding=ISO-2022-CN"))
        .extracting(Item::text)
        .containsExactly("\u4ea4\u6362", "end");
  }

  @Test
  void aDelimiterKeepsAllOtherBytes() throws Exception {
    assertThat(run("\uFEFFa\r\nb", List.of(), "--delimiter=\\n"))
        .extracting(Item::text)
        .containsExactly("\uFEFFa\r", "b");
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
  void aByteOrderMarkSelectsTheEncoding(String name) throws Exception {
    byte[] text = "\uFEFFK\u00f6ln\r\npaid".getBytes(name);
    InputStream slow =
        new SequenceInputStream(
            new ByteArrayInputStream(text, 0, 1), new ByteArrayInputStream(text, 1, text.length));
    StdinInput input = new StdinInput(slow);
    PartOptions.commandLine(input).parseArgs();
    Collected output = new Collected();
    try (Pipe pipe = Pipe.start(input, List.of(), output)) {
      pipe.ended().toCompletableFuture().join();
    }
    assertThat(output.texts()).containsExactly("K\u00f6ln", "paid");
  }

  @Test
  void whatIsNotStoredWhenThePipeStopsIsSaved() throws Exception {
    Path rejects = directory.resolve("rejects");
    CompletableFuture<Void> isRead = new CompletableFuture<>();
    Step watching =
        item -> {
          isRead.complete(null);
          return Optional.of(item);
        };
    CompletableFuture<Void> outage = new CompletableFuture<>();
    try (PipedOutputStream program = new PipedOutputStream()) {
      StdinInput input = new StdinInput(new PipedInputStream(program));
      PartOptions.commandLine(input).parseArgs("--rejects=" + rejects);
      program.write("one\ntwo\nthr".getBytes(UTF_8));
      Pipe pipe = Pipe.start(input, List.of(watching), new Collected(10, outage));
      isRead.join();
      input.close(Duration.ZERO);
      outage.complete(null);
      pipe.close();
    }
    assertThat(Files.readAllLines(rejects)).containsExactlyInAnyOrder("one", "two", "thr");
  }

  @Test
  void linesThatTheOutputsReaderDoesNotWantAreNotSaved() {
    Output closed = items -> CompletableFuture.failedStage(new Output.GoneException("enough"));
    Path rejects = directory.resolve("rejects");
    assertThatThrownBy(() -> run("one\ntwo\n", List.of(), closed, "--rejects=" + rejects))
        .hasCauseInstanceOf(Output.GoneException.class);
    assertThat(rejects).isEmptyFile();
  }
}
