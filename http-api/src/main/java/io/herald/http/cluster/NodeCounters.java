package io.herald.http.cluster;

import io.herald.broker.Broker;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.DiskStats;
import io.herald.broker.stats.UnreadableTopic;
import io.herald.config.HeraldVersion;
import io.herald.http.stats.TopicPart;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Optional;

/**
 * The counters of a node, read from its {@code /stats?format=json}. The local node's counters are
 * read directly, because the JSON is large with thousands of topics. Counters that an nsqd lacks
 * are 0. Topics with invalid names are omitted, because anyone can register as an nsqd.
 *
 * @param startTime when the node started, in Unix seconds
 * @param archiveError why requests to the archive are failing; empty if they are not
 * @param incomplete why topics may be missing; empty if none are
 * @param unreadable the topics that the node cannot read, or not all channels of
 */
public record NodeCounters(
    String version,
    String health,
    long startTime,
    List<TopicPart> topics,
    Connections connections,
    Disk disk,
    String archiveError,
    List<String> certificateWarnings,
    String incomplete,
    List<UnreadableTopic> unreadable) {
  public NodeCounters {
    version = version == null ? "" : version;
    archiveError = archiveError == null ? "" : archiveError;
    certificateWarnings = certificateWarnings == null ? List.of() : certificateWarnings;
    incomplete = incomplete == null ? "" : incomplete;
    unreadable =
        unreadable == null
            ? List.of()
            : unreadable.stream()
                .filter(each -> each != null && each.reason() != null && each.topicName() != null)
                .filter(each -> TopicName.isValid(each.topicName()))
                .limit(UnreadableTopic.LISTED_MAX)
                .toList();
    health = health == null ? "OK" : health;
    topics =
        topics == null
            ? List.of()
            : topics.stream()
                .filter(each -> each.topicName() != null && TopicName.isValid(each.topicName()))
                .toList();
    connections = connections == null ? new Connections(null) : connections;
    disk = disk == null ? new Disk(0, 0) : disk;
  }

  /** The connections of publishers and consumers; null from an nsqd or an older release. */
  public record Connections(Long clients) {}

  /** The disk of the data directory; 0 if unknown. */
  public record Disk(long freeBytes, long minFreeBytes) {}

  public static NodeCounters of(Broker broker) {
    String incomplete = broker.incompleteReason(Optional.empty()).orElse("");
    BrokerStats stats = broker.stats();
    DiskStats disk = stats.disk();
    return new NodeCounters(
        HeraldVersion.NSQ_VERSION,
        broker.rejectionReason().map(reason -> "NOK - " + reason).orElse("OK"),
        stats.startedAt().getEpochSecond(),
        stats.loadedTopics().stream().map(TopicPart::of).toList(),
        new Connections((long) stats.clientConnections().size()),
        new Disk(disk.freeBytes(), disk.minFreeBytes()),
        stats.archive().error().orElse(""),
        stats.certificateWarnings(),
        incomplete,
        stats.unreadable(any -> true));
  }
}
