package io.herald.http.metrics;

import static io.herald.broker.stats.Count.*;
import static io.herald.broker.stats.Count.GAVE_UP;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.herald.broker.limit.TopicTraffic;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Discards;
import io.herald.broker.stats.LatencyWindow;
import io.herald.broker.stats.PartitionedCounts;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.node.Rejections.Series;
import io.herald.cluster.runtime.NodeClock;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.prometheus.metrics.expositionformats.ExpositionFormatWriter;
import io.prometheus.metrics.expositionformats.ExpositionFormats;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;
import java.util.stream.DoubleStream;
import java.util.stream.Stream;

/**
 * The response to one scrape, written in chunks on demand: first the topic and channel metrics, all
 * of which are in the tables below, then {@link NodeMetrics}.
 */
public final class MetricsPage implements Iterator<byte[]> {
  private static final ExpositionFormats FORMATS = ExpositionFormats.init();

  /** Selects the metrics of topics and channels. */
  public enum Detail {
    /** A series for each topic and each channel. */
    CHANNELS,
    /** The same metrics without the channel label: sums over the channels of each topic. */
    TOPICS,
    /** The same metrics without labels: sums over all topics. */
    TOTALS,
    /** The nsq_exporter format, for existing dashboards; has no node metrics. */
    NSQ_EXPORTER
  }

  private static final Metric[] OF_TOPICS = {
    counter("herald_topic_published_messages", "Messages published.", MESSAGES),
    counter(
        "herald_topic_published_bytes", "Total body size of published messages.", MESSAGE_BYTES),
    counter(
        "herald_topic_rejected_messages",
        "Messages rejected because of a lack of space or a store failure.",
        REJECTED),
    gauge(
        "herald_topic_depth",
        "Messages queued in the topic because it is paused or has no channel.",
        DEPTH),
    gauge(
        "herald_topic_stored_messages", "Messages in the store, including finished ones.", STORED),
    gauge(
        "herald_topic_stored_bytes",
        "Uncompressed size of the stored messages, including finished and archived ones.",
        STORED_BYTES),
    gauge(
        "herald_topic_disk_bytes",
        "Space that the partitions led by this node take on its disk, after compression.",
        DISK_BYTES),
    gauge(
        "herald_topic_archived_bytes",
        "Space that the partitions led by this node take in the archive.",
        ARCHIVED_BYTES),
    gauge(
        "herald_topic_partitions",
        "Partitions of the topic on this node.",
        line -> line.topic.partitionCount()),
    gauge("herald_topic_paused", "1 if the topic is paused.", line -> line.topic.paused() ? 1 : 0),
  };

  /** Topic metrics that are reported only for topics with a publish limit. */
  private static final List<LimitMetric> OF_LIMITS =
      List.of(
          LimitMetric.counter(
              "herald_topic_limit_delayed_messages",
              "Messages that were delayed because they exceeded the publish limit.",
              TopicTraffic.Counts::delayedCount),
          LimitMetric.counter(
              "herald_topic_limit_rejected_messages",
              "Messages rejected because they exceeded the publish limit, including HTTP 429.",
              TopicTraffic.Counts::rejectedCount),
          LimitMetric.counter(
              "herald_topic_limit_overflowed_messages",
              "Messages sent to the overflow because they exceeded the publish limit.",
              TopicTraffic.Counts::overflowedCount));

  private static final Metric REJECTIONS =
      counter(
          "herald_rejected_requests",
          "Requests rejected in whole or in part, and connections rejected or closed by the node.");

  private static final Metric[] OF_CHANNELS_FIRST = {
    gauge(
        "herald_channel_depth",
        "Messages waiting for a consumer, excluding in-flight and deferred messages.",
        DEPTH),
    gauge(
        "herald_channel_backend_depth",
        "The part of herald_channel_depth above --mem-queue-size, as nsqd counts it.",
        line -> line.channel.backendDepth()),
    gauge(
        "herald_channel_overflow_depth",
        "The part of herald_channel_depth that has low priority.",
        line -> line.channel.overflowDepth()),
    gauge(
        "herald_channel_in_flight_messages", "Messages delivered but not yet finished.", IN_FLIGHT),
    gauge("herald_channel_deferred_messages", "Deferred messages that are not yet due.", DEFERRED),
    gauge(
        "herald_channel_lag_messages",
        "Unfinished messages, in any state.",
        line -> line.channel.unfinished()),
    gauge(
        "herald_channel_lag_bytes",
        "Estimated size of the unfinished messages in the store.",
        line -> line.topic.backlogBytes(line.channel)),
    highest(
        "herald_channel_lag_seconds",
        "Age of the oldest message that is waiting for a consumer or in flight; 0"
            + " if there is none.",
        Line::lagSeconds),
    counter(
        "herald_channel_received_messages",
        "Messages that the channel has received from its topic.",
        MESSAGES),
    counter("herald_channel_finished_messages", "Messages finished by consumers (FIN).", FINISHED),
  };

