package io.herald.tools;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.testkit.Await;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.sink.NullOutput;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;

/** Pipes whose file changes while they run. */
class PipeFileTest {

  @TempDir private Path directory;

  private PipeFile pipes;

  @AfterEach
  void close() throws Exception {
    if (pipes != null) {
      pipes.close();
    }
  }

  private void write(String... lines) throws IOException {
    Files.write(directory.resolve("pipes"), List.of(lines));
  }

  private void follow(String... lines) throws Exception {
    write(lines);
    if (pipes == null) {
      CommandLine command = PartOptions.commandLine(new PipeCommand(System.err));
      pipes = new PipeFile(command, file("pipes"), Duration.ofMillis(1));
    }
    pipes.follow();
  }

  private Path file(String name) {
    return directory.resolve(name);
  }

  private void log(String line) throws IOException {
    Files.writeString(file("app.log"), line + "\n", CREATE, APPEND);
  }

  /** Lines of app.log that match go to a directory. */
  private String filtered(String regex, String to) {
    return "from files %s --positions=%s then filter --match='%s' to file --output-dir=%s"
        .formatted(file("app.log"), file("positions"), regex, file(to));
  }

  private List<String> stored(String in) throws IOException {
    if (!Files.exists(file(in))) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(file(in))) {
      Path only = files.findFirst().orElse(null);
      return only == null ? List.of() : Files.readAllLines(only);
    }
  }

  private void awaitStored(String in, String... lines) throws Exception {
    Await.until("lines in " + in, () -> stored(in), found -> found.equals(List.of(lines)));
  }

  @Test
  void aChangedPipeResumesFromItsPosition() throws Exception {
    log("error 1");
    follow(filtered("error", "a"));
    awaitStored("a", "error 1");
    follow(filtered("error|fatal", "b"));
    log("fatal 2");
    awaitStored("b", "fatal 2");
    assertThat(stored("a")).containsExactly("error 1");
  }

  @Test
  void aChangeThatCannotWorkLeavesThePipesAsTheyAre() throws Exception {
    follow(filtered("error", "a"));
    for (String wrong :
        List.of(
            filtered("(", "b"),
            "from topic orders --server=ftp://node to null",
            "from syslog to null",
            "from files x to http --post=search:8080",
            "from files x then decode jwe --keys=" + file("missing") + " to null",
            "from files x to nothing")) {
      follow("# a comment", wrong);
    }
    log("error 1");
    awaitStored("a", "error 1");
    Files.delete(file("pipes"));
    pipes.follow();
    follow();
    log("error 2");
    follow("from files x to nothing"); // even after an empty file, the error is only logged
  }

  @Test
  void anInvalidFileIsRejectedAtStartupWithTheLine() {
    assertThatThrownBy(() -> follow("# first", filtered("(", "a")))
        .isInstanceOf(ParameterException.class)
        .hasMessageStartingWith(file("pipes") + ":2: filter: error parsing regexp");
  }

  @Test
  void aFileFromWindowsWorks() throws Exception {
    log("GET 200");
    log("GET 503");
    follow("\uFEFF" + filtered(" 5\\d\\d$", "a").replace('\'', '"') + " # errors\r");
    awaitStored("a", "GET 503");
  }

  /** The first pipe holds the positions file until it has stopped. */
  @Test
  void aPipeThatCouldNotStartLeavesNothingBehind() throws Exception {
    Files.writeString(file("positions"), "damaged\n");
    log("error 1");
    follow(filtered("error", "a"));
    Files.delete(file("positions"));
    follow(filtered("error", "b"));
    awaitStored("b", "error 1");
  }

  @Test
  void aPipeThatHasFailedStartsAgain() throws Exception {
    AtomicInteger closes = new AtomicInteger();
    Input broken =
        new Input() {
          @Override
          public void start(Feed feed) {
            feed.fail(new IOException("broken"));
            feed.complete();
          }

          @Override
          public void close(Duration timeout) {
            closes.incrementAndGet();
          }
        };
    pipes =
        new PipeFile(
            PartOptions.commandLine(new PipeCommand(System.err)),
            file("pipes"),
            Duration.ofMillis(1),
            words -> new PipeText(broken, List.of(), new NullOutput()));
    write("from files app.log to null");

    Await.until(
        "three pipes have failed and been closed",
        () -> {
          pipes.follow();
          return closes.get() >= 3;
        });
  }

  @Test
  void pipesThatTakeEachOthersMessagesAreFound() {
    assertThat(
            PipeFile.shared(
                Stream.of(
                        "from topic shop to tar --output-dir=a",
                        "from topic shop then limit 5 to kafka",
                        "from topic shop --channel=search to null",
                        "from files x to stdout",
                        "from files x to null")
                    .map(Words::of)
                    .toList()))
        .containsExactly("from topic shop");
  }

  @Test
  void secretsAreNotLogged() {
    assertThat(
            PipeFile.shown(
                Words.of(
                    "from topic a --consumer-opt=auth_secret,s3cret to elasticsearch --user=me:s3cret"
                        + " --api-key @/etc/key --header 'Authorization: Bearer s3cret' --url=x"
                        + " --url=https://h/s3cret --url https://h?k=s3cret")))
        .doesNotContain("s3cret")
        .contains("--url=x");
  }
}
