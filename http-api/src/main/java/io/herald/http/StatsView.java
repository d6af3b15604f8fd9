package io.herald.http;

import static io.herald.broker.stats.Count.*;
import static io.herald.broker.stats.Count.BLOCKED_DEPTH;
import static io.herald.broker.stats.Count.GAVE_UP;
import static io.herald.broker.stats.Count.GAVE_UP_AT;

import com.fasterxml.jackson.core.JsonGenerator;
import io.herald.broker.auth.Caller;
import io.herald.broker.limit.TopicTraffic;
import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.Backlog;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.ClientAuth;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.stats.ConnectionCounters;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.DiskStats;
import io.herald.broker.stats.LatencyWindow;
import io.herald.broker.stats.MemoryStats;
import io.herald.broker.stats.PartitionedCounts;
import io.herald.broker.stats.TopicStats;
import io.herald.broker.stats.Transport;
import io.herald.broker.stats.UnreadableTopic;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.text.Printable;
import io.herald.config.HeraldVersion;
import io.herald.http.diagnosis.ChannelPart;
import io.herald.http.diagnosis.ChannelState;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.ResponseBuffer;
import io.herald.http.route.QueryParameters;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;

/**
 * Selects the counters for a /stats request, by nsqd's rules.
 *
 * @param topic the topic to show; empty for all topics
 * @param channel the channel to show; empty for all channels
 * @param includeClients whether clients are listed, not only counted
 * @param includeMemory whether memory statistics are included
 * @param caller the sender of the request. If it is limited to some topics, other topics and their
 *     producers are omitted
 */
