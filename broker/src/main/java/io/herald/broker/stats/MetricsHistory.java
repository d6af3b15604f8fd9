package io.herald.broker.stats;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.RandomName;
import io.herald.common.file.FileStatus;
import io.herald.common.format.FileFormat;
import io.herald.persistence.journal.PrivateDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The on-disk metrics history of this node and of the other nodes, which broadcast theirs. Graphs
 * are therefore unaffected when a node stops. Thread-safe.
 *
 * <pre>
 *   DIR/history/id                    the name of this node's directory
 *   DIR/history/NODE/SPAN-END         samples of a {@link Span}, appended one by one:
 *
 *   CRC32C of the rest u32 | length of the entries u32 | end u64 | seconds u32 | complete u8 | entries
 * </pre>
 *
 * <p>Nothing is fsynced. If a sample is corrupt, only the rest of its file is lost, because the
 * node starts new files on every restart.
 */
public final class MetricsHistory {
  /** The dispatcher for blocking file access. */
  public static final String DISPATCHER = "herald.scan-dispatcher";

  private static final Logger LOG = LoggerFactory.getLogger(MetricsHistory.class);
  private static final Pattern ID = Pattern.compile("[0-9a-f]{16}");
  private static final int HEADER_BYTES = 21;

  /** Maximum total file size per span and node. */
  private static final long SPAN_BYTES_MAX = 48 << 20;

  /** Delays showing a sample until all nodes have sent theirs, so that totals do not dip. */
  private static final int LATE_SECONDS = 2;

  /** Approximate number of files per span. The oldest file is deleted as a whole. */
  private static final int FILES = 8;

  private static final int NODES_MAX = 100;

  /** The time range and resolution of a graph. */
  public enum Span {
    HOUR(10, 360),
    DAY(60, 1440),
    WEEKS(600, 2016);

    private final int stepSeconds;
    private final int steps;

    Span(int stepSeconds, int steps) {
      this.stepSeconds = stepSeconds;
      this.steps = steps;
    }

    private int namesMax() {
      return (int) (SPAN_BYTES_MAX / steps / MetricsSample.NAME_BYTES);
    }
  }

  /**
   * The response to {@code GET /stats/history}. All nodes use the same interval boundaries.
   *
   * @param node the name of this node's metrics history
   * @param end Unix time of the newest value, in seconds
   * @param series the series, with null for unknown values
   */
  public record Result(String node, int intervalSeconds, long end, List<Series> series) {}

  /**
   * The values of a topic, a channel or the node, newest last, with null for unknown values.
   *
   * @param topic empty = the whole node
   * @param channel empty = the whole topic
   * @param published messages per second that were published, or that the channel received
   * @param finished messages per second that consumers finished, in all channels
   * @param unfinished messages waiting, in flight or deferred at the end of the interval
   */
  public record Series(
      String topic,
      String channel,
      List<Double> published,
      List<Double> finished,
      List<Long> unfinished) {}

  /** Identifies a topic or a channel. If both names are empty, it identifies the whole node. */
  public record Name(String topic, String channel) {}

  private final Path directory;
  private final String self;
  private final Map<String, List<Writer>> writers = new HashMap<>();
  private volatile Consumer<MetricsSample> listener = step -> {};
  private boolean isFailing;

  private MetricsHistory(Path directory, String self) {
    this.directory = directory;
    this.self = self;
  }

  /** Opens the metrics history in a directory, which need not exist. */
  public static MetricsHistory open(Path directory) {
    Path file = directory.resolve("id");
    String id = RandomName.of("");
    try {
      PrivateDirectory.create(directory);
      String known = FileStatus.exists(file) ? FileFormat.readString(file).strip() : "";
      if (ID.matcher(known).matches()) {
        return new MetricsHistory(directory, known);
      }

      Files.writeString(file, id + "\n");
    } catch (IOException failure) {
      LOG.warn(
          "cannot use the metrics history in {};"
              + " console graphs will only show data since this restart: {}",
          directory,
          failure.toString());
    }
    return new MetricsHistory(directory, id);
  }

  public void sendTo(Consumer<MetricsSample> others) {
    listener = others;
  }

  /** The name of this node's metrics history. */
  public String self() {
    return self;
  }

  public void add(MetricsSample step) {
    add(self, step);
    listener.accept(step);
  }

