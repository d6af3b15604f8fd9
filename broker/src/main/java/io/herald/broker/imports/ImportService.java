package io.herald.broker.imports;

import static java.util.concurrent.CompletableFuture.completedFuture;

import akka.Done;
import io.herald.broker.Broker;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.imports.ReadMarkers.Markers;
import io.herald.broker.inspect.DescribePartition;
import io.herald.broker.inspect.DescribePartition.PartitionDescription;
import io.herald.broker.inspect.MessageFilter;
import io.herald.broker.inspect.SearchMessages;
import io.herald.broker.inspect.SearchMessages.SearchFound;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Published;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.seek.SeekTarget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.topic.PartitionOffset;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.Origins;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.message.Timestamps;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.regex.Pattern;
import java.util.stream.LongStream;

/**
 * Receives an import. It uses only ordinary broker requests, so it works on every store and while
 * clients use the same topics (docs/design/backups.md). Every request is safe to repeat. The stages
 * fail with a {@link BrokerException}.
 */
public final class ImportService {
  /** A retry must reach the partition that has seen its deduplication key. */
  private static final int PARTITION = 0;

  /** How far {@link #hasRecent} searches. */
  private static final long RECENT_BYTES = 64 << 20;

  /**
   * The broker treats messages without a publisher as internal, like dead letters, and would let
   * them fill the reserved disk space.
   */
  private static final PublishMetadata PUBLISHER = PublishMetadata.of("import");

  /** Starts the publisher's address of a labeled batch, in which the label replaces the port. */
  public static final String LABEL_PREFIX = "import:";

  private static final Pattern LABEL = Pattern.compile("[\\w.-]+");

  /** What an import needs to know about the node's store. */
  public interface Store {
    /** The ID that all nodes of the store share; empty until this node has joined its cluster. */
    Optional<String> siteId();

    /** The disks that may receive a message; none if Herald does not manage them. */
    default List<Disk> disks() {
      return List.of();
    }

    /** Makes the acknowledged writes survive a power failure, unless they always do. */
    default CompletionStage<Done> sync() {
      return done();
    }
  }

  /**
   * A node's disk.
   *
   * @param name says which disk it is, for the operator
   * @param availableBytes the free space above the node's reserve; empty if it does not respond
   * @param logBytes what its write-ahead logs need in addition to the messages
   */
  public record Disk(String name, Optional<Long> availableBytes, long logBytes) {}

  /**
   * The store's identity and capacity.
   *
   * @param maxMsgSize the largest body that it accepts, in bytes
   * @param keepsOrigins always true; the commands of release 1.1 read it
   * @param listsCancellations likewise
   */
  public record StoreInfo(
      String siteId,
      long maxMsgSize,
      List<Disk> disks,
      boolean keepsOrigins,
      boolean listsCancellations) {}

  /** A channel, or without one the topic itself, whose messages go to all of its channels. */
  public record Target(TopicName topic, Optional<ChannelName> channel) {
    @Override
    public String toString() {
      return channel.map(name -> "channel " + name + " of ").orElse("") + "topic " + topic;
    }
  }

  /**
   * The state of a {@link Target}.
   *
   * @param availableBytes what its topic can receive within {@code limit-bytes}; empty if it has no
   *     limit or does not exist
   * @param incarnation changes each time its topic is created again; 0 if it is unknown
   * @param trimmed whether retention or a size limit has removed any messages of its topic
   */
  public record Status(
      boolean exists,
      boolean paused,
      Optional<Long> availableBytes,
      long incarnation,
      boolean trimmed) {
    private static final Status MISSING = new Status(false, false, Optional.empty(), 0, false);
  }

  private final Broker broker;
  private final Store store;
  private final long maxMsgSize;

  public ImportService(Broker broker, Store store, long maxMsgSize) {
    this.broker = broker;
    this.store = store;
    this.maxMsgSize = maxMsgSize;
  }