  private static final Metric[] OF_CHANNEL_COUNTERS =
      CHANNEL_COUNTERS.stream()
          .map(
              each ->
                  counter("herald_channel_" + each.label() + "_messages", each.description(), each))
          .toArray(Metric[]::new);

  private static final Metric[] OF_CHANNELS_LAST = {
    counter(
        "herald_channel_dead_lettered_messages",
        "Messages moved to the dead-letter topic.",
        DEAD_LETTERED),
    counter(
        "herald_channel_expired_messages",
        "Messages not delivered because they were older than the topic's TTL.",
        EXPIRED),
    counter(
        "herald_channel_gave_up_messages",
        "Messages that a client may have abandoned at its own attempt limit.",
        GAVE_UP),
    counter(
        "herald_channel_dropped_messages",
        "Unfinished messages dropped because the topic was full.",
        DROPPED),
    gauge(
        "herald_channel_consumers",
        "Consumers of the channel.",
        line -> line.channel.clientCount()),
    gauge(
        "herald_channel_paused",
        "1 if the channel is paused.",
        line -> line.channel.paused() ? 1 : 0),
  };

  private static final Metric[] OF_CHANNELS =
      Stream.of(OF_CHANNELS_FIRST, OF_CHANNEL_COUNTERS, OF_CHANNELS_LAST)
          .flatMap(Arrays::stream)
          .toArray(Metric[]::new);

  /** Channel metrics that are reported only if the node's zone or region is set. */
  private static final Metric[] OF_CHANNELS_BY_PROXIMITY = {
    counter(
        "herald_channel_zone_local_messages",
        "Deliveries to consumers in the node's zone.",
        ZONE_LOCAL),
    counter(
        "herald_channel_region_local_messages",
        "Deliveries to consumers in the node's region, but in another zone.",
        REGION_LOCAL),
    counter("herald_channel_global_messages", "Deliveries to consumers in other regions.", GLOBAL),
  };

  /** Channel metrics that are reported only for ordered channels. */
  private static final Metric[] OF_ORDERED_CHANNELS = {
    gauge(
        "herald_channel_active_keys",
        "Keys of an ordered channel that have an unfinished message.",
        ACTIVE_KEYS),
    gauge(
        "herald_channel_waiting_for_key_messages",
        "The part of herald_channel_depth that waits for an earlier message with the same key.",
        WAITING_FOR_KEY),
    gauge(
        "herald_channel_blocked_keys",
        "Keys of an ordered channel that wait for an operator to retry or skip a failed message.",
        BLOCKED_KEYS),
    highest(
        "herald_channel_order_limit_reached",
        "1 if so many messages wait for their keys that an ordered channel has stopped reading.",
        line -> Math.min(1, line.channel.value(ORDER_LIMIT))),
    counter(
        "herald_channel_unkeyed_messages",
        "Messages that an ordered channel does not order, because they have no key.",
        UNKEYED),
  };

  /**
   * The topic metrics in the nsq_exporter format. Names and order match
   * github.com/lovoo/nsq_exporter, which only exports gauges.
   */
  private static final Metric[] EXPORTED_OF_TOPICS = {
    gauge("nsq_topic_channel_count", "Number of channels", line -> line.topic.channels().size()),
    gauge("nsq_topic_depth", "Queue depth", DEPTH),
    gauge("nsq_topic_backend_depth", "Queue backend depth", line -> line.topic.backendDepth()),
    gauge(
        "nsq_topic_e2e_latency_99_percentile",
        "Queue e2e latency 99th percentile",
        line -> nanos(line.topic.latency(), 0.99)),
    gauge(
        "nsq_topic_e2e_latency_95_percentile",
        "Queue e2e latency 95th percentile",
        line -> nanos(line.topic.latency(), 0.95)),
    gauge("nsq_topic_message_count", "Queue message count", MESSAGES),
  };

