package io.herald.config;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OwnAddressTest {
  @TempDir Path data;

  @ParameterizedTest
  @CsvSource({
    "4550, --port-offset=300, 4850",
    "4550 4650, --port-offset=100, 4650",
    "4550 4650 4750, --port-offset=300, 4850",
    "4650, --port-offset=0, 4550",
    "4550 4650 4750, --cluster-address=127.0.0.1:7000, 7000",
    "10 20 30 40 50 60 70 80 90 100 4550, --port-offset=0, 4550"
  })
  void aNodeNeedNotBeItsOwnSeed(String seeds, String flag, int port) {
    assertThat(address(seeds, flag)).isEqualTo(new Endpoint("127.0.0.1", port));
  }

  @Test
  void aNodeKeepsItsAddressWhenItIsNoLongerASeed() throws IOException {
    Files.writeString(data.resolve(NodeSettings.ADDRESS_FILE), "akka://herald@localhost:4650#7\n");

    assertThat(address("4550", "--port-offset=100")).hasToString("localhost:4650");
    assertThat(address("4550", "--port-offset=200")).hasToString("127.0.0.1:4750");
  }

  @Test
  void independentNodesOnOneMachineUseFreePorts() {
    Settings settings = Settings.ofFlags("--cluster-seed=127.0.0.1", "--cluster-open");
    assertThat(settings.cluster().clusterAddress()).isEmpty();
  }

  private Endpoint address(String seedPorts, String flag) {
    List<String> flags =
        new ArrayList<>(List.of("--store=replicated", "--data-path=" + data, flag));
    for (String port : seedPorts.split(" ", -1)) {
      flags.add("--cluster-seed=127.0.0.1:" + port);
    }
    return Settings.ofFlags(flags.toArray(String[]::new)).cluster().advertisedAddress();
  }
}
