package io.herald.http;

import akka.http.javadsl.model.HttpResponse;
import io.herald.broker.request.Cancellation.Signal;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.Timeouts;
import io.herald.http.operation.NodeOperations;
import io.herald.http.operation.Operation;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.Exchange;
import io.herald.http.route.RouteTable;
import io.herald.http.server.HttpRuntime;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.text.ParseException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import javax.management.JMException;
import javax.management.ObjectName;
import jdk.jfr.Configuration;
import jdk.jfr.Recording;

/** Diagnostic endpoints, at the paths where nsqd serves Go's profiles. */
final class DebugRoutes {
  private static final String INDEX =
      """
      <html>
      <head><title>/debug/pprof/</title></head>
      <body>
      <p>Herald</p>
      <ul>
      <li><a href="/debug/pprof/goroutine">goroutine</a>: all threads with their stacks</li>
      <li><a href="/debug/pprof/heap">heap</a>: memory pools and collectors;
      <a href="/debug/pprof/heap?histogram=true">with instances by class</a></li>
      <li><a href="/debug/pprof/profile?seconds=30">profile</a>: a flight recording (.jfr)</li>
      </ul>
      </body>
      </html>
      """;

  private DebugRoutes() {}

  /** Adds the endpoints; nsqd and nsqlookupd use different index paths. */
  static void addTo(RouteTable routes, Operation index, HttpRuntime runtime) {
    routes
        .addNow(index, exchange -> Responses.html(INDEX))
        .add(NodeOperations.PROFILE, new FlightRecording(runtime, new AtomicBoolean())::start)
        .addNow(NodeOperations.HEAP, DebugRoutes::heap)
        .addNow(NodeOperations.THREADS, exchange -> Responses.plain(200, jcmd("threadPrint")));
  }

  /** Enables JVM lock contention monitoring if the rate is positive. */
  static HttpResponse setBlockRate(Exchange exchange) {
    String rate = exchange.query().find("rate").orElse("");
    try {
      ManagementFactory.getThreadMXBean()
          .setThreadContentionMonitoringEnabled(Integer.parseInt(rate) > 0);
      return Responses.plain(200, "");
    } catch (NumberFormatException notANumber) {
      return Responses.plain(
          400,
          "invalid block rate : strconv.Atoi: parsing %s: invalid syntax"
              .formatted(HeraldJson.text(rate)));
    }
  }

  @SuppressWarnings("DoNotCall") // the operator explicitly requested this
  static HttpResponse freeMemory(Exchange exchange) {
    System.gc();
    return Responses.plain(200, "");
  }

  /** Memory use by pool; on request, also the number of instances of each class. */
  private static HttpResponse heap(Exchange exchange) {
    StringBuilder out = new StringBuilder(jcmd("gcHeapInfo"));
    for (BufferPoolMXBean pool : ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class)) {
      out.append(" buffers %s: %d bytes\n".formatted(pool.getName(), pool.getMemoryUsed()));
    }
    for (GarbageCollectorMXBean each : ManagementFactory.getGarbageCollectorMXBeans()) {
      out.append(
          " collector %s: %d runs in %d ms\n"
              .formatted(each.getName(), each.getCollectionCount(), each.getCollectionTime()));
    }
    if (exchange.query().flag("histogram", false)) {
      out.append('\n').append(jcmd("gcClassHistogram")); // stops the JVM for a full collection
    }
    return Responses.plain(200, out.toString());
  }

  /** The output of a jcmd command, identified by its JMX name. */
  private static String jcmd(String command) {
    try {
      return (String)
          ManagementFactory.getPlatformMBeanServer()
              .invoke(
                  new ObjectName("com.sun.management:type=DiagnosticCommand"),
                  command,
                  new Object[] {null},
                  new String[] {String[].class.getName()});
    } catch (JMException absent) {
      return "This JVM has no command " + command + ": " + absent.getMessage() + "\n";
    }
  }

  /** /debug/pprof/profile?seconds=N: records the JVM for N seconds with Java Flight Recorder. */
  private record FlightRecording(HttpRuntime runtime, AtomicBoolean busy) {
    private static final int SECONDS_DEFAULT = 30;
    private static final long BYTES_MAX = Math.min(64L << 20, HeapBudget.CLIENTS.bytesMax() / 4);

    /** Events with command lines and environment variables, which may contain passwords. */
    private static final Set<String> REVEALING =
        Set.of(
            "jdk.InitialEnvironmentVariable",
            "jdk.InitialSystemProperty",
            "jdk.JVMInformation",
            "jdk.SystemProcess");

    CompletionStage<HttpResponse> start(Exchange exchange) {
      Duration length = length(exchange.query().find("seconds").orElse(""));
      if (!busy.compareAndSet(false, true)) {
        throw new HttpError(503, "PROFILE_RUNNING");
      }
      Recording recording;
      try {
        recording = begin();
      } catch (IOException | ParseException | RuntimeException impossible) {
        busy.set(false);
        throw new HttpError(503, "PROFILE_UNAVAILABLE");
      }
      CompletableFuture<Recording> due =
          new CompletableFuture<Recording>()
              .completeOnTimeout(recording, length.toSeconds(), TimeUnit.SECONDS);
      return exchange
          .cancellation()
          .failing(due, Signal.CLOSED)
          .thenApplyAsync(FlightRecording::read, runtime.materializer().executionContext())
          .thenApply(bytes -> Responses.file("herald.jfr", bytes))
          .whenCompleteAsync(
              (answer, failure) -> {
                busy.set(false);
                recording.close();
              },
              runtime.executor());
    }

    private static Duration length(String seconds) {
      try {
        int asked = seconds.isEmpty() ? SECONDS_DEFAULT : Integer.parseInt(seconds);
        return Duration.ofSeconds(Math.max(1, Math.min(asked, Timeouts.LONG_POLL.toSeconds())));
      } catch (NumberFormatException notANumber) {
        throw new HttpError(400, "INVALID_SECONDS");
      }
    }

    private static Recording begin() throws IOException, ParseException {
      Recording recording = new Recording(Configuration.getConfiguration("profile"));
      recording.setMaxSize(BYTES_MAX);
      REVEALING.forEach(recording::disable);
      recording.start();
      return recording;
    }

    private static byte[] read(Recording recording) {
      try {
        Path file = Files.createTempFile("herald", ".jfr");
        try {
          recording.dump(file);
          return Files.readAllBytes(file);
        } finally {
          Files.delete(file);
        }
      } catch (IOException full) {
        throw new UncheckedIOException(full);
      }
    }
  }
}