  private static final Metric[] EXPORTED_OF_CHANNELS = {
    gauge("nsq_channel_client_count", "Number of clients", line -> line.channel.clientCount()),
    gauge("nsq_channel_depth", "Queue depth", DEPTH),
    gauge("nsq_channel_backend_depth", "Queue backend depth", line -> line.channel.backendDepth()),
    gauge("nsq_channel_message_count", "Queue message count", MESSAGES),
    gauge("nsq_channel_in_flight_count", "In flight count", IN_FLIGHT),
    gauge(
        "nsq_channel_e2e_latency_99p",
        "e2e latency 99th percentile",
        line -> nanos(line.channel.latency(), 0.99)),
    gauge(
        "nsq_channel_e2e_latency_95p",
        "e2e latency 95th percentile",
        line -> nanos(line.channel.latency(), 0.95)),
    gauge("nsq_channel_deferred_count", "Deferred count", DEFERRED),
    gauge("nsq_channel_requeue_count", "Requeue Count", REQUEUED),
    gauge("nsq_channel_timeout_count", "Timeout count", TIMED_OUT),
  };

  private static final double MILLIS_PER_SECOND = 1000;
  private static final long NANOS_PER_MILLI = 1_000_000;
  private static final int PIECE_BYTES = 1 << 16;
  private static final int LINES_PER_ROUND = 500;
  private static final int NUMBER_BYTES_MAX = 32;
  private static final int LABEL_BYTES_MAX = 192;

  private final Detail detail;
  private final boolean isOpenMetrics;
  private final NodeMetrics node;
  private boolean hasNode = true;
  private List<MetricSnapshot> risks = List.of();
  private boolean isOver;
  private final Queue<Section> sections = new ArrayDeque<>(); // not yet written
  private int written; // lines already written from the first section

  private byte[] text = new byte[2 * PIECE_BYTES];
  private int size;

  private enum Kind {
    COUNTER,
    GAUGE,
    /** A gauge whose total is the highest value instead of the sum. */
    HIGHEST
  }

  private record Metric(String name, Kind kind, String help, ToDoubleFunction<Line> value) {
    /** The name that precedes its sample values. */
    String sample() {
      return kind == Kind.COUNTER ? name + "_total" : name;
    }
  }

  private record LimitMetric(
      String name, String help, ToDoubleFunction<TopicTraffic.Counts> value) {
    static LimitMetric counter(
        String name, String help, ToDoubleFunction<TopicTraffic.Counts> value) {
      return new LimitMetric(name, help, value);
    }
  }

  /** A metric with all its lines, which must be contiguous. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Section(Metric metric, List<byte[]> labels, double[] values) {}

  /** A counter whose values do not come from a {@link Line}. */
  private static Metric counter(String name, String help) {
    return new Metric(name, Kind.COUNTER, help, line -> 0);
  }

  private static Metric counter(String name, String help, Count count) {
    return new Metric(name, Kind.COUNTER, help, line -> line.counts().value(count));
  }

  private static Metric gauge(String name, String help, Count count) {
    return gauge(name, help, line -> line.counts().total(count));
  }

  private static Metric gauge(String name, String help, ToDoubleFunction<Line> value) {
    return new Metric(name, Kind.GAUGE, help, value);
  }

  private static Metric highest(String name, String help, ToDoubleFunction<Line> value) {
    return new Metric(name, Kind.HIGHEST, help, value);
  }

  /** The topic or channel that a line describes. */
  private record Line(TopicStats topic, ChannelStats channel, long nowMillis, boolean isSummed) {
    PartitionedCounts counts() {
      return channel == null ? topic : channel;
    }

    boolean isCountedByProximity() {
      return channel.value(ZONE_LOCAL) + channel.value(REGION_LOCAL) + channel.value(GLOBAL) > 0;
    }

    double lagSeconds() {
      if (isSummed && (channel.paused() || channel.name().equals(DeadLetterTopic.REDRIVE))) {
        return 0; // they lag by design, and without the label an alert cannot exclude them
      }
      long oldest = channel.value(OLDEST);
      return oldest == 0
          ? 0
          : Math.max(0, nowMillis - oldest / NANOS_PER_MILLI) / MILLIS_PER_SECOND;
    }
  }

