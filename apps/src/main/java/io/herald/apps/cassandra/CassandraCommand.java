package io.herald.apps.cassandra;

import static java.util.concurrent.TimeUnit.SECONDS;

import io.herald.persistence.cassandra.CqlProbe;
import io.herald.tools.StopSignals;
import java.io.File;
import java.io.IOException;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

@Command(
    name = "cassandra",
    description =
        "Run a single-node Apache Cassandra on 127.0.0.1, to try out the Cassandra store.",
    sortOptions = false)
public final class CassandraCommand implements Callable<Integer> {
  private static final int STOPPED = 0;
  private static final int FAILED = 1;
  private static final int STOP_SECONDS = 30;
  private static final Duration POLL = Duration.ofMillis(100);
  private static final int PORT_MAX = 65_535;

  private final PrintStream out;
  private final PrintStream err;

  @Spec private CommandSpec spec;

  @Option(
      names = "--data-path",
      paramLabel = "DIR",
      required = true,
      description = "Directory for its data, configuration and log.")
  private Path dataPath;

  @Option(
      names = "--port",
      defaultValue = "9042",
      paramLabel = "PORT",
      description = "Port for clients such as Herald [${DEFAULT-VALUE}].")
  private int port;

  @Option(
      names = "--storage-port",
      defaultValue = "7000",
      paramLabel = "PORT",
      description =
          "Port for other Cassandra servers; cannot change once the data directory"
              + " exists [${DEFAULT-VALUE}].")
  private int storagePort;

  @Option(
      names = "--commitlog-sync",
      defaultValue = "batch",
      paramLabel = "MODE",
      description =
          "When writes are acknowledged: batch = after an fsync, group = after an"
              + " fsync shared by several writes, periodic = before the fsync, so a power"
              + " failure can lose messages and nodes need --durability=process [${DEFAULT-VALUE}].")
  private CassandraOptions.CommitLogSync commitLogSync;

  @Option(
      names = "--heap-mebibytes",
      defaultValue = "512",
      paramLabel = "N",
      description = "Heap size in MiB [${DEFAULT-VALUE}].")
  private int heapMebibytes;

  public CassandraCommand(PrintStream out, PrintStream err) {
    this.out = out;
    this.err = err;
  }

  @Override
  public Integer call() throws InterruptedException {
    check("--port", port, 1, PORT_MAX);
    check("--storage-port", storagePort, 1, PORT_MAX);
    check("--heap-mebibytes", heapMebibytes, 192, 1 << 20);
    CassandraOptions options =
        new CassandraOptions(dataPath, port, storagePort, commitLogSync, heapMebibytes, List.of());
    try {
      rejectTaken(port);
      rejectTaken(storagePort);
      return run(options);
    } catch (IOException failure) {
      err.println("herald: cannot start Cassandra: " + words(failure));
      return FAILED;
    }
  }

  private void check(String option, int value, int least, int most) {
    if (value < least || value > most) {
      throw new ParameterException(
          spec.commandLine(),
          "%s=%d: must be a whole number from %d to %d".formatted(option, value, least, most));
    }
  }

  private static void rejectTaken(int port) throws IOException {
    try (ServerSocket socket = new ServerSocket()) {
      socket.setReuseAddress(true);
      socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
    } catch (IOException taken) {
      throw new IOException(CassandraOptions.HOST + ":" + port + ": " + taken.getMessage(), taken);
    }
  }

  private int run(CassandraOptions options) throws IOException, InterruptedException {
    List<String> command = new ArrayList<>(Confinement.prefix(true));
    command.addAll(CassandraJvm.command(options, CassandraJava.find(System.getenv())));
    File console = options.log().resolveSibling("console.log").toFile();
    StopSignals signals = StopSignals.install();
    signals.started();
    Process server =
        new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(console).start();
    CompletableFuture<Void> ended = server.onExit().thenRun(signals::requestStop);
    boolean isReady = false;
    while (!isReady && !signals.await(POLL)) {
      isReady = CqlProbe.responds(CassandraOptions.HOST, options.port());
    }
    if (isReady) {
      out.println(
          "Cassandra 5.0 is ready at %s:%d (pid %d, log %s)"
              .formatted(CassandraOptions.HOST, options.port(), server.pid(), options.log()));
      out.flush();
      signals.await();
    }
    if (ended.isDone()) {
      return ended(server, options, console.toPath());
    }
    stop(server);
    return STOPPED;
  }

  private int ended(Process server, CassandraOptions options, Path console) {
    err.println(
        "herald: Cassandra exited with code %d: %s (log: %s)"
            .formatted(server.exitValue(), lastError(options.log(), console), options.log()));
    return FAILED;
  }

  /** The last line in these files that mentions an error or an exception. */
  private static String lastError(Path... logs) {
    String last = "no error was logged";
    for (Path log : logs) {
      try {
        for (String line : Files.readAllLines(log)) {
          last = line.contains("ERROR") || line.contains("Exception") ? line.strip() : last;
        }
      } catch (IOException unreadable) {
        // The other log file may still be readable.
      }
    }
    return last;
  }

  private static void stop(Process server) throws InterruptedException {
    server.destroy();
    if (!server.waitFor(STOP_SECONDS, SECONDS)) {
      server.destroyForcibly();
    }
  }

  private static String words(IOException failure) {
    return failure.getClass() == IOException.class
        ? failure.getMessage()
        : failure.getClass().getSimpleName() + ": " + failure.getMessage();
  }
}
