package io.herald.cluster.routing;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeMessage;
import io.herald.testkit.Await;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ShardHostTest {
  private enum Command implements NodeMessage {
    WAKE,
    STOP
  }

  private final ActorTestKit kit = ActorTestKit.create();
  private final CompletableFuture<Void> allSent = new CompletableFuture<>();

  /** The first message of each entity, or the reason for a rejection. */
  private final Queue<Object> outcomes = new ConcurrentLinkedQueue<>();

  private volatile ActorRef<ShardHost.Command> host;

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  @Test
  void everyEntityOfALargeBurstStartsWithItsCommand() {
    int count = ShardHost.WAITING_MAX + 1000;
    host = kit.spawn(ShardHost.create(SoleLeader.INSTANCE, new Once()));
    host.tell(new ShardHost.Elected(0, SoleLeader.INSTANCE));
    for (int n = 0; n < count; n++) {
      var key = new TopicOrPartition("t" + n, TopicOrPartition.NONE);
      host.tell(new ShardHost.Envelope(key, Command.WAKE, 0));
    }
    allSent.complete(null);
    Await.until("every command has an outcome", () -> outcomes.size() >= count);
    assertThat(outcomes.stream().distinct()).containsExactly(Command.WAKE);
  }

  /** Creates entities that recover at once and record their first message. */
  private final class Once implements ShardHost.Entities {
    @Override
    public Behavior<Object> create(TopicOrPartition key, LeaderEpoch leaderEpoch) {
      allSent.join();
      return Behaviors.setup(
          context -> {
            host.tell(new ShardHost.Resume(key));
            return Behaviors.receiveMessage(
                first -> {
                  outcomes.add(first);
                  return Behaviors.ignore();
                });
          });
    }

    @Override
    public Props props(TopicOrPartition key) {
      return Props.empty();
    }

    @Override
    public Object stopCommand(TopicOrPartition key) {
      return Command.STOP;
    }

    @Override
    public void released(Predicate<TopicOrPartition> isElsewhere) {}

    @Override
    public void reject(TopicOrPartition key, NodeMessage command, String reason) {
      outcomes.add("rejected");
    }

    @Override
    public Optional<String> storeTrouble() {
      return Optional.empty();
    }
  }
}
