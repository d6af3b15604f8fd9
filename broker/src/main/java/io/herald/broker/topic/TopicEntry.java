package io.herald.broker.topic;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.TopicProtocol;
import io.herald.persistence.topic.TopicSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * The state of a topic in {@link Topics}, with the callers that wait for it.
 *
 * <pre>
 * OPENING ◄──► OPEN ──delete──► CLOSING ──► (removed; waiting callers retry)
 *    ▲────────────failure──────────┘
 * </pre>
 */
final class TopicEntry {
  private enum Phase {
    OPENING,
    OPEN,
    CLOSING
  }

  private record Waiting(Runnable onOpen, Consumer<String> onRefused, Runnable onClosed) {}

  private ActorRef<TopicProtocol.Command>
      actor; // without a gateway, unknown until the topic is open
  private List<Waiting> waiting = new ArrayList<>();
  private Phase phase = Phase.OPENING;
  private TopicSpec spec = TopicSpec.UNSPECIFIED;

  /** Why the topic currently cannot be opened, or null. */
  private String unreadable;

  private int consumers;
  private int idleTicks;
  private int shutTicks; // since the topic was last open
  private int waitingTicks; // of the oldest waiting caller
  private volatile boolean isUsed; // since the last tick

  TopicEntry(ActorRef<TopicProtocol.Command> actor) {
    this.actor = actor;
  }

  boolean isRunBy(ActorRef<TopicProtocol.Command> topic) {
    return actor.equals(topic);
  }

  boolean isOpen() {
    return phase == Phase.OPEN;
  }

  boolean isClosing() {
    return phase == Phase.CLOSING;
  }

  /** Notes a use. Thread-safe, and writes only once per tick. */
  void used() {
    if (!isUsed) {
      isUsed = true;
    }
  }

  void addConsumers(int count) {
    consumers += count;
  }

  /** Whether a caller is waiting or a consumer is subscribed. */
  boolean hasClients() {
    return consumers > 0 || !waiting.isEmpty();
  }

  void tick() {
    idleTicks = isUsed || hasClients() ? 0 : idleTicks + 1;
    isUsed = false;
    if (phase == Phase.OPENING) {
      shutTicks++;
      waitingTicks += waiting.isEmpty() ? 0 : 1;
    }
  }

  int idleTicks() {
    return idleTicks;
  }

  int shutTicks() {
    return shutTicks;
  }

  int waitingTicks() {
    return waitingTicks;
  }

  void tell(TopicProtocol.Command command) {
    actor.tell(command);
  }

  /** Runs exactly one of the actions: when the topic is open, cannot be opened, or is gone. */
  void whenOpen(Runnable onOpen, Consumer<String> onRefused, Runnable onClosed) {
    used();
    if (phase == Phase.OPEN) {
      onOpen.run();
    } else if (phase == Phase.OPENING && unreadable != null) {
      onRefused.accept(unreadable);
    } else {
      waiting.add(new Waiting(onOpen, onRefused, onClosed));
    }
  }

  /**
   * Serves the waiting callers. Callers queued after one that deletes the topic wait for the
   * deletion to complete.
   */
  void opened(ActorRef<TopicProtocol.Command> current) {
    actor = current;
    if (phase == Phase.OPENING) {
      phase = Phase.OPEN;
      unreadable = null;
      shutTicks = 0;
      takeWaiting().forEach(each -> whenOpen(each.onOpen(), each.onRefused(), each.onClosed()));
    }
  }

  /** Records the topic's properties; returns whether the number of partitions has increased. */
  boolean hasGrownTo(TopicSpec current) {
    int added = current.indexes().length - spec.indexes().length;
    boolean hasGrown = partitions() != 0 && added > 0;
    spec = added >= 0 ? current : spec;
    return hasGrown;
  }

  /** The topic's properties when it was last open. */
  TopicSpec spec() {
    return spec;
  }

  /** The number of partitions; 0 until the topic has been opened. */
  int partitions() {
    return spec.partitions();
  }

  /** Marks the topic as temporarily unavailable; new callers wait. */
  void reopening() {
    if (phase == Phase.OPEN) {
      phase = Phase.OPENING;
    }
  }

  /** Rejects waiting callers, except those waiting for a deletion to complete. */
  void refuse(String reason) {
    if (phase == Phase.OPENING) {
      refuseAll(reason);
    }
  }

  /** Like {@link #refuse}, but also during a deletion, which continues. */
  void refuseAll(String reason) {
    takeWaiting().forEach(each -> each.onRefused().accept(reason));
  }

  /** Rejects all waiting callers, because the topic's actor has terminated. */
  void failed(String reason) {
    phase = Phase.OPENING;
    refuse(reason);
  }

  /**
   * Rejects callers until the topic is open, because an operator may have to repair the store
   * first.
   */
  void unreadable(String reason) {
    if (phase == Phase.OPENING) {
      unreadable = reason;
      refuse(reason);
    }
  }

  /** Marks the topic as being deleted; the actions are the same as in {@link #whenOpen}. */
  void closing(Consumer<String> onRefused, Runnable onClosed) {
    phase = Phase.CLOSING;
    whenOpen(() -> {}, onRefused, onClosed);
  }

  void closed() {
    takeWaiting().forEach(each -> each.onClosed().run());
  }

  private List<Waiting> takeWaiting() {
    waitingTicks = 0;
    List<Waiting> taken = waiting;
    waiting = new ArrayList<>();
    return taken;
  }
}
