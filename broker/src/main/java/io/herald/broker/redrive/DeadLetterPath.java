package io.herald.broker.redrive;

import io.herald.broker.Broker;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Follows the dead-letter settings of all channels from topic to topic, to detect whether dead
 * letters would return to their original topic. It cannot see other nodes or future channels, so
 * channels also limit how often a message is dead-lettered.
 */
public final class DeadLetterPath {
  /** After visiting this many topics, the search assumes that there is no cycle. */
  private static final int TOPICS_MAX = 100;

  /** A channel and its dead-letter topic; {@code before} is null for the first step of a path. */
  private record Step(Step before, TopicName from, ChannelName channel, TopicName to) {
    String route() {
      return (before == null ? "" : before.route()) + from + "/" + channel + " to ";
    }
  }

  private final Broker broker;
  private final TopicName start;
  private final Deque<Step> ahead = new ArrayDeque<>();
  private final Set<TopicName> seen = new HashSet<>();

  private DeadLetterPath(Broker broker, TopicName start) {
    this.broker = broker;
    this.start = start;
  }

  /**
   * The path that takes a channel's dead letters back to its topic, such as {@code orders/billing
   * to failed/mail to orders}; empty if there is no such cycle.
   *
   * @param deadLetterTopics the proposed dead-letter topic of each channel
   */
  public static CompletionStage<Optional<String>> findCycle(
      Broker broker, TopicName topic, Map<ChannelName, String> deadLetterTopics) {
    DeadLetterPath path = new DeadLetterPath(broker, topic);
    deadLetterTopics.forEach((channel, to) -> path.add(null, topic, channel, to));
    return path.follow();
  }

  private void add(Step before, TopicName topic, ChannelName channel, String deadLetterTopic) {
    TopicName next = DeadLetterTopic.of(topic, channel, deadLetterTopic);
    if ((seen.size() < TOPICS_MAX || next.equals(start)) && seen.add(next)) {
      ahead.add(new Step(before, topic, channel, next));
    }
  }

  private CompletionStage<Optional<String>> follow() {
    Step step = ahead.poll();
    if (step == null || step.to().equals(start)) {
      return CompletableFuture.completedFuture(
          Optional.ofNullable(step).map(last -> last.route() + start));
    }
    return broker
        .ask(step.to(), new ShowConfig())
        .thenAccept(answers -> addAll(step, ConfigShown.in(answers)))
        .exceptionally(notThere -> null) // most dead-letter topics do not exist yet
        .thenCompose(done -> follow());
  }

  private void addAll(Step step, ConfigShown shown) {
    for (ChannelName channel : shown.channels()) {
      add(step, step.to(), channel, shown.settings(channel).deadLetterTopic());
    }
  }
}
