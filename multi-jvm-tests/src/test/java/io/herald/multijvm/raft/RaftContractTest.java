package io.herald.multijvm.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.herald.config.Endpoint;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.simulation.Determinism;
import io.herald.multijvm.simulation.SimulatedDisk;
import io.herald.multijvm.simulation.Simulation;
import io.herald.multijvm.simulation.Simulation.Host;
import io.herald.multijvm.simulation.SimulatorJvm;
import io.herald.persistence.replicated.ratis.RatisNode;
import io.herald.testkit.FreePort;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@link RaftContract} on Ratis, and on the model with many seeds. */
@HeraldOnly("is not written in Java")
@Tag("long")
class RaftContractTest {
  private static final int SEEDS = Integer.getInteger("model.seeds", 20);
  private static final int ATTEMPTS = 3;

  @TempDir Path directory;

  private interface Steps {
    void run(RaftContract contract) throws Exception;
  }

  private static List<Method> cases() {
    return Stream.of(RaftContract.class.getMethods())
        .filter(each -> each.getDeclaringClass() == RaftContract.class)
        .filter(each -> !List.of("close", "toString").contains(each.getName()))
        .filter(each -> each.getName().matches(System.getProperty("model.cases", ".*")))
        .sorted(Comparator.comparing(Method::getName))
        .toList();
  }

  /** The cases mostly wait for elections, so several run at once. */
  @TestFactory
  List<DynamicTest> ratisKeepsTheContract() {
    ExecutorService threads = Executors.newFixedThreadPool(4);
    List<DynamicTest> tests = new ArrayList<>();
    for (Method each : cases()) {
      Future<?> result = threads.submit(() -> onRatis(each));
      tests.add(dynamicTest(each.getName(), result::get));
    }
    threads.shutdown();
    return tests;
  }

  private boolean onRatis(Method steps) throws Exception {
    for (int attempt = 1; ; attempt++) {
      Path own = Files.createTempDirectory(directory, "case");
      var contract = new RaftContract(RatisNode::new, RaftContractTest::freeAddress, own);
      try (contract) {
        try {
          return run(contract, steps::invoke, steps.getName());
        } catch (AssertionError failure) {
          if (attempt == ATTEMPTS || !contract.hasShortTimeouts()) {
            throw failure;
          }
        }
      }
    }
  }

  private static boolean run(RaftContract contract, Steps steps, String name) throws Exception {
    try {
      steps.run(contract);
      return true;
    } catch (InvocationTargetException failure) {
      throw new AssertionError(name + " has failed with" + contract, failure.getCause());
    }
  }

  private static Endpoint freeAddress() {
    return Endpoint.parse("127.0.0.1:" + FreePort.pairOnLoopback().getPort());
  }

  @Test
  void theModelKeepsTheContractAndSharesItsFilesWithRatis() throws Exception {
    Endpoint address = freeAddress();
    try (var contract = new RaftContract(RatisNode::new, () -> address, directory)) {
      contract.continueLog(0);
    }
    ChildProcess jvm =
        SimulatorJvm.start(RaftContractTest.class, false, directory.toString(), address.toString());
    assertThat(jvm.awaitEnd(Duration.ofMinutes(10))).withFailMessage(jvm::output).isZero();
    try (var contract = new RaftContract(RatisNode::new, () -> address, directory)) {
      contract.continueLog(60);
    }
  }

  public static void main(String[] logOfRatis) throws Exception {
    Determinism.install();
    Endpoint address = Endpoint.parse(logOfRatis[1]);
    onModel(0, Path.of(logOfRatis[0]), () -> address, contract -> contract.continueLog(30), "");
    for (int seed = 1; seed <= SEEDS; seed++) {
      for (Method each : cases()) {
        var hosts = new AtomicInteger();
        Supplier<Endpoint> addresses = () -> Endpoint.parse("n" + hosts.incrementAndGet() + ":1");
        onModel(seed, null, addresses, each::invoke, each.getName() + ", seed " + seed);
      }
    }
  }

  /** Uses a simulated disk if {@code files} is null. */
  private static void onModel(
      long seed, Path files, Supplier<Endpoint> addresses, Steps steps, String name)
      throws Exception {
    var simulation = new Simulation(seed);
    var network = new RaftNetwork(simulation);
    network.firstTerm(seed % 2 == 0 ? 1 : Integer.MAX_VALUE);
    network.observe(
        new RaftNetwork.Observer() {
          @Override
          public void onViolation(UUID group, String what) {
            simulation.failures().add(new AssertionError(what));
          }
        });
    try {
      var unused =
          simulation.run(
              () -> {
                Host host = Host.running();
                var disk = new SimulatedDisk(simulation, "disk", 1L << 30);
                disk.mount(host, host::kill);
                Path own = files == null ? disk.path() : files;
                try (var contract = new RaftContract(s -> network.node(host, s), addresses, own)) {
                  return run(contract, steps, name);
                }
              });
    } finally {
      simulation.failures().forEach(Throwable::printStackTrace);
    }
    assertThat(simulation.failures()).as(name).isEmpty();
  }
}
