package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.herald.common.text.Printable;
import io.herald.config.HeraldVersion;
import io.herald.persistence.journal.DataDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.FreePort;
import io.herald.testkit.JavaCommand;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Nodes that cannot join a cluster or cannot start, and what they report. These tests run alone,
 * because a node that is starved of CPU time stops waiting for its seed.
 */
@Isolated
@Tag("long")
class JoinRejectionTest {
  private static final String DIFFER = "this node's settings differ from the cluster's: ";
  private static final String SEED_MUST =
      ". Check that it is running, that it has no --cluster-secret either, and that"
          + " the address exactly matches its --cluster-address";

  @TempDir private static Path seedDirectory;
  private static String seedAddress;
  private static NodeUnderTest seed;

  @TempDir private Path directory;

  private final CapturedLog log = CapturedLog.all();

  @BeforeAll
  static void startSeed() throws Exception {
    seedAddress = FreePort.address();
    seed = new NodeUnderTest(seedDirectory, "--cluster-address=" + seedAddress);
  }

  @AfterAll
  static void stopSeed() throws Exception {
    seed.stop();
  }

  @AfterEach
  void stopReading() {
    log.close();
  }

  @Test
  void aNodeWithDifferentSettingsIsRejectedOnBothSides() {
    String[] flags = {
      "--cluster-name=blue", "--cluster-address=127.0.0.1:0", "--cluster-seed=" + seedAddress
    };
    // On a starved machine, a node may stop waiting for its seed and start alone.
    assertThat(Await.until("it is rejected", () -> failure(directory, flags), Optional::isPresent))
        .hasValue(DIFFER + "cluster-name is blue here and herald there");
    awaitLine(
        "WARN: Rejected a node that tried to join the cluster because its settings differ: cluster-name is herald here and blue there");
  }

  @Test
  void aNodeOfAnotherSeriesPrintsOneLineAndExitsWith1() throws Exception {
    Path version = directory.resolve("other/io/herald/config/version.properties");
    Files.createDirectories(version.getParent());
    Files.writeString(version, "version=9.7.1\n");
    String classPath =
        directory.resolve("other") + File.pathSeparator + System.getProperty("java.class.path");
    List<String> command = JavaCommand.shortLived();
    command.addAll(List.of("-cp", classPath, Main.class.getName(), "start"));
    for (String server : List.of("tcp", "http", "lookup-tcp", "lookup-http")) {
      command.add("--" + server + "-address=127.0.0.1:0");
    }
    command.add("--cluster-seed=" + seedAddress);
    String series = HeraldVersion.HERALD_VERSION.replaceAll("^(\\d+\\.\\d+).*", "$1");
    try (Fork node = reachSeed(command)) {
      assertThat(node.exitCode()).isEqualTo(1);
      assertThat(node.lines()).isEmpty();
      assertThat(node.errors())
          .containsExactly(
              "herald: cannot start: "
                  + DIFFER
                  + "version is 9.7 here and "
                  + series
                  + " there (upgrade by one minor version at a time, or stop all nodes first)");
    }
  }

  /** On a starved machine, a node may stop waiting for its seed and start alone. */
  private Fork reachSeed(List<String> command) throws Exception {
    for (int attempt = 1; ; attempt++) {
      Fork node = Fork.start(directory, Map.of(), command).awaitError();
      if (attempt == 3 || node.errors().get(0).startsWith("herald: cannot start")) {
        return node;
      }
      node.close();
      node.exitCode(); // releases the data directory
    }
  }

  /** Startup waits for no other node, and the log explains why the node is alone. */
  @Test
  void aNodeServesWithoutItsSeedsAndNamesThem() throws Exception {
    String unusedAddress = FreePort.address();
    // Nodes compare addresses as literal strings.
    String renamed = seedAddress.replace("127.0.0.1", "localhost");
    new NodeUnderTest(
            directory,
            "--cluster-address=127.0.0.1:0",
            "--cluster-seed=" + unusedAddress,
            "--cluster-seed=" + renamed)
        .stop();
    assertThat(awaitLine(unusedAddress))
        .contains(" will join them when they are reachable: no response from ", renamed)
        .endsWith(SEED_MUST);
  }

  @Test
  void aNodeWithAnIpv6AddressKnowsItselfAmongItsSeeds() throws Exception {
    String own = FreePort.address().replace("127.0.0.1", "[::1]");
    new NodeUnderTest(directory, "--cluster-address=" + own, "--cluster-seed=" + own).stop();
    assertThat(log.linesWithLevel()).noneMatch(line -> line.contains(own));
  }

  /** No machine has 192.0.2.1. */
  @Test
  void theAdvertisedAddressNeedNotBeLocal() {
    String bound = FreePort.address();
    String announced = bound.replace("127.0.0.1", "192.0.2.1");
    assertThat(
            failure(directory, "--cluster-address=" + announced, "--cluster-bind-address=" + bound))
        .isEmpty();
  }

  @Test
  void twoNodesCannotShareADataDirectory() {
    assertThat(failure(seedDirectory)).get().asString().startsWith("data directory ");
  }

  @ParameterizedTest
  @ValueSource(strings = {"--cluster-address", "--http-address"})
  void anAddressWithAnUnknownHostIsRejectedWithTheReason(String flag) {
    assertThat(failure(directory, flag + "=nowhere.invalid:1", "--cluster-open"))
        .hasValue(flag + ": cannot listen on nowhere.invalid:1: unknown host");
  }

  @Test
  void aNodeWhoseClusterAddressIsInUseReleasesItsData() throws Exception {
    assertThat(failure(directory, "--cluster-address=" + seedAddress))
        .hasValue(
            "--cluster-address: cannot listen on " + seedAddress + ": Address already in use");
    DataDirectory.open(directory).close();
  }

  /** The reason that {@code herald start} would print; empty if the node starts. */
  private static Optional<String> failure(Path data, String... flags) {
    return Optional.ofNullable(catchThrowable(() -> new NodeUnderTest(data, flags).stop()))
        .map(Printable::cause);
  }

  private String awaitLine(String text) {
    return Await.until(
            "the log says: " + text,
            () -> log.linesWithLevel().stream().filter(line -> line.contains(text)).findFirst(),
            Optional::isPresent)
        .orElseThrow();
  }
}
