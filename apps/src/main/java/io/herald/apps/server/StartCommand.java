package io.herald.apps.server;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.cluster.runtime.LogQueue;
import io.herald.common.concurrent.DaemonThread;
import io.herald.common.text.Printable;
import io.herald.config.LoadedSettings;
import io.herald.config.Program;
import io.herald.config.SettingException;
import io.herald.config.SettingsLoader;
import io.herald.node.PortCheck;
import io.herald.node.RunningNode;
import io.herald.node.StandaloneServer;
import io.herald.node.nsqd.ImportConflict;
import io.herald.tools.StopSignals;
import io.netty.channel.unix.Socket;
import io.netty.channel.uring.IoUring;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.security.Security;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code herald start}: runs a node until it exits or receives SIGTERM, SIGINT or SIGHUP. */
@Command(
    name = "start",
    description = {
      "Start a node and run it until SIGTERM or Ctrl-C, or until its terminal is closed.",
      "With --supervise, ./herald restarts the node if it stops for any other reason.",
      "With --test, the node serves another program's tests: it uses free ports"
          + " on 127.0.0.1, prints them as one line of JSON when ready, exits with that program,"
          + " and deletes its data."
    },
    sortOptions = false)
public final class StartCommand implements Callable<Integer> {
  private static final int STOPPED = 0;
  private static final int FAILED = 1;

  /** Ignored here, because the launcher script implements this flag. */
  private static final String SUPERVISE = "--supervise";

  private static final Duration PRINT_LIMIT = Duration.ofSeconds(5);

  private static final Duration DNS_RETRY = Duration.ofSeconds(2);

  private static final String DNS_TTL = "networkaddress.cache.ttl";
  private static final String DNS_TTL_SECONDS = "5";

  /**
   * A started server; see {@link RunningNode} for the fields. {@code screen} is the startup banner,
   * whose last line tells scripts that the server is ready.
   */
  private record RunningServer(
      List<String> screen, Runnable stop, Supplier<Duration> stopLimit, CompletionStage<?> ended) {}

  private final RunningNode.Starter starter;
  private final PrintStream out;
  private final PrintStream err;
  private Map<String, String> environment = System.getenv();
  private Optional<TestNode> test = Optional.empty();

  @Parameters(hidden = true, arity = "0..*")
  private List<String> flags = new ArrayList<>();

  public StartCommand(RunningNode.Starter starter, PrintStream out, PrintStream err) {
    this.starter = starter;
    this.out = out;
    this.err = err;
  }

  @Override
  public Integer call() throws InterruptedException {
    return run(Program.HERALD, flags);
  }

  /** Runs a server with these settings and returns the exit code. */
  public int run(Program program, List<String> arguments) throws InterruptedException {
    List<String> flags = arguments.stream().filter(each -> !each.equals(SUPERVISE)).toList();
    limitDnsCache();
    if (program == Program.HERALD && flags.contains(TestNode.FLAG)) {
      SettingsLoader.rejectSecurityVariables(environment, "herald start --test");
      try (TestNode node = TestNode.prepare()) {
        test = Optional.of(node);
        environment = node.environment(environment);
        return startAndServe(
            program, flags.stream().filter(each -> !each.equals(TestNode.FLAG)).toList());
      }
    }
    return startAndServe(program, flags);
  }

  private int startAndServe(Program program, List<String> flags) throws InterruptedException {
    StopSignals signals = StopSignals.install();
    RunningServer server;
    try {
      LoadedSettings loaded = load(program, flags);
      LogFormat.apply(loaded.settings().node());
      server = start(program, loaded, signals);
    } catch (SettingException rejected) {
      throw rejected;
    } catch (CancellationException drained) {
      return STOPPED;
    } catch (Exception failure) {
      LoggerFactory.getLogger(StartCommand.class).debug("Start failed", failure);
      LogQueue.finish(); // flush, so that the reason is the last line
      print(err, List.of("herald: cannot start: " + Printable.cause(failure)));
      if (failure instanceof ImportConflict conflict) {
        print(err, conflict.choices());
      }
      return FAILED;
    }
    return serve(server, signals);
  }

  /**
   * Shortens the JVM's DNS cache time. With the default of 30 s, a node that has moved would stay
   * unreachable for that long. Must run before the first lookup; a value set by the operator takes
   * precedence.
   */
  private static void limitDnsCache() {
    if (Security.getProperty(DNS_TTL) == null
        && System.getProperty("sun.net.inetaddr.ttl") == null) {
      Security.setProperty(DNS_TTL, DNS_TTL_SECONDS);
    }
  }

