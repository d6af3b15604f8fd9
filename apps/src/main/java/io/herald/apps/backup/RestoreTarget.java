package io.herald.apps.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.apps.api.NodeClient;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.text.TextTable;
import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportService.StoreInfo;
import io.herald.broker.request.OrderingRules;
import io.herald.common.retry.Retries;
import io.herald.config.RuntimeSettings;
import io.herald.http.response.HeraldJson;
import io.herald.node.nsqd.NsqdImport;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.Priority;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.PrintStream;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * The running node or cluster into which a topic is restored. Every request is safe to repeat, and
 * is repeated during a failover.
 */
final class RestoreTarget {
  private static final int PAGE = 1000;

  /** Comparing a channel's dead letters takes 16 bytes of heap for each. */
  private static final int DEAD_LETTERS_MAX = 5_000_000;

  private static final List<String> RATE_LIMITS = List.of("publish-rate", "publish-byte-rate");
  private static final List<String> SIZE_LIMITS = List.of("limit-bytes", "overflow-limit-bytes");
  private static final String LARGEST_SIZE = Long.toString(1L << 50);
  private static final String WHEN_LIMITED = "when-limited";

  /** A topic that exists; {@code messages} includes the finished ones that it retains. */
  record Existing(long messages, long held, int partitions, int keyPartitions, boolean isOrdered) {}

  private final NodeClient client;
  private final PrintStream err;
  private final String siteId;
  private final String runId = UUID.randomUUID().toString();
  private final Retries retries;
  private long batches;

  /** Fails at once if no node is reachable. */
  RestoreTarget(NodeClient client, PrintStream err) throws NodeException {
    this.client = client;
    this.err = err;
    this.retries =
        new Retries(
            NsqdImport.RETRY_TIMEOUT,
            failure -> failure instanceof NodeException known && known.isTemporary(),
            err::println,
            System::nanoTime,
            LockSupport::parkNanos);
    this.siteId = readStore().siteId();
  }

  private StoreInfo readStore() throws NodeException {
    return client.read(client.get(RequestTarget.of("/import/store")), StoreInfo.class);
  }

  StoreInfo store() throws NodeException {
    return retries.run(this::readStore);
  }

  Optional<Existing> find(TopicName topic) throws NodeException {
    try {
      JsonNode found = retries.run(() -> client.search(at("/topic/describe", topic)));
      int partitions = 0;
      for (JsonNode row : found.path("partitions")) {
        partitions += row.path("priority").asText().equals(Priority.LOW.toString()) ? 0 : 1;
      }
      return Optional.of(
          new Existing(
              found.required("messages").asLong(),
              found.required("held").asLong(),
              partitions,
              found.required("key_partitions").asInt(),
              found.required("ordered").asBoolean()));
    } catch (NodeException failure) {
      if (failure.isNotFound()) {
        return Optional.empty();
      }
      throw failure;
    }
  }

  /** Why an existing topic cannot keep the order of a backup's messages; empty if it can. */
  static Optional<String> conflict(Existing found, TopicState wanted) {
    TopicSpec spec = wanted.spec();
    if (found.isOrdered() != spec.isOrdered()) {
      return Optional.of(found.isOrdered() ? "is ordered" : "is not ordered");
    }
    boolean needsOne = OrderingRules.needsOnePartition(wanted.config().channels());
    boolean movesKeys =
        found.keyPartitions() != spec.keyPartitions() && found.partitions() > spec.keyPartitions();
    return (needsOne && found.partitions() > 1) || (movesKeys && OrderingRules.ordersByKey(wanted))
        ? Optional.of("has " + TextTable.count(found.partitions(), "partition"))
        : Optional.empty();
  }

  /** Creates a topic with its partitions, channels and settings, and pauses the channels. */
  void create(TopicName topic, TopicState wanted) throws NodeException {
    TopicSpec spec = wanted.spec();
    // Partitions that were added without moving keys are added last, when the order is configured.
    int keyed = spec.keyPartitions();
    change(
        at("/topic/create", topic).with("partition_num", keyed).with("ordered", spec.isOrdered()));
    if (find(topic)
        .filter(it -> it.partitions() <= keyed && it.keyPartitions() < keyed)
        .isPresent()) {
      change(
          at("/topic/partition/expand", topic)
              .with("partition_num", keyed)
              .with("remap-keys", true));
    }
    Map<String, Object> declaration =
        new TreeMap<>(visible(RuntimeSettings.TOPIC, wanted.config().topic()));
    if (spec.hasOverflow()) { // it remains after this setting is changed
      apply(topic, Map.of(WHEN_LIMITED, "overflow"));
      declaration.putIfAbsent(WHEN_LIMITED, "");
    }
    Map<String, Object> channels = new TreeMap<>();
    for (ChannelName each : wanted.channels()) {
      channels.put(each.value(), visible(RuntimeSettings.CHANNEL, wanted.config().of(each)));
    }
    declaration.putAll(Map.of("partitions", spec.partitions(), "channels", channels));
    apply(topic, declaration);
    for (ChannelName each : wanted.channels()) {
      if (wanted.settings(each).paused()) {
        pause(topic, Optional.of(each));
      }
    }
  }

