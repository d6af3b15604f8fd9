package io.herald.tools.sink;

import static io.herald.tools.pipe.PartOptions.require;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.common.text.JsonPath;
import io.herald.tools.pipe.HostPort;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.step.JsonBody;
import io.prometheus.metrics.core.metrics.Counter;
import io.prometheus.metrics.core.metrics.Histogram;
import io.prometheus.metrics.model.registry.Collector;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import java.io.IOException;
import java.math.BigDecimal;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.ObjDoubleConsumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Turns messages into counters and histograms. Prometheus scrapes them at the pipe's {@code
 * --metrics-address}; statsd receives them over UDP. They start at 0 with each run, and count
 * redelivered messages again.
 */
@Command(
    name = "metrics",
    description = "Turn JSON fields into counters and histograms for Prometheus and statsd.")
public final class MetricsOutput implements Output {
  private static final String NONE = "none";
  private static final String OTHER = "other";

  /** Longer label values are truncated: each is kept in memory and must fit in a datagram. */
  private static final int LABEL_LENGTH_MAX = 256;

  @Option(
      names = "--count",
      paramLabel = "NAME",
      description = "Counter of messages; repeatable, like --sum, --histogram and --label.")
  private final List<String> counts = new ArrayList<>();

  @Option(
      names = "--sum",
      paramLabel = "NAME=FIELD",
      description = "Counter that increases by the field's value.")
  private final Map<String, JsonPath> sums = new LinkedHashMap<>();

  @Option(
      names = "--histogram",
      paramLabel = "NAME=FIELD",
      description = "Histogram of the field's values.")
  private final Map<String, JsonPath> histograms = new LinkedHashMap<>();

  @Option(
      names = "--buckets",
      paramLabel = "N,N...",
      split = ",",
      description = "Upper bounds of the histograms' buckets (default: 0.005 to 10).")
  private double[] buckets = Histogram.Builder.DEFAULT_CLASSIC_UPPER_BOUNDS.clone();

  @Option(
      names = "--label",
      paramLabel = "NAME=FIELD",
      description = "Label for all metrics, with the field's value.")
  private final Map<String, JsonPath> labels = new LinkedHashMap<>();

  @Option(
      names = "--max-series",
      paramLabel = "N",
      defaultValue = "1000",
      description = {
        "Maximum number of label combinations; any further ones are counted as \"other\"",
        "(default: ${DEFAULT-VALUE})."
      })
  private int seriesMax;

  @Option(
      names = "--statsd",
      paramLabel = "HOST:PORT",
      description =
          "Address of a statsd server. Labels are sent as tags, which not every statsd supports.")
  private HostPort statsd;

  private final PrometheusRegistry registry;
  private final List<Collector> registered = new ArrayList<>();
  private final List<Metric> metrics = new ArrayList<>();
  private final Set<List<String>> series = new HashSet<>();
  private List<JsonPath> labelPaths;
  private StatsdSender sender;

  /** {@code field} locates the value; if it is null, each message counts as 1. */
  private record Metric(
      String name, JsonPath field, boolean isCounter, ObjDoubleConsumer<String[]> adder) {}

  private record Sample(Metric metric, double value, String[] labels) {}

  /** Creates an output whose metrics are served along with the pipe's. */
  public MetricsOutput() {
    this(PrometheusRegistry.defaultRegistry);
  }

  public MetricsOutput(PrometheusRegistry registry) {
    this.registry = registry;
  }

  @Override
  public void check() {
    require(
        !counts.isEmpty() || !sums.isEmpty() || !histograms.isEmpty(),
        "--count, --sum or --histogram required");
    require(
        counts.stream().noneMatch(name -> name.contains(",")),
        "--count takes one name; repeat it for more");
  }

  @Override
  public void open() throws IOException {
    check();
    labelPaths = List.copyOf(labels.values());
    counts.forEach(name -> addCounter(name, null, "Messages."));
    sums.forEach((name, field) -> addCounter(name, field, "Sum of " + field + "."));
    histograms.forEach(this::addHistogram);
    sender = statsd == null ? null : new StatsdSender(statsd, List.copyOf(labels.keySet()));
  }

  private void addCounter(String name, JsonPath field, String help) {
    Counter counter =
        Counter.builder().name(name).help(help).labelNames(labelNames()).register(registry);
    registered.add(counter);
    metrics.add(
        new Metric(name, field, true, (values, value) -> counter.labelValues(values).inc(value)));
  }

  private void addHistogram(String name, JsonPath field) {
    Histogram histogram =
        Histogram.builder()
            .name(name)
            .help("Values of " + field + ".")
            .labelNames(labelNames())
            .classicUpperBounds(buckets)
            .register(registry);
    registered.add(histogram);
    metrics.add(
        new Metric(
            name, field, false, (values, value) -> histogram.labelValues(values).observe(value)));
  }

