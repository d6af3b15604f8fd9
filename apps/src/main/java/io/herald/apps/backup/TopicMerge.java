package io.herald.apps.backup;

import io.herald.apps.api.NodeException;
import io.herald.apps.backup.RestoreTarget.Existing;
import io.herald.apps.text.TextTable;
import io.herald.broker.request.OrderingRules;
import io.herald.config.OrderBy;
import io.herald.config.RuntimeSettings;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.PrintStream;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * Gives a topic that clients have created again the channels, settings and partitions of a backup.
 * It only adds: what has been set since stays, and a change that the node rejects or that would
 * discard messages becomes a warning. Every step is safe to repeat.
 */
record TopicMerge(RestoreTarget target, TopicName name, TopicState backup, PrintStream err) {
  private static final String ORDER_BY = "order-by";

  /** The channels come first, because they keep retention from deleting the new messages. */
  void prepare(Existing found, MergeProgress progress) throws NodeException {
    addChannels(found);
    long copies = 0;
    for (int partition : target.require(name).tails().keySet()) {
      copies +=
          new MissedMessages(target, name, backup, progress, new CanceledReminders(target, name))
              .copy(partition);
    }
    if (copies > 0) {
      err.printf(
          "copied %s to channels that were created again too late for them%n",
          TextTable.count(copies, "new message"));
    }
    for (ChannelName channel : backup.channels()) {
      configure(channel, found);
    }
    addPartitions();
    configureTopic();
    warnAboutOrder(found);
  }

  private void addChannels(Existing found) throws NodeException {
    if (found.channels().stream().allMatch(ChannelName::isEphemeral)) {
      target.createTogether(name, backup.channels()); // the first one takes the waiting messages
    }
    for (ChannelName channel : backup.channels()) {
      target.createAtOldest(name, channel);
    }
  }

  private void configure(ChannelName channel, Existing found) throws NodeException {
    Map<String, String> wanted =
        RestoreTarget.visible(RuntimeSettings.CHANNEL, backup.config().of(channel));
    if (backup.spec().isOrdered() && !found.isOrdered()) {
      wanted.putIfAbsent(ORDER_BY, OrderBy.PARTITION.toString());
    }
    add(Optional.of(channel), wanted);
    if (backup.settings(channel).paused()) {
      target.pause(name, Optional.of(channel));
      err.printf("paused channel %s, as in the backup%n", channel);
    }
  }

  /** The node keeps keys in place if a channel is ordered, so that new messages stay in order. */
  private void addPartitions() throws NodeException {
    TopicSpec spec = backup.spec();
    Existing found = target.require(name);
    if (found.messages() == 0) {
      attempt("the keys are not remapped", () -> target.spreadKeys(name, spec.keyPartitions()));
    }
    if (found.partitions() < spec.partitions()) {
      attempt(
          "no partitions are added",
          () -> target.apply(name, Map.of("partitions", spec.partitions())));
    }
  }

  /** The limits are set after the messages have been restored. */
  private void configureTopic() throws NodeException {
    Map<String, String> wanted =
        RestoreTarget.visible(RuntimeSettings.TOPIC, backup.config().topic());
    wanted.keySet().removeAll(RestoreTarget.LIMITS);
    Set<String> own = target.ownLimits(name, backup).keySet();
    if (own.contains("limit-bytes")) { // it was not chosen with drop-oldest in mind
      wanted.remove("when-full");
    }
    if (own.contains("overflow-limit-bytes")) {
      wanted.remove("overflow-when-full");
    }
    add(Optional.empty(), wanted);
  }

  private void add(Optional<ChannelName> channel, Map<String, String> wanted) throws NodeException {
    Map<String, String> missing = new TreeMap<>(wanted);
    missing.keySet().removeAll(target.settings(name, channel).keySet());
    for (Map.Entry<String, String> each : missing.entrySet()) {
      String where = channel.map(it -> "channel " + it).orElse("topic " + name);
      attempt(each + " is not set on " + where, () -> target.set(name, channel, each));
    }
  }

  private interface Change {
    void apply() throws NodeException;
  }

  private void attempt(String otherwise, Change change) throws NodeException {
    try {
      change.apply();
    } catch (NodeException failure) {
      if (failure.needsConfirmation()) {
        err.printf("warning: %s, because that would discard new messages%n", otherwise);
      } else if (failure.isInvalid()) {
        err.printf("warning: %s: %s%n", otherwise, failure.getMessage());
      } else {
        throw failure;
      }
    }
  }

  private void warnAboutOrder(Existing before) throws NodeException {
    if (before.isOrdered() != backup.spec().isOrdered()) {
      err.printf(
          "warning: topic %s stays %s, unlike in the backup%n",
          name, before.isOrdered() ? "ordered" : "unordered, with ordered channels");
    }
    if (before.messages() > 0
        && backup.channels().stream().anyMatch(each -> backup.orderBy(each).isSet())) {
      err.println("warning: ordered channels get the restored messages after the newer ones");
    }
    int keyed = target.require(name).keyPartitions();
    if (OrderingRules.ordersByKey(backup) && keyed < backup.spec().keyPartitions()) {
      err.printf(
          "warning: to keep their order, keys stay on %s. To spread them, stop the publishers, let"
              + " the channels drain, and expand the topic with --remap-keys%n",
          TextTable.count(keyed, "partition"));
    }
  }
}