  /**
   * Describes the store.
   *
   * @throws BrokerException while this node waits for its cluster
   */
  public StoreInfo describe() {
    String siteId =
        store
            .siteId()
            .orElseThrow(
                () -> new BrokerException(Reason.NOT_AVAILABLE, "this node is still starting"));
    return new StoreInfo(siteId, maxMsgSize, store.disks(), true, true);
  }

  public CompletionStage<Markers> markers(TopicName topic, ReadMarkers page) {
    return broker.ask(topic, page).thenApply(all -> all.as(Markers.class).get(page.partition()));
  }

  public CompletionStage<Status> status(Target target) {
    return status(target, PARTITION);
  }

  private CompletionStage<Status> status(Target target, int partition) {
    return BrokerException.recover(
        broker
            .ask(target.topic, new DescribePartition())
            .thenApply(all -> status(target, all.as(PartitionDescription.class), partition)),
        Reason.TOPIC_NOT_FOUND,
        Status.MISSING);
  }

  private static Status status(Target target, Map<Integer, PartitionDescription> all, int index) {
    PartitionDescription partition = all.get(index);
    if (partition == null) {
      throw new BrokerException(Reason.INVALID, "topic " + target.topic + " has no such partition");
    }
    long limit = partition.settings().limitBytes();
    Optional<Long> available =
        Optional.of(Math.max(0, limit - partition.contents().bytes())).filter(any -> limit > 0);
    boolean trimmed = all.values().stream().anyMatch(PartitionDescription::isTrimmed);
    if (target.channel.isEmpty()) {
      return new Status(true, partition.isPaused(), available, partition.incarnation(), trimmed);
    }
    return partition.contents().channels().stream()
        .filter(each -> each.channel().equals(target.channel.get()))
        .map(each -> new Status(true, each.isPaused(), available, partition.incarnation(), trimmed))
        .findAny()
        .orElse(Status.MISSING);
  }

  /**
   * Creates a target unless it exists. A new channel starts at the topic's oldest message, because
   * publishers may have moved to this broker before its consumers did.
   *
   * @param pauses whether to pause it too; false leaves a pause as it is
   */
  public CompletionStage<Done> declare(Target target, boolean pauses) {
    TopicName topic = target.topic;
    return broker
        .createTopic(topic, 0, false)
        .thenCompose(
            done -> target.channel.map(it -> create(topic, it)).orElseGet(ImportService::done))
        .thenCompose(done -> pauses ? pause(target) : done())
        .thenCompose(done -> store.sync());
  }

  private CompletionStage<Done> create(TopicName topic, ChannelName channel) {
    var create = new CreateChannel(channel, List.of(new PartitionOffset(PARTITION, 0)));
    return BrokerException.recover(
        broker.change(topic, create), Reason.CHANNEL_EXISTS, Done.getInstance());
  }

  private CompletionStage<Done> pause(Target target) {
    return broker.change(
        target.topic,
        target.channel.isPresent()
            ? new PauseChannel(target.channel.get(), true)
            : new PauseTopic(true));
  }

  /**
   * Whether the newest messages of a topic include an appended batch. Unlike deduplication, this
   * has no time limit.
   */
  public CompletionStage<Boolean> hasRecent(TopicName topic, DedupKey key) {
    MessageFilter filter = MessageFilter.storedWith(key);
    return broker
        .ask(
            topic,
            new SearchMessages(
                PARTITION, SeekTarget.BEGINNING, Long.MAX_VALUE, filter, 1, RECENT_BYTES, 0, true))
        .thenApply(all -> !all.as(SearchFound.class).get(PARTITION).hits().isEmpty());
  }

  public CompletionStage<Published> append(Target target, DedupKey key, ImportBatch batch) {
    return append(target, PARTITION, key, PUBLISHER, batch);
  }

  /**
   * Stores a batch in a partition. One from a restore shows its key in the publisher's address, so
   * that a repeated restore can find it for as long as the messages are retained.
   */
  public CompletionStage<Published> append(
      Target target, int partition, String key, ImportBatch batch) {
    boolean isLabeled = batch.layout() != ImportBatch.Layout.PLAIN && LABEL.matcher(key).matches();
    PublishMetadata publisher = isLabeled ? PublishMetadata.of(LABEL_PREFIX + key) : PUBLISHER;
    return append(target, partition, DedupKey.of(key), publisher, batch);
  }

