package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.HeraldVersion;
import io.herald.config.LoadedSettings;
import io.herald.config.SettingsLoader;
import io.herald.persistence.journal.DataDirectory;
import io.herald.testkit.FreePort;
import io.herald.testkit.JavaCommand;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Node processes that the cluster rejects must print one line and exit with code 1. */
@Tag("long")
class JoinRefusalTest {
  private static final String SEED_MUST =
      ". Check that it is running, that it has no --cluster-secret either, and that"
          + " the address exactly matches its --cluster-address";

  @TempDir private static Path seedDirectory;
  private static String seedAddress;
  private static Fork seed;

  @TempDir private Path directory;

  @BeforeAll
  static void startSeed() throws Exception {
    seedAddress = FreePort.address();
    seed = start(seedDirectory, "--cluster-address=" + seedAddress).awaitLine("READY");
  }

  @AfterAll
  static void stopSeed() {
    seed.close();
  }

  @ParameterizedTest
  @CsvSource({"cluster-name, blue, herald", "default-partitions, 8, 1"})
  void aNodeWithDifferentSettingsIsRejectedOnBothSides(String key, String here, String there)
      throws Exception {
    try (Fork node =
        reachSeed(
            () -> start(directory, "--" + key + "=" + here, "--cluster-seed=" + seedAddress))) {
      expectOneLine(
          node, "this node's settings differ from the cluster's: " + difference(key, here, there));
    }
    String told =
        "Rejected a node that tried to join the cluster because its settings differ: "
            + difference(key, there, here);
    assertThat(seed.errors()).anyMatch(line -> line.endsWith(told));
  }

  @Test
  void aNodeOfAnotherSeriesIsRefused() throws Exception {
    Path version = directory.resolve("other/io/herald/config/version.properties");
    Files.createDirectories(version.getParent());
    Files.writeString(version, "version=9.7.1\n");
    String classPath =
        directory.resolve("other") + File.pathSeparator + System.getProperty("java.class.path");
    List<String> command = JavaCommand.shortLived();
    command.addAll(List.of("-cp", classPath, Main.class.getName()));
    command.addAll(arguments("--cluster-seed=" + seedAddress));
    try (Fork node = reachSeed(() -> Fork.start(directory, Map.of(), command))) {
      expectOneLine(
          node,
          "this node's settings differ from the cluster's: version is 9.7 here and %s there"
              .formatted(HeraldVersion.HERALD_VERSION.replaceAll("^(\\d+\\.\\d+).*", "$1")));
    }
  }

  /** Startup waits for no other node, and the log explains why the node is alone. */
  @Test
  void aNodeServesWithoutItsSeedsAndNamesThem() throws Exception {
    String unusedAddress = FreePort.address();
    // Nodes compare addresses as literal strings.
    String renamed = seedAddress.replace("127.0.0.1", "localhost");
    try (Fork node =
        start(directory, "--cluster-seed=" + unusedAddress, "--cluster-seed=" + renamed)
            .awaitLine("READY")) {
      assertThat(node.awaitError().errors())
          .singleElement()
          .asString()
          .contains(" will join them when they are reachable: no response from ")
          .contains(unusedAddress)
          .contains(renamed)
          .endsWith(SEED_MUST);
    }
  }

  @Test
  void aNodeWithAnIpv6AddressKnowsItselfAmongItsSeeds() throws Exception {
    String own = FreePort.address().replace("127.0.0.1", "[::1]");
    try (Fork node =
        start(directory, "--cluster-address=" + own, "--cluster-seed=" + own).awaitLine("READY")) {
      assertThat(node.errors()).isEmpty();
    }
  }

  /** No machine has 192.0.2.1. */
  @Test
  void theAdvertisedAddressNeedNotBeLocal() throws Exception {
    String bound = FreePort.address();
    String announced = bound.replace("127.0.0.1", "192.0.2.1");
    try (Fork node =
        start(directory, "--cluster-address=" + announced, "--cluster-bind-address=" + bound)
            .awaitLine("READY")) {
      assertThat(node.errors()).isEmpty();
    }
  }

  @Test
  void twoNodesCannotShareADataDirectory() throws Exception {
    try (Fork node = start(seedDirectory, "--cluster-seed=" + seedAddress)) {
      assertThat(node.exitCode()).isEqualTo(1);
      assertThat(node.errors())
          .singleElement()
          .asString()
          .startsWith("herald: cannot start: data directory ")
          .contains(" is used by another process");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"--cluster-address", "--http-address"})
  void anAddressWithAnUnknownHostIsRefusedWithTheReason(String flag) throws Exception {
    try (Fork node = start(directory, flag + "=nowhere.invalid:1", "--cluster-open")) {
      expectOneLine(node, flag + ": cannot listen on nowhere.invalid:1: unknown host");
    }
  }

  @Test
  void twoNodesCannotShareAClusterAddress() throws Exception {
    try (Fork node = start(directory, "--cluster-address=" + seedAddress)) {
      expectOneLine(
          node, "--cluster-address: cannot listen on " + seedAddress + ": Address already in use");
    }
  }

  @Test
  void aNodeThatCannotListenReleasesItsData() throws Exception {
    LoadedSettings settings =
        SettingsLoader.load(
            List.of("--cluster-address=" + seedAddress, "--data-path=" + directory), Map.of());
    assertThatThrownBy(() -> Node.start(settings)).hasMessageContaining("cannot listen");
    DataDirectory.open(directory).close();
  }

  /** On a starved machine, a node may stop waiting for its seed and start alone. */
  private static Fork reachSeed(Callable<Fork> start) throws Exception {
    for (int attempt = 1; ; attempt++) {
      Fork node = start.call().awaitError();
      if (attempt == 3 || node.errors().get(0).startsWith("herald: cannot start")) {
        return node;
      }
      node.close();
      node.exitCode(); // releases the data directory
    }
  }

  private static String difference(String key, String here, String there) {
    return key + " is " + here + " here and " + there + " there";
  }

  private static void expectOneLine(Fork node, String problem) throws Exception {
    assertThat(node.exitCode()).isEqualTo(1);
    assertThat(node.lines()).isEmpty();
    assertThat(node.errors()).containsExactly("herald: cannot start: " + problem);
  }

  private static Fork start(Path directory, String... flags) throws Exception {
    return Fork.main(directory, Main.class, arguments(flags).toArray(String[]::new));
  }

  private static List<String> arguments(String... flags) {
    List<String> arguments = new ArrayList<>(List.of("start"));
    for (String server : List.of("tcp", "http", "lookup-tcp", "lookup-http")) {
      arguments.add("--" + server + "-address=127.0.0.1:0");
    }
    arguments.addAll(List.of(flags));
    return arguments;
  }
}
