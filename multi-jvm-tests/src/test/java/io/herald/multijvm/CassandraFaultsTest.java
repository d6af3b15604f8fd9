package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.apps.cassandra.CassandraOptions;
import io.herald.persistence.cassandra.CqlProbe;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Pauses and kills Cassandra under load, and then the node as well. Acknowledged messages must
 * survive, and the node must recover automatically when Cassandra returns. The seed is printed;
 * {@code -Dseed=N} reproduces a run.
 */
@Tag("long")
@HeraldOnly("has no such store")
class CassandraFaultsTest {
  private static final Duration LOADED = Duration.ofSeconds(2);
  private static final Duration BACK_LIMIT = Duration.ofSeconds(60);

  @Test
  void noAcknowledgedMessageIsLostAndTheNodeRecovers() throws Exception {
    long seed = Long.getLong("seed", System.nanoTime());
    System.out.println("CassandraFaultsTest: -Dseed=" + seed);
    Random random = new Random(seed);
    Path dataPath = WorkDirectory.create();
    try (CassandraProcess cassandra = CassandraProcess.start();
        NodeLoad load = new NodeLoad()) {
      LaunchOptions options = SharedCassandra.node(cassandra).withDataPath(dataPath);
      try (BrokerProcess node = BrokerProcess.start(options)) {
        load.start(node, random);
        awaitPublish(node);
        Await.pass(LOADED);
        cassandra.pause();
        HttpProbe.Response late = new HttpProbe(node.http()).post("/pub?topic=probe", "held");
        assertThat(late.status()).as(late.text()).isEqualTo(504); // it may be stored
        assertThat(answers(cassandra)).as("paused").isFalse(); // the query waits for seconds
        cassandra.resume();
        assertThat(answers(cassandra)).as("resumed").isTrue();
        awaitPublish(node);
        Await.pass(LOADED);
        cassandra.kill9();
        assertThat(answers(cassandra)).as("killed").isFalse();
        awaitRefusal(node);
        cassandra.restart();
        awaitPublish(node);
        long killedAt = System.currentTimeMillis();
        node.kill9();
        load.ended(killedAt);
      }
      try (BrokerProcess last = BrokerProcess.start(options)) {
        awaitPublish(last); // the killed node's lease must expire first
        new HttpProbe(last.http()).post("/topic/delete?topic=probe");
        load.drain(last);
      }
      load.assertNothingLost();
    }
    WorkDirectory.delete(dataPath);
  }

  /** Verifies that a fault injected into Cassandra has taken effect. */
  private static boolean answers(CassandraProcess cassandra) {
    return CqlProbe.responds(CassandraOptions.HOST, cassandra.port());
  }

  /** While Cassandra is down, a publish still gets a response, which is an error. */
  private static void awaitRefusal(BrokerProcess node) throws Exception {
    assertThat(publish(node)).as("without Cassandra").isNotEqualTo("OK");
  }

  private static void awaitPublish(BrokerProcess node) throws Exception {
    Await.until(
        "a publish is acknowledged",
        BACK_LIMIT,
        () -> publish(node),
        answer -> answer.equals("OK"));
  }

  private static String publish(BrokerProcess node) {
    try (NsqConnection connection = NsqConnection.open(node.tcp())) {
      connection.send(CommandBytes.pub("probe", "probe".getBytes(StandardCharsets.US_ASCII)));
      Frame answer = connection.reply();
      return answer.text();
    } catch (IOException failure) {
      return failure.toString();
    }
  }
}
