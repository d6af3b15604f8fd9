package io.herald.broker.shard;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.Address;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.cluster.Cluster;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.stats.MetricsHistory;
import io.herald.broker.stats.MetricsHistory.Name;
import io.herald.broker.stats.MetricsHistory.Result;
import io.herald.broker.stats.MetricsHistory.Span;
import io.herald.broker.stats.MetricsSample;
import io.herald.testkit.Await;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Two ActorSystems in this JVM, one of which broadcasts its metrics to the other. */
class MetricsBroadcasterTest {
  private static final String CONFIG =
      """
      akka {
        loglevel = WARNING
        log-dead-letters = off
        log-dead-letters-during-shutdown = off
        actor.provider = cluster
        remote.artery { transport = tcp, canonical { hostname = "127.0.0.1", port = 0 } }
        cluster.jmx.enabled = off
        coordinated-shutdown { exit-jvm = off, run-by-actor-system-terminate = off }
      }
      """;

  private final ActorTestKit telling = kit();
  private final ActorTestKit told = kit();

  @AfterEach
  void stop() {
    telling.shutdownTestKit();
    told.shutdownTestKit();
  }

  @Test
  void anotherNodeStoresThisNodesMetrics(@TempDir Path one, @TempDir Path other) {
    MetricsHistory own = MetricsHistory.open(one);
    MetricsHistory kept = MetricsHistory.open(other);
    Address address = Cluster.get(told.system()).selfAddress();
    MetricsBroadcaster.start(told.system(), kept, List::of);
    MetricsBroadcaster.start(telling.system(), own, () -> List.of(address));
    long noon = 1_800_000_000;
    Instant now = Instant.ofEpochSecond(noon + 2);
    List<Name> node = List.of(new Name("", ""));
    byte[] data =
        ByteBuffer.allocate(20)
            .putLong(MetricsSample.NODE)
            .putFloat(30)
            .putFloat(20)
            .putFloat(9)
            .array();

    own.add(new MetricsSample(noon, 10, true, data));

    Result past =
        Await.until(
            "it has arrived",
            () -> kept.ofOthers(Span.HOUR, Set.of(), node, 360, now),
            seen -> seen.series().get(0).unfinished().get(359) != null);
    assertThat(past.series()).isEqualTo(own.ofThisNode(Span.HOUR, node, 360, now).series());
    assertThat(past.series().get(0).published()).endsWith(3.0);
  }

  private static ActorTestKit kit() {
    return ActorTestKit.create(
        "herald", ConfigFactory.parseString(CONFIG).withFallback(ConfigFactory.load()).resolve());
  }
}
