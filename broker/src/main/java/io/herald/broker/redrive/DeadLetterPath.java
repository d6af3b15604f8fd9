package io.herald.broker.redrive;

import io.herald.broker.Broker;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.config.ChannelSettings;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Follows the dead-letter settings of all channels from topic to topic, to detect whether dead
 * letters would return to their original topic.
 *
 * <p>Settings on other nodes, and channels that are created later, can still form a cycle, so
 * channels also limit how often a message is dead-lettered.
 */
public final class DeadLetterPath {
  /** After visiting this many topics, the search assumes that there is no cycle. */
  private static final int TOPICS_MAX = 100;

  private record Step(TopicName topic, String route) {}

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
   * to failed/mail to orders}; empty if they do not return.
   *
   * @param deadLetterTopic the proposed setting for the channel
   */
  public static CompletionStage<Optional<String>> findCycle(
      Broker broker, TopicName topic, ChannelName channel, String deadLetterTopic) {
    DeadLetterPath path = new DeadLetterPath(broker, topic);
    path.add(topic, channel, deadLetterTopic, "");
    return path.follow();
  }

  private void add(TopicName topic, ChannelName channel, String deadLetterTopic, String route) {
    TopicName next = DeadLetterTopic.of(topic, channel, deadLetterTopic);
    ahead.add(new Step(next, route + topic + "/" + channel + " to "));
  }

  private CompletionStage<Optional<String>> follow() {
    while (!ahead.isEmpty() && seen.size() < TOPICS_MAX) {
      Step step = ahead.remove();
      if (step.topic().equals(start)) {
        return CompletableFuture.completedFuture(Optional.of(step.route() + start));
      } else if (seen.add(step.topic())) {
        return broker
            .ask(step.topic(), new ShowConfig())
            .thenAccept(answers -> addAll(step, answers.as(ConfigShown.class).get(0)))
            .exceptionally(notThere -> null) // most dead-letter topics do not exist yet
            .thenCompose(done -> follow());
      }
    }
    return CompletableFuture.completedFuture(Optional.empty());
  }

  private void addAll(Step step, ConfigShown shown) {
    for (ChannelName channel : shown.channels()) {
      ChannelSettings settings = ChannelSettings.of(shown.config().of(channel).byName());
      add(step.topic(), channel, settings.deadLetterTopic(), step.route());
    }
  }
}