  /**
   * Loads the settings, retrying while a host name does not resolve, because a machine may be up
   * before its DNS record is.
   */
  private LoadedSettings load(Program program, List<String> flags) {
    String printed = "";
    while (true) {
      try {
        return SettingsLoader.load(program, flags, environment);
      } catch (SettingException rejected) {
        if (!rejected.isTemporary()) {
          throw rejected;
        }
        if (!rejected.getMessage().equals(printed)) {
          PortCheck.reserve(rejected.incomplete().orElseThrow()).close();
          printed = rejected.getMessage();
          err.println("herald: waiting: " + printed);
        }
        LockSupport.parkNanos(DNS_RETRY.toNanos());
      }
    }
  }

  private int serve(RunningServer server, StopSignals signals) throws InterruptedException {
    signals.started();
    print(out, server.screen().stream().map(LogFormat.Journal::onScreen).toList());
    ServiceManager.send(ServiceManager.READY);
    var ended = server.ended().toCompletableFuture();
    var unused = ended.whenComplete((end, failure) -> signals.requestStop());
    test.ifPresent(node -> node.endWithParent(signals::requestStop));
    signals.await();
    boolean stoppedUnexpectedly = ended.isCompletedExceptionally();
    ServiceManager.send(ServiceManager.STOPPING);
    ExecutorService limit = exitAfter(server.stopLimit().get());
    if (stoppedUnexpectedly) {
      Throwable failure = ended.handle((end, reason) -> reason).join();
      print(err, List.of("herald: stopping unexpectedly: " + Printable.cause(failure)));
    }
    server.stop().run();
    limit.shutdownNow();
    return stoppedUnexpectedly ? FAILED : STOPPED;
  }

  private RunningServer start(Program program, LoadedSettings loaded, StopSignals signals)
      throws Exception {
    if (!program.isNode()) {
      StandaloneServer.Running server = StandaloneServer.start(program, loaded);
      return new RunningServer(
          StartScreen.lines(program, server, loaded.warnings()),
          server.stop(),
          () -> StandaloneServer.STOP_LIMIT,
          server.ended());
    }
    RunningNode node =
        starter.start(
            loaded,
            (stop, limit) ->
                signals.started(
                    () -> {
                      var unused = exitAfter(limit);
                      stop.run();
                    }));
    return new RunningServer(
        test.isPresent()
            ? TestNode.screen(loaded.settings().node().dataPath(), node)
            : StartScreen.lines(loaded.settings(), node, loaded.warnings()),
        node.stop(),
        node.stopLimit(),
        node.ended());
  }

  /** Prints with a timeout, so that a blocked stream cannot hang startup or shutdown. */
  private static void print(PrintStream stream, List<String> lines) {
    Runnable write =
        () -> {
          lines.forEach(stream::println);
          stream.flush();
        };
    CompletableFuture.runAsync(write, task -> new DaemonThread("herald-print").start(task))
        .completeOnTimeout(null, PRINT_LIMIT.toMillis(), TimeUnit.MILLISECONDS)
        .join();
  }

  /** Kills the process if shutdown takes too long. Acknowledged messages are on disk by then. */
  private ExecutorService exitAfter(Duration limit) {
    Runnable exit =
        () -> {
          String line =
              "herald: shutdown took longer than " + limit.toSeconds() + " s, exiting now";
          LogQueue.finish();
          print(err, List.of(line));
          Runtime.getRuntime().halt(FAILED);
        };
    var watch = Executors.newSingleThreadScheduledExecutor(new DaemonThread("stop-limit"));
    var unused = watch.schedule(exit, limit.toNanos(), TimeUnit.NANOSECONDS);
    return watch;
  }

  /**
   * Notifies systemd of state changes if the unit has {@code Type=notify}, by sending one datagram
   * per state to the Unix socket in {@code NOTIFY_SOCKET}. Uses Netty, because the JDK has no Unix
   * datagram sockets.
   */
  private static final class ServiceManager {
    private static final Logger LOG = LoggerFactory.getLogger(ServiceManager.class);

    static final String READY = "READY=1";

    static final String STOPPING = "STOPPING=1";

    static void send(String state) {
      String path = System.getenv("NOTIFY_SOCKET");
      if (path == null || !path.startsWith("/")) {
        return;
      }
      byte[] words = state.getBytes(UTF_8);
      ByteBuffer message = ByteBuffer.allocateDirect(words.length).put(words);
      try {
        // This call loads Netty's native library, which provides Unix datagram sockets. That
        // works even if the kernel does not allow io_uring.
        var unused = IoUring.isAvailable();
        Socket socket = Socket.newSocketDomainDgram();
        try {
          socket.sendToDomainSocket(message, 0, words.length, path.getBytes(UTF_8));
        } finally {
          socket.close();
        }
      } catch (IOException | LinkageError failure) {
        LOG.warn(
            "cannot send {} to systemd at {}: {}; systemd will stop the node after TimeoutStartSec"
                + " unless its unit has Type=exec",
            state,
            path,
            failure.toString());
      }
    }
  }
}
