package io.herald.persistence.cassandra;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.datastax.oss.driver.api.core.DriverTimeoutException;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Addresses where no Cassandra is running. Tests against a real server are in multi-jvm-tests. */
class CassandraConnectionTest {
  @Test
  void aServerThatIsNotCassandraIsReported() throws Exception {
    try (FixedResponseServer server = new FixedResponseServer("HTTP/1.1 400 Bad Request\r\n\r\n")) {
      String address = "127.0.0.1:" + server.address().getPort();
      expectRejection(
          "Cassandra at " + address + " is not responding: it does not speak CQL", address);
    }
  }

  /**
   * The driver would fall back to 127.0.0.1:9042 and send the messages to whatever listens there.
   */
  @Test
  void unknownHostsDoNotFallBackToLocalhost() {
    expectRejection(
        "Cassandra at one.invalid:9042, two.invalid:9042 is not responding: unknown host two.invalid",
        "one.invalid:9042",
        "two.invalid:9042");
  }

  /** A single Cassandra node satisfies every consistency level, so no other test would notice. */
  @Test
  void everyRequestNeedsAQuorum() {
    CassandraContact contact = contact("127.0.0.1:9042");
    Config plugins =
        CassandraConfig.of(contact)
            .withFallback(ConfigFactory.defaultReferenceUnresolved())
            .resolve()
            .getConfig("akka.persistence.cassandra");
    Config profiles = CassandraConfig.driver(contact).getConfig("datastax-java-driver.profiles");
    String leases = CassandraConnection.statement("").getExecutionProfileName();
    Stream<String> ofPlugins =
        Stream.of("write", "read", "snapshot.write", "snapshot.read", "query.read")
            .map(use -> plugins.getString(use + "-profile"));

    assertThat(Stream.concat(ofPlugins, Stream.of(leases)))
        .extracting(name -> profiles.getString(name + ".basic.request.consistency"))
        .containsOnly("QUORUM");
    assertThat(profiles.getString(leases + ".basic.request.serial-consistency"))
        .isEqualTo("SERIAL");
  }

  @Test
  void thePasswordIsNeverShown() {
    assertThat(contact("127.0.0.1:9042").toString())
        .isEqualTo("Cassandra at 127.0.0.1:9042, keyspace herald");
  }

  @Test
  void durationsAreHumanReadable() {
    assertThat(
            CassandraConnection.reason(new DriverTimeoutException("Query timed out after PT1M30S")))
        .isEqualTo("Query timed out after 1m30s");
  }

  private static void expectRejection(String line, String... addresses) {
    assertThatThrownBy(() -> CassandraConnection.open(contact(addresses), Duration.ZERO))
        .isInstanceOf(CassandraException.class)
        .hasMessage(line);
  }

  private static CassandraContact contact(String... addresses) {
    return new CassandraContact(List.of(addresses), "datacenter1", "herald", "user", "secret");
  }
}