  private static Map<String, String> visible(RuntimeSettings known, SettingValues stored) {
    Map<String, String> values = new TreeMap<>(stored.byName());
    values.keySet().removeIf(name -> known.find(name).isEmpty());
    return values;
  }

  /**
   * Suspends the limits. Each channel gets its own copy of a message, so a backlog that was within
   * the size limit may exceed it now, and clients must not wait for the rate of the restore.
   */
  void suspendLimits(TopicName topic) throws NodeException {
    Map<String, String> none = new TreeMap<>();
    RATE_LIMITS.forEach(name -> none.put(name, ""));
    SIZE_LIMITS.forEach(name -> none.put(name, LARGEST_SIZE));
    apply(topic, none);
  }

  /** Sets the limits of a backup, except those that would drop restored messages. */
  void applyLimits(TopicName topic, TopicState wanted) throws NodeException {
    Map<String, String> values = wanted.config().topic().byName();
    for (String name : Stream.concat(RATE_LIMITS.stream(), SIZE_LIMITS.stream()).toList()) {
      try {
        apply(topic, Map.of(name, values.getOrDefault(name, "")));
      } catch (NodeException failure) {
        if (!failure.needsConfirmation()) {
          throw failure;
        }
        apply(topic, Map.of(name, ""));
        err.printf(
            "warning: %s is not set, because it would drop restored messages. When the channels"
                + " have caught up, run herald topic config %s %s=%s%n",
            name, topic, name, values.get(name));
      }
    }
  }

  private void apply(TopicName topic, Map<String, ?> declaration) throws NodeException {
    byte[] body = HeraldJson.MAPPER.valueToTree(declaration).toString().getBytes(UTF_8);
    retries.run(() -> client.change(at("/topic/apply", topic), body));
  }

  void pause(TopicName topic, Optional<ChannelName> channel) throws NodeException {
    change(importing("declare", topic, channel).with("pause", true));
  }

  /** Creates a channel unless it exists. It starts with the next message. */
  void createChannel(TopicName topic, ChannelName channel) throws NodeException {
    change(at("/channel/create", topic).with("channel", channel));
  }

  void append(TopicName topic, Optional<ChannelName> channel, int partition, ImportBatch batch)
      throws NodeException {
    RequestTarget request =
        importing("messages", topic, channel)
            .with("partition", partition)
            .with("layout", batch.layout().name().toLowerCase(Locale.ROOT))
            .with("once", runId + "-" + batches++);
    byte[] body = batch.encode();
    retries.run(() -> client.change(request, body));
  }

  /**
   * Tests whether a dead letter of a channel already waits for a redrive.
   *
   * @param onPage runs after each request
   */
  Predicate<DeadLetter> deadLetters(TopicName topic, ChannelName channel, Runnable onPage)
      throws NodeException {
    RequestTarget peek =
        at("/channel/peek", topic)
            .with("channel", channel)
            .with("state", "dead")
            .with("body", "none");
    LongStream.Builder found = LongStream.builder();
    long count = 0;
    for (String skip = "0"; skip != null; onPage.run()) {
      RequestTarget request = peek.with("limit", PAGE).with("skip", skip);
      JsonNode page = retries.run(() -> client.search(request));
      count += page.path("messages").size();
      if (!page.path("unreadable").isEmpty()) {
        throw new NodeException(
            "the dead letters of channel "
                + channel
                + " cannot be read from the archive; see herald status");
      } else if (count > DEAD_LETTERS_MAX) {
        throw new NodeException(
            "channel %s has more than %d dead letters; discard them, and those of the backup are restored"
                .formatted(channel, DEAD_LETTERS_MAX));
      }
      for (JsonNode each : page.path("messages")) {
        Instant at = Instant.parse(each.required("dead_lettered_at").asText());
        found.add(fingerprint(each.required("id").asText(), at));
      }
      skip = page.path("more").asBoolean() ? page.path("next").asText() : null;
    }
    long[] all = found.build().toArray();
    Arrays.sort(all);
    return it -> Arrays.binarySearch(all, fingerprint(MessageId.toString(it.id()), it.at())) >= 0;
  }

  /** The ID of the dead letter itself would differ after an earlier restore. */
  private static long fingerprint(String originalId, Instant deadLetteredAt) {
    return DedupKey.of(originalId + " " + deadLetteredAt.toEpochMilli()).low();
  }

  private RequestTarget importing(String action, TopicName topic, Optional<ChannelName> channel) {
    return at("/import/" + action, topic)
        .with("channel", channel.orElse(null))
        .with("site_id", siteId);
  }

  private static RequestTarget at(String path, TopicName topic) {
    return RequestTarget.of(path).with("topic", topic);
  }

  private void change(RequestTarget request) throws NodeException {
    retries.run(() -> client.change(request));
  }
}