  /** Adds a sample from any node. Each node's samples arrive in order. */
  public synchronized void add(String node, MetricsSample step) {
    boolean isKnown = writers.containsKey(node);
    if (!ID.matcher(node).matches() || (!isKnown && writers.size() >= NODES_MAX)) {
      return;
    }
    List<Writer> ofNode =
        writers.computeIfAbsent(
            node, id -> Stream.of(Span.values()).map(span -> new Writer(id, span)).toList());
    try {
      for (Writer writer : ofNode) {
        writer.add(step);
      }
      isFailing = false;
    } catch (IOException failure) {
      if (!isFailing) {
        String reason =
            failure instanceof FileSystemException file && file.getReason() != null
                ? file.getReason()
                : failure.toString();
        LOG.warn(
            "cannot write the metrics history to {}; console graphs will have gaps: {}",
            directory,
            reason);
      }
      isFailing = true;
    }
  }

  /** Writes the samples for one span of one node. */
  private final class Writer {
    private final Path ofNode;
    private final Span span;
    private MetricsSample.Sum sum = new MetricsSample.Sum();
    private Path file;
    private int written;

    Writer(String node, Span span) {
      this.ofNode = directory.resolve(node);
      this.span = span;
    }

    void add(MetricsSample step) throws IOException {
      sum.add(step);
      if (step.end() % span.stepSeconds != 0 && sum.seconds() < span.stepSeconds) {
        return;
      }
      MetricsSample whole = sum.step(step.end(), sum.seconds()).busiest(span.namesMax());
      sum = new MetricsSample.Sum();
      if (file == null || written == span.steps / FILES) {
        deleteOld();
        if (!FileStatus.exists(ofNode)) {
          Files.createDirectory(ofNode);
        }
        file = ofNode.resolve(prefix(span) + step.end());
        written = 0;
      }
      Path to = file;
      file = null; // start a new file if this write fails, as reads stop at a torn sample
      Files.write(to, bytes(whole), CREATE, APPEND);
      file = to;
      written++;
    }
  }

  private static String prefix(Span span) {
    return span.name().toLowerCase(Locale.ROOT) + "-";
  }

  /** Deletes files whose last sample is too old, including those of removed nodes. */
  private void deleteOld() throws IOException {
    if (NodeClock.isInDoubt()) {
      return;
    }
    for (Path node : list(directory)) {
      for (Span span : Span.values()) {
        Duration length = Duration.ofSeconds((long) span.stepSeconds * span.steps);
        Instant oldest = NodeClock.instant().minus(length);
        for (Path old : files(node, span)) {
          if (Files.getLastModifiedTime(old).toInstant().isBefore(oldest)) {
            Files.delete(old);
          }
        }
      }
      if (FileStatus.isDirectory(node, LinkOption.NOFOLLOW_LINKS) && list(node).isEmpty()) {
        Files.delete(node);
      }
    }
  }

  private static List<Path> files(Path node, Span span) throws IOException {
    return list(node).stream()
        .filter(file -> file.getFileName().toString().startsWith(prefix(span)))
        .sorted()
        .toList();
  }

