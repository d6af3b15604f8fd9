package io.herald.apps.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.apps.api.NodeClient;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.text.TextTable;
import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportService.Status;
import io.herald.broker.imports.ImportService.StoreInfo;
import io.herald.broker.imports.ReadMarkers.Markers;
import io.herald.broker.request.OrderingRules;
import io.herald.common.retry.Retries;
import io.herald.config.RuntimeSettings;
import io.herald.config.TopicSettings;
import io.herald.http.operation.BackupOperations;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.operation.MessageOperations;
import io.herald.http.operation.Operation;
import io.herald.http.operation.ScheduleOperations;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.MessageResponse;
import io.herald.http.response.MessageResponse.ChannelPlace;
import io.herald.http.response.ResponseBodies.Config;
import io.herald.http.response.ResponseBodies.ConfigValue;
import io.herald.http.response.ResponseBodies.Found;
import io.herald.http.response.ResponseBodies.Trace;
import io.herald.node.nsqd.NsqdImport;
import io.herald.persistence.topic.Schedule;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.stream.Collectors;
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
  static final List<String> LIMITS =
      Stream.concat(RATE_LIMITS.stream(), SIZE_LIMITS.stream()).toList();
  private static final String LARGEST_SIZE =
      RuntimeSettings.TOPIC.checkGiven("limit-bytes", Long.toString(1L << 50));
  private static final String WHEN_LIMITED = "when-limited";

  /**
   * A topic that exists.
   *
   * @param messages includes the finished ones that it retains
   * @param tails the next offset of each partition, including the overflow
   * @param bytes the size of each partition, as its limit counts it
   */
  record Existing(
      long messages,
      long held,
      int keyPartitions,
      boolean isOrdered,
      Set<ChannelName> channels,
      Map<Integer, Long> tails,
      Map<Integer, Long> bytes) {
    int partitions() {
      return tails.size() - (tails.containsKey(MessageId.OVERFLOW_PARTITION) ? 1 : 0);
    }

    /** Whether a partition has at least this size, which one of the size limits specifies. */
    boolean reaches(String limit, long size) {
      boolean isOfOverflow = limit.startsWith("overflow");
      return bytes.entrySet().stream()
          .filter(each -> isOfOverflow == (each.getKey() == MessageId.OVERFLOW_PARTITION))
          .anyMatch(each -> each.getValue() >= size);
    }
  }

  /** Some messages of a partition, and the offset at which to continue. */
  record Page(List<MessageResponse> messages, long next) {
    static final long END = Long.MAX_VALUE;
  }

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
    return client.readQuickly(BackupOperations.IMPORT_STORE, StoreInfo.class);
  }

  Markers markers(TopicName topic, int partition, long segment, long event) throws NodeException {
    RequestTarget page =
        at(BackupOperations.IMPORT_MARKERS, topic)
            .with("partition", partition)
            .with("segment", segment)
            .with("event", event);
    return read(page, Markers.class);
  }

  StoreInfo store() throws NodeException {
    return retries.run(this::readStore);
  }

  Optional<Existing> find(TopicName topic) throws NodeException {
    try {
      JsonNode found = retries.run(() -> client.call(at(TopicOperations.DESCRIBE, topic)));
      Map<Integer, Long> tails = new TreeMap<>();
      Map<Integer, Long> bytes = new TreeMap<>();
      for (JsonNode row : found.path("partitions")) {
        tails.put(row.required("partition").asInt(), row.required("next_offset").asLong());
        bytes.put(row.required("partition").asInt(), row.required("bytes").asLong());
      }
      Set<ChannelName> channels = new TreeSet<>();
      for (JsonNode row : found.path("channels")) {
        channels.add(new ChannelName(row.required("channel").asText()));
      }
      return Optional.of(
          new Existing(
              found.required("messages").asLong(),
              found.required("held").asLong(),
              found.required("key_partitions").asInt(),
              found.required("ordered").asBoolean(),
              channels,
              tails,
              bytes));
    } catch (NodeException failure) {
      if (failure.isNotFound()) {
        return Optional.empty();
      }
      throw failure;
    }
  }

  Existing require(TopicName topic) throws NodeException {
    return find(topic).orElseThrow(() -> new NodeException("topic " + topic + " was deleted"));
  }

  Status status(TopicName topic) throws NodeException {
    return read(at(BackupOperations.IMPORT_STATUS, topic), Status.class);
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
        at(TopicOperations.CREATE, topic)
            .with("partition_num", keyed)
            .with("ordered", spec.isOrdered()));
    spreadKeys(topic, keyed);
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

  /** Spreads the keys over this many partitions, unless the topic has more. */
  void spreadKeys(TopicName topic, int partitions) throws NodeException {
    Existing found = require(topic);
    if (found.partitions() <= partitions && found.keyPartitions() < partitions) {
      change(
          at(TopicOperations.EXPAND, topic)
              .with("partition_num", partitions)
              .with("remap-keys", true));
    }
  }

  static Map<String, String> visible(RuntimeSettings known, SettingValues stored) {
    Map<String, String> values = new TreeMap<>(stored.byName());
    values.keySet().removeIf(name -> known.find(name).isEmpty());
    return values;
  }

  /** The limits of a topic that come from an operator, not from a backup or from its restore. */
  Map<String, String> ownLimits(TopicName topic, TopicState backup) throws NodeException {
    Map<String, String> own = settings(topic, Optional.empty());
    own.keySet().retainAll(LIMITS);
    own.entrySet().removeAll(backup.config().topic().byName().entrySet());
    own.values().removeIf(LARGEST_SIZE::equals);
    return own;
  }

  /** Whether a restore has been interrupted after {@link #suspendLimits}. */
  boolean areLimitsSuspended(TopicName topic) throws NodeException {
    Map<String, String> values = settings(topic, Optional.empty());
    return SIZE_LIMITS.stream().map(values::get).anyMatch(LARGEST_SIZE::equals);
  }

  /**
   * Suspends some limits. Each channel gets its own copy of a message, so a backlog that was within
   * the size limit may exceed it now, and clients must not wait for the rate of the restore.
   */
  void suspendLimits(TopicName topic, List<String> names) throws NodeException {
    Map<String, String> none = new TreeMap<>();
    names.forEach(name -> none.put(name, SIZE_LIMITS.contains(name) ? LARGEST_SIZE : ""));
    apply(topic, none);
  }

  /** Sets some limits of a backup, except those that would drop messages or reject publishes. */
  void applyLimits(TopicName topic, TopicState wanted, List<String> names) throws NodeException {
    Existing found = require(topic);
    for (String name : names) {
      String value = wanted.config().topic().byName().getOrDefault(name, "");
      long size = sizeLimit(name, value);
      if ((size > 0 && found.reaches(name, size)) || !applyIfHarmless(topic, name, value)) {
        apply(topic, Map.of(name, ""));
        err.printf(
            "warning: %s is not set, because the topic exceeds it. When the channels"
                + " have caught up, run herald topic config %s %s=%s%n",
            name, topic, name, value);
      }
    }
  }

  /** The bytes that a limit allows in a partition; 0 if it is unset or limits a rate. */
  static long sizeLimit(String name, String value) {
    TopicSettings only = TopicSettings.of(value.isEmpty() ? Map.of() : Map.of(name, value));
    return Math.max(only.limitBytes(), only.overflowLimitBytes());
  }

  private boolean applyIfHarmless(TopicName topic, String name, String value) throws NodeException {
    try {
      apply(topic, Map.of(name, value));
      return true;
    } catch (NodeException failure) {
      if (!failure.needsConfirmation()) {
        throw failure;
      }
      return false;
    }
  }

  void apply(TopicName topic, Map<String, ?> declaration) throws NodeException {
    byte[] body = HeraldJson.MAPPER.valueToTree(declaration).toString().getBytes(UTF_8);
    retries.run(() -> client.call(restored(at(TopicOperations.APPLY, topic)), body));
  }

  /** Lets the node accept values that an earlier release stored, and that are now rejected. */
  private static RequestTarget restored(RequestTarget request) {
    return request.withHeader("Herald-Restored", "true");
  }

  /** Sets the schedules of a backup, except those whose names the topic has; returns how many. */
  int addSchedules(TopicName topic, TopicState backup) throws NodeException {
    Map<String, Schedule> missing = new TreeMap<>(backup.schedules());
    if (!missing.isEmpty()) {
      JsonNode listed = retries.run(() -> client.call(at(ScheduleOperations.LIST, topic)));
      listed.path("schedules").forEach(each -> missing.remove(each.required("name").asText()));
    }
    for (Map.Entry<String, Schedule> each : missing.entrySet()) {
      Schedule schedule = each.getValue();
      RequestTarget request =
          at(ScheduleOperations.SET, topic)
              .with("name", each.getKey())
              .with("cron", schedule.cron())
              .with("zone", schedule.zone())
              .with("this_node", true);
      retries.run(() -> client.call(request, schedule.body().getBytes(UTF_8)));
    }
    return missing.size();
  }

  void pause(TopicName topic, Optional<ChannelName> channel) throws NodeException {
    change(importing(BackupOperations.IMPORT_DECLARE, topic, channel).with("pause", true));
  }

  /** Creates a channel unless it exists. It starts with the next message. */
  void createChannel(TopicName topic, ChannelName channel) throws NodeException {
    change(at(ChannelOperations.CREATE, topic).with("channel", channel));
  }

  /** Creates the missing channels in one step, so that all start with the same message. */
  void createTogether(TopicName topic, Set<ChannelName> channels) throws NodeException {
    apply(topic, Map.of("channels", channels.stream().map(ChannelName::value).toList()));
  }

  /** Creates a channel unless it exists. It starts with the oldest retained message. */
  void createAtOldest(TopicName topic, ChannelName channel) throws NodeException {
    change(importing(BackupOperations.IMPORT_DECLARE, topic, Optional.of(channel)));
  }

  /** The settings that have been set on a topic or channel. */
  Map<String, String> settings(TopicName topic, Optional<ChannelName> channel)
      throws NodeException {
    Map<String, String> values = new TreeMap<>();
    Operation show = channel.isPresent() ? ChannelOperations.SETTINGS : TopicOperations.SETTINGS;
    for (ConfigValue each : read(at(show, topic, channel), Config.class).settings()) {
      each.value().ifPresent(value -> values.put(each.name(), value));
    }
    return values;
  }

  void set(TopicName topic, Optional<ChannelName> channel, Map.Entry<String, String> setting)
      throws NodeException {
    Operation set = channel.isPresent() ? ChannelOperations.CONFIGURE : TopicOperations.CONFIGURE;
    change(restored(at(set, topic, channel).with(setting.getKey(), setting.getValue())));
  }

  /** The retained messages of a partition from an offset on, with whole bodies or with none. */
  Page page(TopicName topic, int partition, long from, boolean withBodies) throws NodeException {
    RequestTarget search =
        at(MessageOperations.SEARCH, topic)
            .with("partition", partition)
            .with("from", "offset:" + from)
            .with("limit", PAGE)
            .with("body", withBodies ? "full" : "none");
    Found found = read(search, Found.class);
    long next = found.isComplete() ? Page.END : found.lookedAt().get(0).answer().nextOffset();
    return new Page(found.messages(), next);
  }

  /** The frames of the messages for all channels, from an offset on; about 1 MiB. */
  byte[] frames(TopicName topic, int partition, long from) throws NodeException {
    RequestTarget request =
        at(MessageOperations.READ, topic)
            .with("partition", partition)
            .with("from", "offset:" + from)
            .with("keys", true);
    return retries.run(
        () -> {
          try (InputStream in = client.open(request, new byte[0], NodeClient.STREAM_TIMEOUT)) {
            return in.readAllBytes();
          } catch (IOException truncated) {
            throw new NodeException("reading topic " + topic + " failed: " + truncated, truncated);
          }
        });
  }

  /** The channels that never receive a message, because they started after it. */
  Set<ChannelName> startingAfter(TopicName topic, String messageId) throws NodeException {
    RequestTarget trace =
        at(MessageOperations.TRACE, topic).with("id", messageId).with("body", "none");
    return read(trace, Trace.class).channels().stream()
        .filter(each -> each.place().state().equals("before_start"))
        .map(ChannelPlace::channel)
        .collect(Collectors.toSet());
  }

  private <T> T read(RequestTarget request, Class<T> type) throws NodeException {
    return client.read(retries.run(() -> client.call(request)), type);
  }

  /**
   * Stores a batch.
   *
   * @param label see {@link MergeProgress}; it is also the deduplication key
   */
  void append(
      TopicName topic,
      Optional<ChannelName> channel,
      int partition,
      Optional<String> label,
      ImportBatch batch)
      throws NodeException {
    RequestTarget request =
        importing(BackupOperations.IMPORT_MESSAGES, topic, channel)
            .with("partition", partition)
            .with("layout", batch.layout().name().toLowerCase(Locale.ROOT))
            .with("origins", batch.hasOrigins() ? "true" : null)
            .with("once", label.orElseGet(() -> runId + "-" + batches++));
    byte[] body = batch.encode();
    retries.run(() -> client.call(request, body));
  }

  /**
   * Tests whether a dead letter of a channel already waits for a redrive.
   *
   * @param onPage runs after each request
   */
  Predicate<DeadLetter> deadLetters(TopicName topic, ChannelName channel, Runnable onPage)
      throws NodeException {
    RequestTarget peek =
        at(MessageOperations.PEEK, topic)
            .with("channel", channel)
            .with("state", "dead")
            .with("body", "none");
    LongStream.Builder found = LongStream.builder();
    long count = 0;
    for (String skip = "0"; skip != null; onPage.run()) {
      RequestTarget request = peek.with("limit", PAGE).with("skip", skip);
      JsonNode page = retries.run(() -> client.call(request));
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

  private RequestTarget importing(
      Operation operation, TopicName topic, Optional<ChannelName> channel) {
    return at(operation, topic, channel).with("site_id", siteId);
  }

  private static RequestTarget at(
      Operation operation, TopicName topic, Optional<ChannelName> channel) {
    return at(operation, topic).with("channel", channel.orElse(null));
  }

  private static RequestTarget at(Operation operation, TopicName topic) {
    return RequestTarget.of(operation).with("topic", topic);
  }

  private void change(RequestTarget request) throws NodeException {
    retries.run(() -> client.call(request));
  }
}