  /**
   * Reads the counters.
   *
   * @param accept the Accept header, which selects the Prometheus text format or OpenMetrics
   * @param onlyChannel the name of a channel; empty = all
   */
  public MetricsPage(
      String accept,
      Detail detail,
      Collection<TopicStats> topics,
      String onlyChannel,
      NodeMetrics node) {
    this.detail = detail;
    this.isOpenMetrics = FORMATS.findWriter(accept) == FORMATS.getOpenMetricsTextFormatWriter();
    this.node = node;
    long now = NodeClock.millis();
    List<Line> ofTopics = new ArrayList<>(topics.size());
    List<Line> ofChannels = new ArrayList<>(topics.size());
    for (TopicStats topic : topics) {
      ofTopics.add(new Line(topic, null, now, false));
      for (ChannelStats channel : topic.channels().values()) {
        if (onlyChannel.isEmpty() || onlyChannel.equals(channel.name().value())) {
          ofChannels.add(new Line(topic, channel, now, detail != Detail.CHANNELS));
        }
      }
    }
    if (detail == Detail.NSQ_EXPORTER) {
      read(EXPORTED_OF_TOPICS, ofTopics);
      read(EXPORTED_OF_CHANNELS, ofChannels);
      return;
    }
    read(OF_TOPICS, ofTopics);
    read(OF_CHANNELS, ofChannels);
    read(
        OF_ORDERED_CHANNELS,
        ofChannels.stream().filter(line -> line.channel.orderBy().isSet()).toList());
    if (ofChannels.stream().anyMatch(Line::isCountedByProximity)) {
      read(OF_CHANNELS_BY_PROXIMITY, ofChannels);
    }
  }

  /** Adds the channels with stuck or recently discarded messages, at every level of detail. */
  public synchronized void addRisks(
      Collection<TopicStats> topics, Discards discards, Predicate<Discards.Source> isShown) {
    if (detail != Detail.NSQ_EXPORTER) {
      risks = RiskMetrics.ofChannels(topics, discards, isShown);
    }
  }

  /** Omits the metrics of the node, which count the messages of all topics. */
  public synchronized void omitNode() {
    hasNode = false;
  }

  /** Adds the counters of publish limits, which are kept by the node that receives a publish. */
  public void addLimits(List<TopicTraffic> topics) {
    if (topics.isEmpty() || detail == Detail.NSQ_EXPORTER) {
      return;
    }
    List<byte[]> labels =
        topics.stream().map(it -> ("{topic=\"" + it.name() + "\"} ").getBytes(ISO_8859_1)).toList();
    for (LimitMetric each : OF_LIMITS) {
      double[] values = topics.stream().map(TopicTraffic::counts).mapToDouble(each.value).toArray();
      Metric metric = counter(each.name, each.help);
      sections.add(new Section(metric, labels, values));
    }
  }

  /** Adds the counters of rejections, which have a port and a reason at every level of detail. */
  public void addRejections(Map<Series, Long> counts) {
    if (counts.isEmpty() || detail == Detail.NSQ_EXPORTER) {
      return;
    }
    List<byte[]> labels = counts.keySet().stream().map(MetricsPage::rejectionLabels).toList();
    double[] values = counts.values().stream().mapToDouble(Long::doubleValue).toArray();
    sections.add(new Section(REJECTIONS, labels, values));
  }

  private static byte[] rejectionLabels(Series series) {
    return "{port=\"%s\",reason=\"%s\",topic=\"%s\"} "
        .formatted(series.port().label(), series.reason().label(), series.topic())
        .getBytes(ISO_8859_1);
  }

  /** The maximum heap, in bytes, that a page retains for these topics until it has been written. */
  public static long heapBytes(Detail detail, Collection<TopicStats> topics) {
    long lines = topics.stream().mapToLong(topic -> 1L + topic.channels().size()).sum();
    int values = OF_CHANNELS.length + OF_ORDERED_CHANNELS.length + OF_CHANNELS_BY_PROXIMITY.length;
    return lines * (values * Double.BYTES + (detail == Detail.TOTALS ? 0 : LABEL_BYTES_MAX));
  }

  /**
   * Reads all counters of one topic or channel before moving to the next, for memory locality.
   * Reading metric by metric, in output order, took three times as long with 10,000 topics.
   */
  private void read(Metric[] metrics, List<Line> lines) {
    List<byte[]> labels = new ArrayList<>();
    int series =
        detail == Detail.TOPICS
            ? (int) lines.stream().map(Line::topic).distinct().count()
            : lines.size();
    double[][] values = new double[metrics.length][series];
    int at = -1;
    TopicStats previous = null;
    for (Line line : lines) {
      if (detail != Detail.TOPICS || !line.topic.equals(previous)) {
        at++;
        if (detail != Detail.TOTALS) {
          labels.add(labels(line));
        }
      }
      previous = line.topic;
      for (int metric = 0; metric < values.length; metric++) {
        double value = metrics[metric].value.applyAsDouble(line);
        double sofar = values[metric][at];
        values[metric][at] =
            metrics[metric].kind == Kind.HIGHEST ? Math.max(sofar, value) : sofar + value;
      }
    }
    for (int metric = 0; metric < values.length; metric++) {
      sections.add(new Section(metrics[metric], labels, values[metric]));
    }
  }