  /**
   * Stores messages for a target that exists, unless they exceed its topic's size limit. The
   * publish limit does not apply. When the stage completes, they survive a power failure.
   *
   * @param partition must exist, and may be the overflow
   * @param key the same for each attempt to store this batch
   */
  private CompletionStage<Published> append(
      Target target, int partition, DedupKey key, PublishMetadata publisher, ImportBatch batch) {
    boolean areDeadLetters = batch.layout() == ImportBatch.Layout.DEAD_LETTERS;
    if (areDeadLetters) {
      requireDiskSpace(batch);
    }
    // Only a message without a publisher and an audience counts as a dead letter.
    PublishMetadata forAll =
        (areDeadLetters ? PublishMetadata.UNKNOWN : publisher).once(key.asAutomatic());
    PublishMetadata metadata = target.channel.map(forAll::to).orElse(forAll);
    FramedMessages messages = framed(batch.messages(), metadata);
    return status(target, partition)
        .thenApply(status -> requireRoom(target, status, batch))
        .thenCompose(
            status ->
                partition == MessageId.OVERFLOW_PARTITION
                    ? broker.publishAdmitted(target.topic, PARTITION, messages.forOverflow())
                    : broker.publishAdmitted(target.topic, partition, messages))
        .thenCompose(
            published -> BrokerException.afterStoring(store.sync()).thenApply(synced -> published));
  }

  private static FramedMessages framed(List<ImportBatch.Message> all, PublishMetadata metadata) {
    Timestamps.Builder timestamps = new Timestamps.Builder();
    Origins.Builder origins = new Origins.Builder();
    Headers.Builder headers = new Headers.Builder();
    for (int n = 0; n < all.size(); n++) {
      ImportBatch.Message each = all.get(n);
      timestamps.add(n, n + 1, Math.max(1, each.timestampNanos()));
      headers.add(Headers.ofFirst(each.headers()).withKey(each.key(), 1), n);
      if (each.origin().isPresent()) {
        origins.add(n, n + 1, each.origin().get());
      }
    }
    long now = NodeClock.millis();
    long[] deferred =
        LongStream.range(0, all.size()).filter(n -> all.get((int) n).isDeferred(now)).toArray();
    long[] delays =
        LongStream.of(deferred).map(n -> Math.max(0, all.get((int) n).dueMillis() - now)).toArray();
    return FramedMessages.of(
            all.stream().map(ImportBatch.Message::body).toList(),
            0,
            metadata.with(headers.build().with(timestamps.build()).with(origins.build())))
        .with(deferred.length == 0 ? Deferrals.NONE : new Deferrals(deferred, delays));
  }

  /** The broker would let dead letters fill the space that is reserved for consumers. */
  private void requireDiskSpace(ImportBatch batch) {
    for (Disk disk : store.disks()) {
      if (disk.availableBytes.filter(available -> available < batch.storedBytes()).isPresent()) {
        throw new BrokerException(Reason.NOT_AVAILABLE, disk.name + " has too little free space");
      }
    }
  }

  /**
   * No consumer would receive the messages of a channel that has been deleted, and a full topic may
   * drop its oldest messages.
   */
  private static Status requireRoom(Target target, Status status, ImportBatch batch) {
    long bytes = batch.storedBytes();
    if (!status.exists) {
      throw target.channel.isPresent() ? BrokerException.noChannel() : BrokerException.noTopic();
    } else if (status.availableBytes.filter(available -> available < bytes).isPresent()) {
      throw new BrokerException(
          Reason.INVALID, "the import would exceed the limit-bytes of topic " + target.topic);
    }
    return status;
  }

  private static CompletionStage<Done> done() {
    return completedFuture(Done.getInstance());
  }
}