  private static List<Path> list(Path directory) throws IOException {
    return FileStatus.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)
        ? FileStatus.list(directory)
        : List.of();
  }

  private static byte[] bytes(MetricsSample step) {
    byte[] bytes =
        ByteBuffer.allocate(HEADER_BYTES + step.data().length)
            .putInt(0)
            .putInt(step.data().length)
            .putLong(step.end())
            .putInt(step.seconds())
            .put((byte) (step.isComplete() ? 1 : 0))
            .put(step.data())
            .array();
    ByteBuffer.wrap(bytes).putInt(crc(bytes, Integer.BYTES, bytes.length));
    return bytes;
  }

  private static int crc(byte[] bytes, int from, int to) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, from, to - from);
    return (int) crc.getValue();
  }

  /** Reads a file's samples up to the first torn or corrupt one. */
  private static void read(Path file, Consumer<MetricsSample> reader) throws IOException {
    byte[] bytes = FileFormat.read(file);
    ByteBuffer in = ByteBuffer.wrap(bytes);
    while (in.remaining() >= HEADER_BYTES) {
      int begin = in.position();
      int crc = in.getInt();
      int length = in.getInt();
      int end = begin + HEADER_BYTES + length;
      if (length < 0
          || length > bytes.length - begin - HEADER_BYTES
          || crc(bytes, begin + Integer.BYTES, end) != crc) {
        return;
      }
      long at = in.getLong();
      int seconds = in.getInt();
      boolean isComplete = in.get() != 0;
      byte[] data = new byte[length];
      in.get(data);
      reader.accept(new MetricsSample(at, seconds, isComplete, data));
    }
  }

  /** This node's metrics history. Samples are merged to give at most {@code pointsMax} points. */
  public Result ofThisNode(Span span, List<Name> names, int pointsMax, Instant now) {
    return past(span, List.of(directory.resolve(self)), names, pointsMax, now);
  }

  /** The summed history of all other nodes, running or not, except those in {@code without}. */
  public Result ofOthers(
      Span span, Set<String> without, List<Name> names, int pointsMax, Instant now) {
    try {
      List<Path> nodes = new ArrayList<>(list(directory));
      nodes.removeIf(
          node -> without.contains(node.getFileName().toString()) || node.endsWith(self));
      return past(span, nodes, names, pointsMax, now);
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    }
  }

  private Result past(
      Span span, Collection<Path> nodes, List<Name> names, int pointsMax, Instant now) {
    int merged = (span.steps - 1) / pointsMax + 1;
    int interval = merged * span.stepSeconds;
    int points = (span.steps + merged - 1) / merged;
    long complete = now.getEpochSecond() - span.stepSeconds - LATE_SECONDS;
    long end = (complete / interval + 1) * interval;
    Map<Long, Line> lines = new LinkedHashMap<>();
    names.forEach(
        name -> lines.put(MetricsSample.key(name.topic, name.channel), new Line(name, points)));
    for (Path node : nodes) {
      try {
        for (Path file : files(node, span)) {
          read(file, step -> add(lines, points - 1 - (int) ((end - step.end()) / interval), step));
        }
      } catch (IOException gone) { // the oldest file has just been deleted
        LOG.debug("{}", gone.toString());
      }
      lines.values().forEach(Line::endNode);
    }
    return new Result(self, interval, end, lines.values().stream().map(Line::series).toList());
  }

  private static void add(Map<Long, Line> lines, int point, MetricsSample step) {
    int missing = lines.size();
    ByteBuffer data = ByteBuffer.wrap(step.data());
    while (missing > 0 && data.remaining() >= MetricsSample.NAME_BYTES) {
      Line line = lines.get(data.getLong());
      long published = MetricsSample.readCount(data);
      long finished = MetricsSample.readCount(data);
      long unfinished = MetricsSample.readCount(data);
      if (line != null) {
        line.add(point, step, published, finished, unfinished);
        missing--;
      }
    }
    if (missing > 0 && step.isComplete()) {
      lines.values().stream()
          .filter(line -> line.newestEnd != step.end())
          .forEach(line -> line.add(point, step, 0, 0, 0));
    }
  }

  /** Accumulates one series, first over a node's samples and then over the nodes. */
  private static final class Line {
    private final Name name;
    private final Double[] published;
    private final Double[] finished;
    private final Long[] unfinished;
    private final long[] publishedHere;
    private final long[] finishedHere;
    private final long[] unfinishedHere;
    private final int[] seconds; // time covered by the node's samples
    private long newestEnd;

    Line(Name name, int points) {
      this.name = name;
      this.published = new Double[points];
      this.finished = new Double[points];
      this.unfinished = new Long[points];
      this.publishedHere = new long[points];
      this.finishedHere = new long[points];
      this.unfinishedHere = new long[points];
      this.seconds = new int[points];
    }

    void add(
        int point, MetricsSample step, long publishedNow, long finishedNow, long unfinishedNow) {
      newestEnd = step.end();
      if (point >= 0 && point < seconds.length) {
        publishedHere[point] += publishedNow;
        finishedHere[point] += finishedNow;
        unfinishedHere[point] = unfinishedNow;
        seconds[point] += step.seconds();
      }
    }

    void endNode() {
      newestEnd = 0;
      for (int i = 0; i < seconds.length; i++) {
        if (seconds[i] > 0) {
          published[i] = sum(published[i], (double) publishedHere[i] / seconds[i]);
          finished[i] = sum(finished[i], (double) finishedHere[i] / seconds[i]);
          unfinished[i] = (unfinished[i] == null ? 0 : unfinished[i]) + unfinishedHere[i];
        }
        publishedHere[i] = 0;
        finishedHere[i] = 0;
        seconds[i] = 0;
      }
    }

    private static double sum(Double before, double more) {
      return Math.round(1000 * ((before == null ? 0 : before) + more)) / 1000.0;
    }

    Series series() {
      return new Series(
          name.topic,
          name.channel,
          Arrays.asList(published),
          Arrays.asList(finished),
          Arrays.asList(unfinished));
    }
  }
}