record StatsView(
    BrokerStats stats,
    String topic,
    String channel,
    boolean includeClients,
    boolean includeMemory,
    Caller caller) {

  static StatsView of(BrokerStats stats, QueryParameters query, Caller caller) {
    return new StatsView(
        stats,
        query.find("topic").orElse(""),
        query.find("channel").orElse(""),
        query.flag("include_clients", true),
        query.flag("include_mem", true),
        caller);
  }

  /**
   * The selected topics; empty if the requested topic is unknown. Omits topics without the
   * requested channel.
   */
  Optional<Collection<TopicStats>> topics() {
    if (topic.isEmpty()) {
      return Optional.of(withChannel(visible()));
    }
    return named()
        .map(stats.topics()::get)
        .filter(found -> !found.isLoading())
        .map(found -> withChannel(List.of(found)));
  }

  /** The requested topic, if the caller may see it. */
  Optional<TopicName> named() {
    return Optional.of(topic)
        .filter(name -> TopicName.isValid(name) && caller.mayUse(name))
        .map(TopicName::new);
  }

  /** The selected topics that cannot be read. */
  List<UnreadableTopic> unreadable() {
    return stats.unreadable(this::selects).stream()
        .map(each -> caller.isLimited() ? each.withoutDetails() : each)
        .toList();
  }

  private Collection<TopicStats> visible() {
    Collection<TopicStats> all = stats.loadedTopics();
    return caller.isLimited()
        ? all.stream().filter(each -> caller.mayUse(each.name().value())).toList()
        : all;
  }

  Collection<ChannelStats> channels(TopicStats of) {
    return channel.isEmpty()
        ? of.channels().values()
        : Optional.ofNullable(of.channels().get(new ChannelName(channel))).stream().toList();
  }

  /** The selected channels, as this node alone sees them. */
  List<ChannelState> states(String node) {
    List<ChannelState> states = new ArrayList<>();
    for (TopicStats each : topics().orElse(List.of())) {
      for (ChannelStats one : channels(each)) {
        Map<String, ChannelPart> parts = Map.of(node, ChannelPart.of(each, one));
        states.add(new ChannelState(each.name().value(), parts, ChannelState.Coverage.ONE_NODE));
      }
    }
    return states;
  }

  /**
   * Connections that have published. If the requested topic does not run here, only those that have
   * published to it.
   */
  List<ClientStats> producers() {
    if (!includeClients) {
      return List.of();
    }
    boolean isFiltered = caller.isLimited() || topics().isEmpty();
    return stats.connections().stream()
        .filter(
            client -> !(isFiltered ? published(client) : client.published().entrySet()).isEmpty())
        .toList();
  }

  /** The number of messages that the client has published to each requested topic. */
  List<Map.Entry<TopicName, AtomicLong>> published(ClientStats client) {
    return client.published().entrySet().stream()
        .filter(entry -> selects(entry.getKey().value()))
        .toList();
  }

  /** Whether the caller may see a client's deliveries. A producer may consume another topic. */
  boolean showsDeliveries(ClientStats client) {
    return client.consumed().map(from -> caller.mayUse(from.topic().value())).orElse(true);
  }

  /** The selected topics that have a publish limit, even if their partitions run elsewhere. */
  List<TopicTraffic> limited() {
    return stats.traffic().withCounts().stream()
        .filter(each -> selects(each.name().value()))
        .toList();
  }

  /** Whether the request is for this topic, and the caller may see it. */
  boolean selects(String name) {
    return (topic.isEmpty() || name.equals(topic)) && caller.mayUse(name);
  }

  private Collection<TopicStats> withChannel(Collection<TopicStats> all) {
    if (channel.isEmpty()) {
      return all;
    }
    if (!ChannelName.isValid(channel)) {
      return List.of();
    }
    ChannelName name = new ChannelName(channel);
    return all.stream().filter(one -> one.channels().containsKey(name)).toList();
  }

  /** /stats?format=json: nsqd's fields, names and order (nsqd, stats.go and client_v2.go). */
  record StatsJson(StatsView view, JsonGenerator json) {
    static byte[] write(StatsView view, String health, Optional<String> incomplete) {
      return HeraldJson.write(json -> new StatsJson(view, json).write(health, incomplete));
    }

    private void write(String health, Optional<String> incomplete) throws IOException {
      json.writeStartObject();
      json.writeStringField("version", HeraldVersion.NSQ_VERSION);
      json.writeStringField("health", health);
      json.writeNumberField("start_time", view.stats().startedAt().getEpochSecond());
      if (view.stats().isLoading()) {
        json.writeBooleanField("loading", true);
      }
      if (incomplete.isPresent()) {
        json.writeStringField("incomplete", incomplete.get());
      }
      writeArray("topics", view.topics(), this::writeTopic);
      if (view.includeMemory()) {
        json.writeObjectField("memory", MemoryStats.read());
      }
      writeArray("producers", unlessEmpty(view.producers()), this::writeClient);
      writeConnections(view.stats().connectionCounters());
      writeDisk(view.stats().disk());
      List<TopicTraffic> limited = view.limited();
      if (!limited.isEmpty()) {
        writeArray("publish_limits", Optional.of(limited), this::writeLimit);
      }
      Optional<String> archiveError = view.stats().archive().error();
      if (archiveError.isPresent()) {
        json.writeStringField(
            "archive_error",
            view.caller().isLimited() ? ArchiveStats.UNSPECIFIC_ERROR : archiveError.get());
      }
      writeCertificateWarnings();
      List<UnreadableTopic> unreadable = view.unreadable();
      if (!unreadable.isEmpty()) {
        json.writeObjectField("unreadable", unreadable);
      }
      json.writeEndObject();
    }

    /** A tenant may not see the node's files. */
    private void writeCertificateWarnings() throws IOException {
      List<String> warnings = view.stats().certificateWarnings();
      if (!warnings.isEmpty() && !view.caller().isLimited()) {
        json.writeObjectField("certificate_warnings", warnings);
      }
    }

    private void writeLimit(TopicTraffic topic) throws IOException {
      TopicTraffic.Counts counts = topic.counts();
      json.writeStringField("topic_name", topic.name().value());
      json.writeNumberField("delayed_count", counts.delayedCount());
      json.writeNumberField("rejected_count", counts.rejectedCount());
      json.writeNumberField("overflowed_count", counts.overflowedCount());
    }

    /** Adds the connection counters, which nsqd does not have, after all of nsqd's fields. */
    private void writeConnections(ConnectionCounters counters) throws IOException {
      json.writeObjectFieldStart("connections");
      json.writeNumberField("open", counters.open());
      json.writeNumberField("clients", view.stats().clientConnections().size());
      json.writeNumberField("rejected_total", counters.rejections().total(Reason.CONNECTION_LIMIT));
      json.writeNumberField(
          "rejected_per_address", counters.rejections().total(Reason.ADDRESS_LIMIT));
      json.writeNumberField("failed_handshakes", counters.rejections().total(Reason.TLS_HANDSHAKE));
      json.writeNumberField(
          "first_command_timeouts", counters.rejections().total(Reason.SLOW_REQUEST));
      json.writeEndObject();
    }

    /** Adds the disk of the data directory, if the node stores its messages there. */
    private void writeDisk(DiskStats disk) throws IOException {
      if (disk.minFreeBytes() > 0) {
        json.writeObjectFieldStart("disk");
        json.writeNumberField("free_bytes", disk.freeBytes());
        json.writeNumberField("min_free_bytes", disk.minFreeBytes());
        json.writeNumberField("early_deleted_bytes", disk.earlyDeletedBytes());
        var compression = disk.compression();
        json.writeNumberField("compression_input_bytes", compression.originalBytes());
        json.writeNumberField("compression_output_bytes", compression.compressedBytes());
        json.writeNumberField("compression_pending_bytes", compression.pendingBytes());
        json.writeEndObject();
      }
    }

    private void writeTopic(TopicStats topic) throws IOException {
      json.writeStringField("topic_name", topic.name().value());
      writeArray("channels", Optional.of(view.channels(topic)), each -> writeChannel(topic, each));
      write(topic, DEPTH);
      json.writeNumberField(Count.BACKEND_DEPTH.field(), topic.backendDepth());
      long messages = topic.total(MESSAGES);
      json.writeNumberField(MESSAGES.field(), messages);
      write(topic, MESSAGE_BYTES);
      json.writeBooleanField("paused", topic.paused());
      writeLatency("e2e_processing_latency", topic.latency());
      json.writeNumberField("partitions", topic.partitionCount()); // not in nsqd
      write(topic, STORED_BYTES, DISK_BYTES, ARCHIVED_BYTES);
      writeIfPositive("total_partitions", topic.totalPartitions());
      writeIfPositive(INHERITED.field(), topic.inherited(messages));
      if (topic.ordered()) {
        json.writeBooleanField("ordered", true);
      }
    }

    private void writeChannel(TopicStats topic, ChannelStats channel) throws IOException {
      Map<Long, ClientStats> clients = channel.clientsById();
      long messages = channel.total(MESSAGES);
      json.writeStringField("channel_name", channel.name().value());
      long depth = channel.total(DEPTH);
      long blocked = Math.min(depth, channel.total(BLOCKED_DEPTH)); // not updated atomically
      json.writeNumberField(DEPTH.field(), depth - blocked);
      json.writeNumberField(
          Count.BACKEND_DEPTH.field(), Math.max(0, channel.backendDepth() - blocked));
      write(channel, IN_FLIGHT, DEFERRED);
      json.writeNumberField(MESSAGES.field(), messages);
      writeUnlessZero(channel, ZONE_LOCAL, REGION_LOCAL, GLOBAL); // as in the next nsqd release
      for (Count count : CHANNEL_COUNTERS) {
        write(channel, count);
      }
      json.writeNumberField("client_count", clients.size());
      writeArray(
          "clients",
          view.includeClients() ? Optional.of(clients.values()) : Optional.empty(),
          this::writeClient);
      json.writeBooleanField("paused", channel.paused());
      writeLatency("e2e_processing_latency", channel.latency());
      writeChannelExtensions(topic, channel, blocked);
      writeIfPositive(INHERITED.field(), channel.inherited(messages));
      if (topic.totalPartitions() > 0 && !clients.isEmpty()) {
        json.writeObjectField(ChannelPart.CLIENT_IDS, clients.keySet());
      }
    }

    private void writeIfPositive(String name, long value) throws IOException {
      if (value > 0) {
        json.writeNumberField(name, value);
      }
    }

    /** Adds the fields of a channel that nsqd does not have. */
    private void writeChannelExtensions(TopicStats topic, ChannelStats channel, long blocked)
        throws IOException {
      write(channel, DROPPED, DEAD_LETTERED, EXPIRED, GAVE_UP, FINISHED, OLDEST);
      json.writeNumberField(Count.BACKLOG_BYTES.field(), topic.backlogBytes(channel));
      if (channel.hasOverflow()) {
        json.writeNumberField(Count.OVERFLOW_DEPTH.field(), channel.overflowDepth());
      }
      writeIfPositive(BLOCKED_DEPTH.field(), blocked);
      writeUnlessZero(channel, GAVE_UP_AT, EXPIRES);
      LatencyWindow.Summary delays = channel.finishDelays.read(NodeClock.monotonicNanos());
      if (delays.count() > 0) {
        writeLatency("finish_delay", delays);
      }
      if (channel.orderBy().isSet()) {
        json.writeStringField("order_by", channel.orderBy().toString());
        write(channel, OF_ORDERING.toArray(Count[]::new));
        write(channel, UNKEYED);
      }
      Optional<Backlog> backlog = channel.backlog();
      if (backlog.isPresent()) {
        json.writeObjectField("backlog", backlog.get());
      }
    }

    /** Writes an array, or null if there is none. */
    private <T> void writeArray(
        String name, Optional<? extends Collection<T>> all, Element<T> element) throws IOException {
      if (all.isEmpty()) {
        json.writeNullField(name);
        return;
      }
      json.writeArrayFieldStart(name);
      for (T each : all.get()) {
        json.writeStartObject();
        element.writeFields(each);
        json.writeEndObject();
      }
      json.writeEndArray();
    }

    private interface Element<T> {
      void writeFields(T element) throws IOException;
    }

    private static <T> Optional<List<T>> unlessEmpty(List<T> list) {
      return list.isEmpty() ? Optional.empty() : Optional.of(list);
    }

    private void writeClient(ClientStats client) throws IOException {
      ClientIdentity identity = client.identity();
      Transport transport = client.transport();
      json.writeStringField("client_id", identity.clientId());
      json.writeStringField("hostname", identity.hostname());
      json.writeStringField("version", "V2");
      json.writeStringField("remote_address", client.remoteAddress());
      json.writeNumberField("state", client.phase().statsCode());
      boolean isShown = view.showsDeliveries(client);
      for (Count count : List.of(READY, IN_FLIGHT, MESSAGES, FINISHED, REQUEUED)) {
        json.writeNumberField(count.field(), isShown ? client.total(count) : 0);
      }
      if (isShown && client.value(Count.SLOW) > 0) {
        json.writeBooleanField(Count.SLOW.field(), true);
      }
      json.writeNumberField("connect_ts", client.connectedAt().getEpochSecond());
      json.writeNumberField("sample_rate", identity.sampleRate());
      json.writeBooleanField("deflate", transport.deflate());
      json.writeBooleanField("snappy", transport.snappy());
      json.writeStringField("user_agent", identity.userAgent());
      writeAuth(client.auth());
      json.writeStringField("topology_zone", identity.topologyZone());
      json.writeStringField("topology_region", identity.topologyRegion());
      var published = view.published(client);
      if (!published.isEmpty()) {
        writeArray("pub_counts", Optional.of(published), this::writePublished);
      }
      writeTls(transport);
    }

    /** Writes a client's authentication details, omitting empty fields as nsqd does. */
    private void writeAuth(ClientAuth auth) throws IOException {
      if (auth.authed()) {
        json.writeBooleanField("authed", true);
      }
      if (!auth.identity().isEmpty()) {
        json.writeStringField("auth_identity", auth.identity());
      }
      if (!auth.identityUrl().isEmpty()) {
        json.writeStringField("auth_identity_url", auth.identityUrl());
      }
    }

    /**
     * Writes a producer's count for one topic. Herald lists every topic, whereas nsqd shows only
     * one, chosen at random.
     */
    private void writePublished(Map.Entry<TopicName, AtomicLong> entry) throws IOException {
      json.writeStringField("topic", entry.getKey().value());
      json.writeNumberField("count", entry.getValue().get());
    }

    private void writeTls(Transport transport) throws IOException {
      json.writeBooleanField("tls", transport.tls());
      json.writeStringField("tls_cipher_suite", transport.cipherSuite());
      json.writeStringField("tls_version", transport.tlsVersion());
      json.writeStringField("tls_negotiated_protocol", transport.negotiatedProtocol());
      json.writeBooleanField("tls_negotiated_protocol_is_mutual", transport.mutual());
    }

    private void writeUnlessZero(ChannelStats channel, Count... counts) throws IOException {
      for (Count count : counts) {
        if (channel.value(count) > 0) {
          write(channel, count);
        }
      }
    }

    private void write(PartitionedCounts of, Count... counts) throws IOException {
      for (Count count : counts) {
        json.writeNumberField(count.field(), of.total(count));
      }
    }

    /** Writes the latency object. It is always present, because nsqadmin crashes without it. */
    private void writeLatency(String name, LatencyWindow.Summary latency) throws IOException {
      json.writeObjectFieldStart(name);
      json.writeNumberField("count", latency.count());
      writeArray(
          "percentiles",
          unlessEmpty(latency.percentiles()),
          percentile -> {
            json.writeNumberField("quantile", percentile.quantile());
            json.writeNumberField("value", percentile.nanos());
          });
      json.writeEndObject();
    }
  }

  /**
   * The text format of /stats: nsqd's lines and columns (nsqd, printStats and
   * ClientV2Stats.String).
   */
  record StatsText(StatsView view, Instant now, ResponseBuffer out) {
    private static final long NANOS_OF_MINUTE = 60_000_000_000L;

    static byte[] write(StatsView view, String health, Optional<String> incomplete, Instant now) {
      try (ResponseBuffer out = new ResponseBuffer()) {
        new StatsText(view, now, out).write(health, incomplete);
        return out.toByteArray();
      }
    }

    private void write(String health, Optional<String> incomplete) {
      Instant start = view.stats().startedAt();
      line("nsqd v%s (Herald %s)", HeraldVersion.NSQ_VERSION, HeraldVersion.HERALD_VERSION);
      line("start_time %s", start.truncatedTo(ChronoUnit.SECONDS));
      line("uptime %s", goText(Duration.between(start, now)));
      line("\nHealth: %s", health);
      incomplete.ifPresent(reason -> line("\nIncomplete: %s", reason));
      view.unreadable().forEach(each -> line("   %s", each.reason()));
      if (view.includeMemory()) {
        line("\nMemory:");
        MemoryStats.read().forEach((name, value) -> line("   %-25s\t%d", name, value));
      }
      writeTopics(view.topics().orElse(List.of()));
      writeProducers(view.producers());
    }

    private void writeTopics(Collection<TopicStats> topics) {
      if (topics.isEmpty()) {
        line("\nTopics: None");
        return;
      }
      out.print("\nTopics:");
      for (TopicStats topic : topics) {
        line(
            "\n%s[%-15s] depth: %-5d be-depth: %-5d msgs: %-8d e2e%%: %s%s",
            topic.paused() ? "*P " : "   ",
            topic.name(),
            topic.value(DEPTH),
            topic.backendDepth(),
            topic.total(MESSAGES),
            describe(topic.latency()),
            topic.ordered() ? " ordered" : "");
        view.channels(topic).forEach(this::writeChannel);
      }
    }

    private void writeChannel(ChannelStats channel) {
      line(
          "%s[%-25s] depth: %-5d be-depth: %-5d inflt: %-4d def: %-4d re-q: %-5d timeout: %-5d"
              + " msgs: %-8d e2e%%: %s%s",
          channel.paused() ? "   *P " : "      ",
          channel.name(),
          channel.value(DEPTH),
          channel.backendDepth(),
          channel.value(IN_FLIGHT),
          channel.value(DEFERRED),
          channel.total(REQUEUED),
          channel.total(TIMED_OUT),
          channel.total(MESSAGES),
          describe(channel.latency()),
          describeOrder(channel));
      if (view.includeClients()) {
        channel.clients().forEach(client -> line("        %s", describe(client)));
      }
    }

    /** Follows nsqd's last column, so that scripts still find the others in their places. */
    private static String describeOrder(ChannelStats channel) {
      return !channel.orderBy().isSet()
          ? ""
          : String.format(
              Locale.ROOT,
              " order-by: %s keys: %d key-wait: %d blocked: %d%s",
              channel.orderBy(),
              channel.value(ACTIVE_KEYS),
              channel.value(WAITING_FOR_KEY),
              channel.value(BLOCKED_KEYS),
              channel.value(ORDER_LIMIT) > 0 ? " limit-reached" : "");
    }

    private static String describe(LatencyWindow.Summary latency) {
      return String.join(
          ", ",
          latency.percentiles().stream()
              .map(percentile -> formatLatency(percentile.nanos()))
              .toList());
    }

    /** Formats a duration as nsqd does: {@code 1.5ms}. */
    private static String formatLatency(long nanos) {
      if (nanos > 1e9) {
        return String.format(Locale.ROOT, "%.1fs", nanos / 1e9);
      } else if (nanos > 1e6) {
        return String.format(Locale.ROOT, "%.1fms", nanos / 1e6);
      } else if (nanos > 1e3) {
        return String.format(Locale.ROOT, "%.1fus", nanos / 1e3);
      }
      return nanos + ".0ns";
    }

    private void writeProducers(List<ClientStats> producers) {
      line(producers.isEmpty() ? "\nProducers: None" : "\nProducers:");
      producers.forEach(client -> line("   %s", describe(client)));
    }

    private String describe(ClientStats client) {
      String address = client.remoteAddress();
      String who =
          "%s:%s %s"
              .formatted(
                  Printable.of(client.identity().hostname()),
                  address.substring(address.lastIndexOf(':') + 1),
                  Printable.of(client.identity().userAgent()));
      String connected =
          goText(Duration.between(client.connectedAt(), now).truncatedTo(ChronoUnit.SECONDS));
      List<Map.Entry<TopicName, AtomicLong>> published = view.published(client);
      return published.isEmpty()
          ? describeConsumer(client, who, connected)
          : describeProducer(published, who, connected);
    }

    private static String describeProducer(
        List<Map.Entry<TopicName, AtomicLong>> published, String who, String connected) {
      return String.format(
          Locale.ROOT,
          "[V2 %-21s] msgs: %-8d topics: %s connected: %s",
          who,
          published.stream().mapToLong(entry -> entry.getValue().get()).sum(),
          published.stream()
              .map(entry -> entry.getKey() + "=" + entry.getValue().get())
              .collect(Collectors.joining(",")),
          connected);
    }

    private static String describeConsumer(ClientStats client, String who, String connected) {
      return String.format(
          Locale.ROOT,
          "[V2 %-21s] state: %d inflt: %-4d rdy: %-4d fin: %-8d"
              + " re-q: %-8d msgs: %-8d connected: %s",
          who,
          client.phase().statsCode(),
          client.value(IN_FLIGHT),
          client.value(READY),
          client.value(FINISHED),
          client.value(REQUEUED),
          client.value(MESSAGES),
          client.value(Count.SLOW) > 0 ? connected + " slow" : connected);
    }

    /** A duration as Go prints it: {@code 1h2m3.5s}, without leading zero units. */
    static String goText(Duration duration) {
      String seconds =
          BigDecimal.valueOf(duration.toNanos() % NANOS_OF_MINUTE, 9)
              .stripTrailingZeros()
              .toPlainString();
      long minutes = duration.toMinutes();
      String small = minutes == 0 ? seconds + "s" : minutes % 60 + "m" + seconds + "s";
      return minutes < 60 ? small : minutes / 60 + "h" + small;
    }

    private void line(String format, Object... values) {
      out.print(String.format(Locale.ROOT, format, values) + "\n");
    }
  }
}
