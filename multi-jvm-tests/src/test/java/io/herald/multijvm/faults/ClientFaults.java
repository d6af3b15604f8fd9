package io.herald.multijvm.faults;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.FaultProxy;
import io.herald.multijvm.faults.harness.ProxyRules;
import io.herald.multijvm.faults.history.ChannelKey;
import io.herald.multijvm.faults.load.Composer;
import io.herald.multijvm.faults.load.Composer.Command;
import io.herald.multijvm.harness.RawClient;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;

/** Clients that vanish or misbehave. */
final class ClientFaults {
  private static final byte[] MAGIC = CommandBytes.MAGIC.getBytes(US_ASCII);
  private static final int BATCH = 50;
  private static final int DRIBBLED = 5;
  private static final int READY_MAX = 2500;
  private static final int SLOW_BYTES_PER_SECOND = 50_000;
  private static final int SMALL_PIECE_BYTES = 7;

  private ClientFaults() {}

  /** Consumers vanish with messages in flight, and then let messages time out. */
  static void loseConsumers(Stage stage) {
    stage.workload().resetConsumers();
    stage.go(200, 800);
    stage.workload().forgetMessages();
    stage.go(2000, 3000);
    stage.workload().rememberMessages();
  }

  /**
   * Clients send partial commands, send one byte at a time, disconnect midway or never read. The
   * network then does the same to other clients.
   */
  static void misbehave(Stage stage) throws Exception {
    ClusterNode node = stage.cluster().any(stage.random());
    Composer composer = stage.workload().composer(stage.workload().anyTopic());
    for (int i = 0; i < 20; i++) {
      hangUpInMidBatch(stage, node, composer);
      hangUpBehindBatch(stage, node, composer);
    }
    dribble(stage, node, composer);
    readNothing(stage, node);
    spoil(
        stage,
        node.proxy(),
        stage.variant(
            ProxyRules.inPieces(SMALL_PIECE_BYTES),
            ProxyRules.delayed(Duration.ofMillis(50)),
            ProxyRules.slow(SLOW_BYTES_PER_SECOND),
            ProxyRules.SILENT,
            ProxyRules.oneWay(true),
            ProxyRules.oneWay(false)));
  }

  /** None of the batch may be stored. */
  private static void hangUpInMidBatch(Stage stage, ClusterNode node, Composer composer)
      throws IOException {
    Command command = composer.mpub(node.index(), BATCH);
    int sent = stage.random().nextInt(command.bytes().length);
    try (RawClient client = new RawClient(node.tcp())) {
      client.send(MAGIC, Arrays.copyOf(command.bytes(), sent));
      client.reset();
    }
    stage.history().unknown(command.send(), "hung up after " + sent + " bytes");
  }

  /** The batch must be stored completely or not at all. */
  private static void hangUpBehindBatch(Stage stage, ClusterNode node, Composer composer)
      throws IOException {
    Command command = composer.mpub(node.index(), BATCH);
    try (RawClient client = new RawClient(node.tcp())) {
      client.send(MAGIC, command.bytes());
      if (stage.random().nextBoolean()) {
        client.endOutput();
      } else {
        client.reset();
      }
    }
    stage.history().unknown(command.send(), "hung up behind it");
  }

  /** Sends each byte in a separate packet. The message must still be stored. */
  private static void dribble(Stage stage, ClusterNode node, Composer composer) throws IOException {
    try (NsqConnection connection = NsqConnection.open(node.tcp())) {
      for (int i = 0; i < DRIBBLED; i++) {
        Command command = composer.pub(node.index());
        for (byte one : command.bytes()) {
          connection.send(new byte[] {one});
        }
        stage.recordAnswers(connection, List.of(command.send()));
      }
    }
  }

  /** Its messages are redelivered to other consumers when it disconnects. */
  private static void readNothing(Stage stage, ClusterNode node) throws IOException {
    ChannelKey channel = stage.workload().anyChannel();
    try (RawClient client = new RawClient(node.tcp())) {
      client.send(
          MAGIC, CommandBytes.sub(channel.topic(), channel.channel()), CommandBytes.rdy(READY_MAX));
      stage.go(500, 2000);
      client.reset();
    }
  }

  /** Finally cuts all connections, possibly in the middle of a frame. */
  private static void spoil(Stage stage, FaultProxy proxy, ProxyRules rules) throws Exception {
    stage.during(
        rules.toString(),
        () -> {
          proxy.rules(rules);
          stage.go(1000, 2500);
          proxy.cut();
          proxy.heal();
        });
  }
}
