package io.herald.node.site;

import io.herald.broker.Broker;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.config.ChannelSettings;
import io.herald.http.NodeStatus;
import io.herald.http.response.HttpError;
import io.herald.node.store.NodeStore;
import io.herald.persistence.backup.BackupSource;
import io.herald.persistence.backup.Backups;
import io.herald.persistence.backup.Position;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.InputStream;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Queue;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;

/** Serves the backup requests of the HTTP API. Thread-safe and blocking. */
public final class NodeBackups implements NodeStatus.Points {
  private final BackupSource source;
  private final Broker broker;
  private final Backups backups;

  private NodeBackups(BackupSource source, Broker broker, Backups.Site site) {
    this.source = source;
    this.broker = broker;
    this.backups = new Backups(source, site);
  }

  /** {@code site} is empty with Cassandra, and so is the store's source. */
  public static Supplier<NodeStatus.Points> of(
      NodeStore store, Broker broker, Optional<SiteAgreement> site) {
    Backups.Site identity =
        new Backups.Site() {
          @Override
          public String id() {
            return store
                .siteId()
                .orElseThrow(() -> new IllegalStateException("this node is still starting"));
          }

          @Override
          public OptionalLong completedFreeze() {
            return site.orElseThrow().completedFreeze();
          }
        };
    Optional<NodeBackups> backups =
        store.backups().map(source -> new NodeBackups(source, broker, identity));
    return () ->
        backups.orElseThrow(
            () ->
                rejection(
                    "Cassandra has its own backups and replication: use nodetool snapshot while"
                        + " Herald is stopped, or a second data center"));
  }

  public static HttpError rejection(String reason) {
    return new HttpError(409, "NO_BACKUP", reason);
  }

  @Override
  public InputStream open(Set<String> topics) {
    source.checkIsAvailable(); // or a topic whose group has no quorum would only time out
    return backups.open(withDeadLetters(topics));
  }

  /** Also rejects unknown topics, so that a typo does not silently leave a topic out. */
  private Set<String> withDeadLetters(Set<String> topics) {
    Set<String> all = new TreeSet<>(topics);
    for (Queue<String> unread = new ArrayDeque<>(all); !unread.isEmpty(); ) {
      String name = unread.remove();
      Optional<ConfigShown> found = config(name);
      if (found.isEmpty() && topics.contains(name)) {
        throw BrokerException.noTopic();
      }
      for (ChannelName channel : found.map(ConfigShown::channels).orElse(Set.of())) {
        ChannelSettings settings = ChannelSettings.of(found.get().config().of(channel).byName());
        String letters =
            DeadLetterTopic.of(new TopicName(name), channel, settings.deadLetterTopic()).value();
        if (all.add(letters)) {
          unread.add(letters);
        }
      }
    }
    return all;
  }

  private Optional<ConfigShown> config(String topic) {
    if (!TopicName.isValid(topic) || new TopicName(topic).isEphemeral()) {
      return Optional.empty();
    }
    try {
      var answers = broker.ask(new TopicName(topic), new ShowConfig()).toCompletableFuture().join();
      return Optional.of(answers.as(ConfigShown.class).get(0));
    } catch (CompletionException failure) {
      if (BrokerException.hasReason(failure, BrokerException.Reason.TOPIC_NOT_FOUND)) {
        return Optional.empty();
      }
      throw failure;
    }
  }

  @Override
  public InputStream follow(OptionalLong previous, byte[] body) {
    List<Position> positions;
    try {
      positions = Position.decode(body);
    } catch (IllegalArgumentException malformed) {
      throw HttpError.invalid("body: " + malformed.getMessage());
    }
    return backups
        .follow(previous, positions)
        .orElseThrow(
            () ->
                new HttpError(
                    404,
                    "POINT_NOT_FOUND",
                    "this node does not know that point; send all positions"));
  }
}
