package io.herald.node;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.Address;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.lookup.announce.Listing;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A node queries its own address in place of another node. */
class TopicSettingsSyncTest {
  private static final TopicName ORDERS = new TopicName("orders");

  private final ActorSystem<Void> system = ActorSystem.create(Behaviors.empty(), "settings");
  private final List<Address> reachable = new ArrayList<>(List.of(system.address()));
  private final TopicSettingsSync sync = new TopicSettingsSync(system, () -> reachable);

  @AfterEach
  void stop() {
    system.terminate();
  }

  @Test
  void aSilentNodeHoldsDeliveryOnlyWhileItIsReachable() {
    assertThat(create()).matches(it -> !it.isComplete() && it.holdsDelivery());
    reachable.clear();
    assertThat(create()).matches(it -> !it.isComplete() && !it.holdsDelivery());
  }

  @Test
  void aNodeThatIsCreatingTheTopicRespondsWithoutItsBroker() {
    sync.serve(null);
    Await.until("it responds", this::create, Listing.NONE::equals);
  }

  private Listing create() {
    List<String> nodes = List.of(system.address().toString());
    return sync.whileCreating(ORDERS, () -> sync.listing(ORDERS, nodes))
        .toCompletableFuture()
        .join();
  }
}
