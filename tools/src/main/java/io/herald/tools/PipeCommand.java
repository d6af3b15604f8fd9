package io.herald.tools;

import io.herald.tools.pipe.HostPort;
import io.herald.tools.pipe.ServerOptions;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code herald pipe}: moves messages between topics, files and other systems. */
@Command(
    name = "pipe",
    headerHeading = "Example:%n  herald pipe from topic greetings to stdout%n%n",
    description = "Move messages between topics, files and other systems.",
    customSynopsis = {
      "herald pipe [options] from INPUT [then STEP]... to OUTPUT",
      "       herald pipe [options] --file=FILE"
    },
    footer = {
      "",
      "INPUT   topic, files, stdin, syslog",
      "STEP    filter, keep, drop, sample, limit, topic, add, decode, encode",
      "OUTPUT  stdout, file, http, topic, tar, kafka, elasticsearch, otlp, syslog,",
      "        metrics, null",
      "",
      "Each has its own options; run for example \"herald pipe to kafka --help\"."
    })
public final class PipeCommand implements Callable<Integer> {
  private static final Duration RETRY = Duration.ofSeconds(10);

  private final PrintStream err;

  @Spec private CommandSpec spec;

  @Option(
      names = "--file",
      paramLabel = "FILE",
      description = {
        "Run one pipe per line of this file: from … to …",
        "When the file changes, new pipes start, removed ones stop, and the others keep running."
      })
  private Path file;

  @Option(
      names = "--status-every",
      paramLabel = "DURATION",
      defaultValue = "0",
      description = "How often to log progress when there is no terminal; 0 = never (default).")
  private Duration statusEvery;

  @Option(
      names = "--metrics-address",
      paramLabel = "HOST:PORT",
      description =
          "Serve Prometheus metrics at this address: the pipe's own and those of \"to metrics\".")
  private HostPort metricsAddress;

  @Mixin(name = ServerOptions.MIXIN)
  @SuppressWarnings("UnusedVariable") // PipeText passes it on to the topic inputs and outputs
  private ServerOptions server;

  @Parameters(paramLabel = "WORD", hidden = true)
  private List<String> words = List.of();

  public PipeCommand(PrintStream err) {
    this.err = err;
  }

  @Override
  public Integer call() throws InterruptedException {
    if (words.contains("--help")) {
      spec.commandLine().getOut().print(PipeText.help(words));
      spec.commandLine().getOut().flush();
      return 0;
    }
    if (file != null && !words.isEmpty()) {
      throw new ParameterException(
          spec.commandLine(), "use either --file or a pipe on the command line, not both");
    }
    PipeText pipe = file == null ? PipeText.parse(spec.commandLine(), words) : null;
    try (PipeRun run = new PipeRun(err, statusEvery)) {
      if (metricsAddress != null) {
        run.serveMetrics(metricsAddress);
      }
      return file == null
          ? run.run(pipe.input(), pipe.steps(), pipe.output())
          : run.run(new PipeFile(spec.commandLine(), file, RETRY));
    } catch (IllegalArgumentException | IOException e) {
      throw new ParameterException(spec.commandLine(), e.getMessage(), e);
    }
  }
}
