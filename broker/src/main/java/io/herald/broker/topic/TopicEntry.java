package io.herald.broker.topic;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.TopicProtocol;
import io.herald.persistence.topic.TopicSpec;
import java.util.ArrayList;
import java.util.List;

/** What {@link Topics} knows about one topic, and the requests that wait for it to open. */
final class TopicEntry {
  enum Phase {
    OPENING,
    OPEN
  }

  final ActorRef<TopicProtocol.Command> gateway;
  final List<Topics.Caller> waiting = new ArrayList<>(0);
  Phase phase = Phase.OPENING;

  /** The topic's properties when it was last open. */
  TopicSpec spec = TopicSpec.UNSPECIFIED;

  int consumers;
  int idleTicks;
  int unopenedTicks;
  private volatile boolean isUsed; // since the last tick

  TopicEntry(ActorRef<TopicProtocol.Command> gateway) {
    this.gateway = gateway;
  }

  /** Marks the topic as used. Thread-safe, and writes the volatile flag only once per tick. */
  void used() {
    if (!isUsed) {
      isUsed = true;
    }
  }

  boolean hasClients() {
    return consumers > 0 || !waiting.isEmpty();
  }

  boolean hasOpened() {
    return spec.partitions() > 0;
  }

  void tick() {
    idleTicks = isUsed || hasClients() ? 0 : idleTicks + 1;
    isUsed = false;
    unopenedTicks = phase == Phase.OPENING ? unopenedTicks + 1 : 0;
  }

  List<Topics.Caller> takeWaiting() {
    List<Topics.Caller> taken = List.copyOf(waiting);
    waiting.clear();
    return taken;
  }
}