  private String[] labelNames() {
    return labels.keySet().toArray(String[]::new);
  }

  @Override
  public CompletionStage<List<Failure>> write(List<Item> items) {
    List<Sample> samples = new ArrayList<>(items.size());
    for (Item item : items) {
      ObjectNode object = JsonBody.find(item);
      String[] values = labelValues(object);
      for (Metric metric : metrics) {
        value(metric, object).ifPresent(value -> samples.add(new Sample(metric, value, values)));
      }
    }
    if (sender != null) {
      try {
        sender.send(samples);
      } catch (IOException e) { // before any metric is updated
        return CompletableFuture.failedStage(e);
      }
    }
    samples.forEach(each -> each.metric().adder().accept(each.labels(), each.value()));
    return CompletableFuture.completedStage(List.of());
  }

  private String[] labelValues(ObjectNode object) {
    String[] values = new String[labelPaths.size()];
    for (int i = 0; i < values.length; i++) {
      String text = labelPaths.get(i).text(object);
      values[i] =
          text == null ? NONE : text.substring(0, Math.min(text.length(), LABEL_LENGTH_MAX));
    }
    List<String> key = Arrays.asList(values);
    if (!series.contains(key)) {
      if (series.size() >= seriesMax) {
        Arrays.fill(values, OTHER);
      } else {
        series.add(key);
      }
    }
    return values;
  }

  /**
   * Empty if the field is missing, is not a number, or would corrupt a sum, as a single infinity
   * does.
   */
  private static OptionalDouble value(Metric metric, ObjectNode object) {
    if (metric.field() == null) {
      return OptionalDouble.of(1);
    }
    JsonNode node = metric.field().find(object);
    double value = node == null ? Double.NaN : number(node);
    return !Double.isFinite(value) || (metric.isCounter() && value < 0)
        ? OptionalDouble.empty()
        : OptionalDouble.of(value);
  }

  private static double number(JsonNode node) {
    if (node.isNumber()) {
      return node.doubleValue();
    }
    try {
      return node.isTextual() ? Double.parseDouble(node.textValue()) : Double.NaN;
    } catch (NumberFormatException e) {
      return Double.NaN;
    }
  }

  @Override
  public void close() {
    registered.forEach(registry::unregister);
    if (sender != null) {
      sender.close();
    }
  }

  @Override
  public String toString() {
    return "metrics";
  }

  /**
   * Writes statsd lines, several per datagram:
   *
   * <pre>
   *   requests:17|c|#status:200,method:GET
   *   seconds:0.25|ms
   * </pre>
   */
  private static final class StatsdSender {
    /** The payload that fits in one Ethernet frame. */
    private static final int DATAGRAM_BYTES = 1_432;

    private final DatagramSocket socket = new DatagramSocket();
    private final HostPort address;
    private final List<String> labelNames;
    private final StringBuilder lines = new StringBuilder();
    private InetSocketAddress target;

    private record Series(String name, String tags) {}

    StatsdSender(HostPort address, List<String> labelNames) throws IOException {
      this.address = address;
      this.target = address.toConnect(); // an unknown host fails at startup
      this.labelNames = labelNames;
    }

    /**
     * Sends values, summing counter increments first. Resolves the server's name again, because
     * datagrams sent to a stale address would be lost.
     */
    void send(List<Sample> samples) throws IOException {
      target = address.toConnect();
      lines.setLength(0);
      Map<Series, Double> counters = new LinkedHashMap<>();
      for (Sample each : samples) {
        Series series = new Series(each.metric().name(), tags(each.labels()));
        if (each.metric().isCounter()) {
          counters.merge(series, each.value(), Double::sum);
        } else {
          add(series, each.value(), "|ms");
        }
      }
      for (Map.Entry<Series, Double> each : counters.entrySet()) {
        add(each.getKey(), each.getValue(), "|c");
      }
      flush();
    }

    private String tags(String[] labels) {
      StringBuilder tags = new StringBuilder();
      for (int i = 0; i < labels.length; i++) {
        tags.append(i == 0 ? "|#" : ",").append(labelNames.get(i)).append(':');
        tags.append(labels[i].replaceAll("[|,:#\\s]", "_"));
      }
      return tags.toString();
    }

    private void add(Series series, double value, String type) throws IOException {
      String number = new BigDecimal(Double.toString(value)).stripTrailingZeros().toPlainString();
      String line = series.name() + ':' + number + type + series.tags();
      if (lines.length() + line.length() >= DATAGRAM_BYTES) {
        flush();
      }
      lines.append(lines.length() == 0 ? "" : "\n").append(line);
    }

    private void flush() throws IOException {
      if (lines.length() > 0) {
        byte[] datagram = lines.toString().getBytes(UTF_8);
        socket.send(new DatagramPacket(datagram, datagram.length, target));
        lines.setLength(0);
      }
    }

    void close() {
      socket.close();
    }
  }
}
