package io.herald.broker.topic;

import static org.assertj.core.api.Assertions.assertThat;

import akka.pattern.StatusReply;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.partition.KnownChannels;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Reconfiguration.AdoptChannels;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.TopicStats;
import io.herald.lookup.announce.Listing;
import io.herald.lookup.announce.Listing.Value;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a topic inherits, with its creation and from late responses. */
class NewTopicTest {
  private static final TopicName ORDERS = new TopicName("orders");
  private static final ChannelName AUDIT = new ChannelName("audit");
  private static final Listing SLOW = Listing.incomplete("slow", true);
  private static final Listing FOUND =
      Listing.ofValues(
          List.of(
              Value.TOPIC_PAUSED,
              new Value(Optional.of(AUDIT), "order-by", "json:id"),
              new Value(Optional.of(AUDIT), "max-attempts", "7"),
              new Value(Optional.empty(), "when-limited", "overflow"),
              Value.paused(Optional.of(AUDIT))));

  private TopicState state;
  private volatile Listing response = Listing.of(List.of(AUDIT)).and(SLOW);

  @Test
  void messagesWaitForASlowNodeEvenAfterARestartButNotForADeadOne(@TempDir Path directory) {
    try (PartitionWorld world =
        PartitionWorld.embedded(directory, "orders", PartitionWorld.Limits.WIDE)) {
      publish(world);
    }
    try (PartitionWorld world =
        PartitionWorld.embedded(directory, "orders", PartitionWorld.Limits.WIDE)) {
      publish(world);
      TopicStats topic = world.shared.stats().topic(ORDERS);
      Await.until("the topic holds both", () -> topic.value(Count.DEPTH) == 2);

      response =
          Listing.ofValues(List.of(Value.paused(Optional.of(AUDIT))))
              .and(Listing.incomplete("dead"));
      Await.until("the channel has both", () -> topic.channel(AUDIT).unfinished() == 2);
      assertThat(topic.channel(AUDIT).paused()).isTrue();
    }
  }

  @Test
  void theFirstWriteHasAllButTheRejectedSetting() {
    create(FOUND);
    assertThat(state.paused()).isTrue();
    assertThat(state.spec().hasOverflow()).isTrue();
    assertThat(state.config().topic().byName()).containsOnlyKeys("when-limited");
    assertThat(state.config().of(AUDIT).byName()).containsOnlyKeys("max-attempts", "paused");
  }

  @Test
  void aRetryDoesNotRestoreWhatAnOperatorHasRemoved() {
    create(FOUND.and(SLOW));
    apply(new ConfigChange(Optional.of(AUDIT), Map.of("max-attempts", "")));
    assertThat(adoption(FOUND.and(SLOW)).events(state)).isEmpty();
  }

  @Test
  void aLateResponseDoesNotOverrideAnOperator() {
    create(Listing.of(List.of(AUDIT)).and(SLOW));
    apply(new PauseChannel(AUDIT, false));
    apply(new PauseTopic(false));
    apply(adoption(FOUND.and(SLOW)));
    assertThat(state.paused()).isFalse();
    assertThat(state.settings().holdsDelivery()).isFalse();
    assertThat(state.settings(AUDIT).paused()).isFalse();
    assertThat(state.settings(AUDIT).maxAttempts()).contains(7);
  }

  private void publish(PartitionWorld world) {
    world.inheritFrom(
        new KnownChannels() {
          @Override
          public CompletionStage<Listing> of(TopicName topic) {
            return CompletableFuture.completedStage(response);
          }

          @Override
          public Duration retryTimeout() {
            return Duration.ofHours(1);
          }
        });
    var caller = world.kit.<StatusReply<?>>createTestProbe();
    var layout = FramedMessages.of(List.of(new byte[1]), 0, PublishMetadata.UNKNOWN);
    TopicFixtures.embedded(world)
        .tell(
            new TopicsProtocol.Publish(
                ORDERS, "", -1, layout, Cancellation.NONE, caller.ref().narrow()));
    assertThat(caller.receiveMessage(PartitionWorld.TIMEOUT).isSuccess()).isTrue();
  }

  private void create(Listing listing) {
    state =
        AdoptChannels.after(TopicState.NONE, NewTopic.events(ORDERS, TopicSpec.of(2), listing, 1));
  }

  private void apply(TopicRequest request) {
    state = AdoptChannels.after(state, request.events(state));
  }

  private static AdoptChannels adoption(Listing listing) {
    return new AdoptChannels(ORDERS, listing.channels(), listing.values(), listing.holdsDelivery());
  }
}
