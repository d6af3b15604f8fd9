package io.herald.broker.redrive;

import static io.herald.protocol.deadletter.DeadLetterTopic.REDRIVE;

import io.herald.broker.Broker;
import io.herald.broker.auth.Caller;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.concurrent.CompletionStage;

/**
 * Keeps guests from consuming default dead-letter topics, whose messages nsqd would have forgotten.
 * The name alone does not decide, because an application may have its own topic {@code a.b.dead}.
 */
public final class DeadLetterGuard {
  /** Why a guest may not consume such a topic. */
  public static final String REASON =
      "guests cannot consume a default dead-letter topic; to allow it, name the topic in the"
          + " channel's dead-letter-topic";

  /** What the settings say about a topic; a later constant overrides an earlier one. */
  private enum Use {
    NONE,
    BY_DEFAULT,
    NAMED
  }

  private DeadLetterGuard() {}

  /** Whether {@link #denies} must be asked. */
  public static boolean appliesTo(Caller caller, TopicName topic) {
    return caller.consumesAsGuest() && DeadLetterTopic.hasDefaultForm(topic.value());
  }

  /**
   * Whether a channel has this topic by default, or has had it, and none has named it. The channel
   * {@code redrive}, which a guest may not delete, outlasts the channel whose dead letters it has.
   */
  public static CompletionStage<Boolean> denies(Broker broker, TopicName topic) {
    CompletionStage<Use> use =
        broker
            .config(topic)
            .thenApply(own -> own.filter(it -> it.channels().contains(REDRIVE)))
            .thenApply(own -> own.isPresent() ? Use.BY_DEFAULT : Use.NONE);
    String name = topic.value();
    for (int dot = name.indexOf('.', 1); dot > 0; dot = name.indexOf('.', dot + 1)) {
      TopicName source = new TopicName(name.substring(0, dot));
      use =
          use.thenCombine(
              broker.config(source),
              (known, shown) -> shown.map(it -> use(topic, source, it, known)).orElse(known));
    }
    return use.thenApply(Use.BY_DEFAULT::equals);
  }

  private static Use use(TopicName topic, TopicName source, ConfigShown shown, Use known) {
    Use use = known;
    for (ChannelName channel : shown.channels()) {
      String named = shown.settings(channel).deadLetterTopic();
      if (use != Use.NAMED && DeadLetterTopic.of(source, channel, named).equals(topic)) {
        use = named.isEmpty() ? Use.BY_DEFAULT : Use.NAMED;
      }
    }
    return use;
  }
}
