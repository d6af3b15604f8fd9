package io.herald.multijvm.limits;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.jdi.Bootstrap;
import com.sun.jdi.ThreadReference;
import com.sun.jdi.VirtualMachine;
import com.sun.jdi.connect.AttachingConnector;
import com.sun.jdi.connect.Connector;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a node with a stalled event loop, whose thread is suspended by a debugger. */
@HeraldOnly("has no event loops")
@Tag("long")
class HungLoopTest {
  private static final Duration LIMIT = Duration.ofSeconds(30);

  @Test
  void aNodeReportsAHungLoopAndExitsAfterAMinute() throws Exception {
    try (BrokerProcess node = startWithDebugger()) {
      VirtualMachine machine = attach(debugPort(node));
      HttpProbe http = new HttpProbe(node.http());
      // Loop 0 is Akka's default dispatcher, which the checks themselves run on.
      ThreadReference first = thread(machine, "herald-loop-1-1");

      first.suspend();
      assertReports(node, "herald-loop-0");
      first.resume();
      for (String probe : List.of("/alive", "/ready", "/ping")) {
        Await.until(
            probe + " succeeds", LIMIT, () -> http.get(probe).status(), code -> code == 200);
      }

      thread(machine, "herald-loop-1-2").suspend();
      assertReports(node, "herald-loop-1");
      assertThat(node.awaitEnd(Duration.ofMinutes(3))).isEqualTo(1);
      assertThat(node.log())
          .contains("Event loop herald-loop-1-2 has been stuck for 60 s")
          .contains("SingleThreadIoEventLoop.run");
    }
  }

  private static void assertReports(BrokerProcess node, String name) throws Exception {
    HttpProbe nsqd = new HttpProbe(node.http());
    HttpProbe lookup = new HttpProbe(node.lookupHttp());
    Await.until(
        "the last answers are outdated",
        LIMIT,
        () -> nsqd.get("/ping").status(),
        status -> status == 500);
    String problem = name + " is not responding; see the log";
    String failed =
        "{\"code\":\"%1$s\",\"message\":\"%2$s\",\"%3$s\":false,\"problems\":{\"actors\":\"%2$s\"}}";
    Map<Callable<HttpProbe.Response>, String> requests =
        Map.of(
            () -> nsqd.get("/alive"),
            failed.formatted("NOT_ALIVE", problem, "alive"),
            () -> lookup.get("/alive"),
            failed.formatted("NOT_ALIVE", problem, "alive"),
            () -> nsqd.get("/ready"),
            failed.formatted("NOT_READY", problem, "ready"),
            () -> nsqd.get("/ping"),
            "NOK - " + problem);
    ExecutorService threads = Executors.newCachedThreadPool();
    try { // in parallel, because each waits for the loop
      List<String> answers = new ArrayList<>();
      for (Future<HttpProbe.Response> asked : threads.invokeAll(requests.keySet())) {
        assertThat(asked.get().status()).isIn(500, 503);
        answers.add(asked.get().text());
      }
      assertThat(answers).containsExactlyInAnyOrderElementsOf(requests.values());
    } finally {
      threads.shutdown();
    }
  }

  private static BrokerProcess startWithDebugger() throws Exception {
    return BrokerProcess.start(
        LaunchOptions.defaults()
            .withHerald("--loops", "2")
            .withJavaOption(
                "-agentlib:jdwp=transport=dt_socket,server=y,suspend=n,address=127.0.0.1:0"));
  }

  /** The JVM prints the port before any other output. */
  private static String debugPort(BrokerProcess node) {
    String line = node.logged("Listening for transport dt_socket at address: ").get(0);
    return line.substring(line.lastIndexOf(' ') + 1);
  }

  private static VirtualMachine attach(String port) throws Exception {
    AttachingConnector socket =
        Bootstrap.virtualMachineManager().attachingConnectors().stream()
            .filter(connector -> connector.name().equals("com.sun.jdi.SocketAttach"))
            .findFirst()
            .orElseThrow();
    Map<String, Connector.Argument> arguments = socket.defaultArguments();
    arguments.get("hostname").setValue("127.0.0.1");
    arguments.get("port").setValue(port);
    return socket.attach(arguments);
  }

  private static ThreadReference thread(VirtualMachine machine, String name) {
    return machine.allThreads().stream()
        .filter(thread -> thread.name().equals(name))
        .findFirst()
        .orElseThrow(() -> new AssertionError("no thread " + name + " in " + machine.allThreads()));
  }
}