  /**
   * Builds the labels of a line. Names need no escaping, because they contain only letters, digits
   * and a few punctuation characters.
   */
  private byte[] labels(Line line) {
    String topic = line.topic.name().value();
    boolean isPaused = line.channel == null ? line.topic.paused() : line.channel.paused();
    String end = detail == Detail.NSQ_EXPORTER ? "\",paused=\"" + isPaused + "\"} " : "\"} ";
    String all =
        line.channel == null || detail == Detail.TOPICS
            ? "{topic=\"" + topic + end
            : "{topic=\"" + topic + "\",channel=\"" + line.channel.name().value() + end;
    return all.getBytes(ISO_8859_1);
  }

  public String contentType() {
    return format().getContentType();
  }

  private ExpositionFormatWriter format() {
    return isOpenMetrics
        ? FORMATS.getOpenMetricsTextFormatWriter()
        : FORMATS.getPrometheusTextFormatWriter();
  }

  /**
   * Drops the counters of topics and channels that have not been written. Can be called on any
   * thread.
   */
  public synchronized void discard() {
    sections.clear();
  }

  @Override
  public boolean hasNext() {
    return !isOver;
  }

  /** The next chunk of text, about 100 KB except for the last one. */
  @Override
  public synchronized byte[] next() {
    if (sections
        .isEmpty()) { // node metrics come last, because they end with the OpenMetrics EOF marker
      isOver = true;
      return node.write(format(), hasNode && detail != Detail.NSQ_EXPORTER, risks);
    }
    size = 0;
    while (size < PIECE_BYTES && !sections.isEmpty()) {
      Section section = sections.element();
      if (written == 0) {
        appendHead(section.metric);
      }
      if (detail == Detail.TOTALS && !section.metric.equals(REJECTIONS)) {
        appendTotal(section);
      } else {
        appendLines(section);
      }
      if (written == section.values.length) {
        sections.remove();
        written = 0;
      }
    }
    return Arrays.copyOf(text, size);
  }

  private void appendHead(Metric metric) {
    boolean isCounter = metric.kind == Kind.COUNTER;
    String family = isOpenMetrics ? metric.name : metric.sample();
    String type = isCounter ? "counter" : "gauge";
    append(
        "# TYPE %s %s\n# HELP %s %s\n"
            .formatted(family, type, family, metric.help)
            .getBytes(ISO_8859_1));
  }

  private void appendLines(Section section) {
    byte[] name = section.metric.sample().getBytes(ISO_8859_1);
    int end = Math.min(written + LINES_PER_ROUND, section.values.length);
    for (; written < end; written++) {
      append(name);
      append(section.labels.get(written));
      append(section.values[written]);
    }
  }

  private void appendTotal(Section section) {
    DoubleStream values = Arrays.stream(section.values);
    append((section.metric.sample() + ' ').getBytes(ISO_8859_1));
    append(section.metric.kind == Kind.HIGHEST ? values.max().orElse(0) : values.sum());
    written = section.values.length;
  }

  private void append(byte[] bytes) {
    if (size + bytes.length + NUMBER_BYTES_MAX > text.length) {
      text = Arrays.copyOf(text, 2 * (text.length + bytes.length));
    }
    System.arraycopy(bytes, 0, text, size, bytes.length);
    size += bytes.length;
  }

  /** Ends a line; the buffer already has space for the number. */
  private void append(double value) {
    long whole = (long) value;
    if (whole == value && whole >= 0) {
      appendDigits(whole);
    } else {
      append(Double.toString(value).getBytes(ISO_8859_1));
    }
    text[size++] = '\n';
  }

  private void appendDigits(long number) {
    int from = size++;
    for (long rest = number; rest >= 10; rest /= 10) {
      size++;
    }
    long rest = number;
    for (int at = size - 1; at >= from; at--) {
      text[at] = (byte) ('0' + rest % 10);
      rest /= 10;
    }
  }

  private static double nanos(LatencyWindow.Summary latency, double quantile) {
    return latency.percentiles().stream()
        .filter(each -> each.quantile() == quantile)
        .mapToDouble(LatencyWindow.Percentile::nanos)
        .findFirst()
        .orElse(0);
  }
}
