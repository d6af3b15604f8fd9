package io.herald.benchmarks;

import static io.herald.benchmarks.Trial.LINES;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.benchmarks.Feature.Load;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * The cases that run {@code ./herald}, including pipes. They measure the nodes and the command,
 * with its start and its JIT compiler. In a command line, TOPIC, COPY, COUNT and SERVER are
 * replaced.
 */
final class CommandFeatures {
  private static final int N = 10_000;
  private static final String PUBLISH = "command-publish";
  private static final String TAIL = "command-tail-channel";
  private static final String PIPE = "pipe-to-stdout";

  static final List<Feature> ALL =
      List.of(
          new Feature(PUBLISH, "", N, publish("publish TOPIC --quiet")),
          new Feature(
              "command-publish-options", PUBLISH, N, publish("publish TOPIC -q --key=k -H a=b")),
          new Feature(TAIL, "", N, tail("--channel=c")),
          new Feature("command-tail-from", TAIL, N, tail("--from=beginning")),
          new Feature("command-tail-json", TAIL, N, tail("--from=beginning --json")),
          new Feature("command-search", TAIL, N, CommandFeatures::search),
          new Feature("command-replay", PUBLISH, N, CommandFeatures::replay),
          new Feature("command-redrive", PUBLISH, N, CommandFeatures::redrive),
          new Feature("pipe-from-stdin", PUBLISH, N, publish("pipe from stdin to topic TOPIC")),
          new Feature(PIPE, TAIL, N, print("", 1)),
          new Feature("pipe-filter", PIPE, N, print("then filter --field=level=error ", 2)),
          new Feature("pipe-keep", PIPE, N, print("then keep n level ", 1)),
          new Feature("pipe-gzip", PIPE, N, print("then encode gzip then decode gzip ", 1)),
          new Feature("pipe-to-topic", PIPE, N, copy("topic COPY")),
          new Feature("pipe-to-otlp", PIPE, N, copy("otlp --url=http://SERVER/v1/logs?topic=COPY")),
          new Feature(
              "pipe-to-http", "http-pub", N / 5, copy("http --post=http://SERVER/pub?topic=COPY")));

  private CommandFeatures() {}

  private static Process start(Trial trial, String command) throws IOException {
    String words =
        command
            .replace("TOPIC", trial.topic)
            .replace("COPY", trial.topic + "-copy")
            .replace("COUNT", Long.toString(trial.count))
            .replace("SERVER", trial.server());
    var process = new ProcessBuilder("./herald", "--server=" + trial.server());
    process.command().addAll(List.of(words.split(" ", -1)));
    if (command.startsWith("publish") || command.contains("stdin")) {
      process.redirectInput(trial.file("input").toFile());
    }
    return process
        .redirectOutput(trial.file("output").toFile())
        .redirectError(trial.file("errors").toFile())
        .start();
  }

  private static void run(Trial trial, String command) throws Exception {
    Process process = start(trial, command);
    try {
      Trial.require(process.waitFor(2, TimeUnit.MINUTES), "the command has not ended");
      Trial.require(process.exitValue() == 0, Files.readString(trial.file("errors")));
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  private static Load publish(String command) {
    return trial -> {
      Path input = trial.file("input");
      try (OutputStream lines = new BufferedOutputStream(Files.newOutputStream(input))) {
        for (long n = 0; n < trial.count; n++) {
          lines.write(LINES.body(n));
          lines.write('\n');
        }
      }
      trial.measure(() -> run(trial, command));
      trial.consume();
    };
  }

  private static Load tail(String options) {
    return trial -> {
      trial.fill();
      trial.measure(() -> run(trial, "tail TOPIC -n COUNT " + options));
      expectPrinted(trial, 1);
    };
  }

  /** Fails unless the output has one in {@code step} messages, each once. */
  private static void expectPrinted(Trial trial, int step) throws IOException {
    Receipts receipts = Receipts.ofEvery(step, trial.count / step);
    try (Stream<String> lines = Files.lines(trial.file("output"))) {
      lines.forEach(line -> receipts.tick(LINES.numberOf(line.getBytes(UTF_8))));
    }
    receipts.verify();
  }

  /** The oldest message is found last. */
  private static void search(Trial trial) throws Exception {
    trial.fill();
    String first = "#" + JsonLines.digits(0);
    trial.measure(() -> run(trial, "search TOPIC --json " + first));
    Trial.require(Files.readString(trial.file("output")).contains(first), "nothing was found");
  }

  private static void replay(Trial trial) throws Exception {
    HistoryFeatures.finishAll(trial);
    trial.measure(() -> run(trial, "replay TOPIC c --from=beginning"));
    trial.consume();
  }

  private static void redrive(Trial trial) throws Exception {
    trial.fill();
    trial.deadLetterAll();
    trial.measure(() -> run(trial, "redrive TOPIC c"));
    trial.consume();
  }

  private static void measurePipe(Trial trial, String stepsAndOutput) throws Exception {
    trial.fill();
    trial.measure(
        () -> {
          Process pipe = start(trial, "pipe from topic TOPIC --channel=c " + stepsAndOutput);
          try {
            trial.awaitEmpty(pipe);
          } finally {
            pipe.destroyForcibly().waitFor();
          }
        });
  }

  private static Load print(String steps, int passesOneIn) {
    return trial -> {
      measurePipe(trial, steps + "to stdout");
      expectPrinted(trial, passesOneIn);
    };
  }

  private static Load copy(String output) {
    return trial -> {
      String copy = trial.otherTopic("-copy");
      trial.create(copy);
      measurePipe(trial, "to " + output);
      trial.consume(trial.consumers(copy, new Receipts(trial.count, false)), Trial.READY);
    };
  }
}
