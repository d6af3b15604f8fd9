package io.herald.broker.stats;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.MetricsHistory.Name;
import io.herald.broker.stats.MetricsHistory.Result;
import io.herald.broker.stats.MetricsHistory.Series;
import io.herald.broker.stats.MetricsHistory.Span;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The metrics history after restarts, crashes and node loss. */
class MetricsHistoryTest {
  private static final long NOON = 1_800_000_000; // divisible by all intervals
  private static final Name TOPIC = new Name("t", "");
  private static final String OTHER = "00000000000000ab";

  @TempDir private Path directory;

  /** A ten-second sample with 10 messages per second published to a topic, and some unfinished. */
  private static MetricsSample step(long end, long unfinished) {
    MetricsSample.Sum sum = new MetricsSample.Sum();
    sum.add(MetricsSample.key("t", ""), 100, 50, unfinished);
    sum.add(MetricsSample.NODE, 100, 50, unfinished);
    return sum.step(end, 10);
  }

  private static Series series(Result past) {
    return past.series().get(0);
  }

  private static Series last(MetricsHistory history, Span span, Name name) {
    return series(history.ofThisNode(span, List.of(name), 360, Instant.ofEpochSecond(NOON + 2)));
  }

  @Test
  void counterIncreasesBecomeRatesEvenIfSampledLate() {
    BrokerStats stats = new BrokerStats(Instant.EPOCH, 10_000);
    TopicStats topic = stats.topic(new TopicName("t"));
    ChannelStats channel = topic.channel(new ChannelName("c"));
    MetricsHistory history = MetricsHistory.open(directory);
    long nanos = Long.MAX_VALUE - 15_000_000_000L; // System.nanoTime may overflow
    topic.partition(0).set(Count.MESSAGES, 20);
    TopicStats renewed = stats.topic(new TopicName("renewed"));
    renewed.partition(0).set(Count.MESSAGES, 50);
    history.add(stats.sampler().sample(nanos, Instant.ofEpochSecond(NOON - 20)).orElseThrow());
    assertThat(stats.sampler().sample(nanos + 1, Instant.ofEpochSecond(NOON - 20))).isEmpty();
    topic.partition(0).set(Count.MESSAGES, 60);
    renewed.partition(0).set(Count.MESSAGES, 0); // deleted and re-created
    channel.partition(0).set(Count.FINISHED, 5);
    channel.partition(0).set(Count.DEFERRED, 7);
    long late = nanos + 20_000_000_000L;
    history.add(
        stats.sampler().sample(late, Instant.ofEpochSecond(NOON).plusMillis(9)).orElseThrow());

    Series node = last(history, Span.HOUR, new Name("", ""));
    assertThat(node.published().subList(357, 360)).containsExactly(7.0, null, 2.0);
    assertThat(node.finished()).endsWith(0.25);
    assertThat(node.unfinished()).endsWith(7L);
  }

  @Test
  void countsThatWereStoredAsIntegersKeepTheirValues() {
    var entry = ByteBuffer.allocate(MetricsSample.NAME_BYTES).putLong(MetricsSample.key("t", ""));
    entry.putInt(10).putInt(0).putInt(1_000_000_000);
    MetricsHistory history = MetricsHistory.open(directory);
    history.add(new MetricsSample(NOON, 10, true, entry.array()));

    Series topic = last(history, Span.HOUR, TOPIC);
    assertThat(topic.published()).endsWith(1.0);
    assertThat(topic.finished()).endsWith(0.0);
    assertThat(topic.unfinished()).endsWith(1_000_000_000L);
  }

  @Test
  void anOutageLeavesAGapAndEarlierDataIsRetained() {
    MetricsHistory first = MetricsHistory.open(directory);
    first.add(step(NOON - 100, 7));
    first.add(step(NOON - 90, 8));
    MetricsHistory second = MetricsHistory.open(directory);
    second.add(step(NOON - 10, 9));
    second.add(step(NOON, 0));

    assertThat(second.self()).isEqualTo(first.self());
    Result past =
        second.ofThisNode(Span.HOUR, List.of(TOPIC), 360, Instant.ofEpochSecond(NOON + 3));
    assertThat(past.end()).isEqualTo(NOON);
    assertThat(past.intervalSeconds()).isEqualTo(10);
    assertThat(series(past).unfinished()).hasSize(360);
    assertThat(series(past).unfinished().subList(348, 360))
        .containsExactly(null, 7L, 8L, null, null, null, null, null, null, null, 9L, 0L);
    assertThat(series(past).published().subList(357, 360)).containsExactly(null, 10.0, 10.0);
  }

  @Test
  void aTornOrCorruptFileLosesOnlyTheDataAfterTheDamage() throws IOException {
    MetricsHistory first = MetricsHistory.open(directory);
    first.add(step(NOON - 20, 7));
    Path file = directory.resolve(first.self()).resolve("hour-" + (NOON - 20));
    Files.write(file, new byte[30], StandardOpenOption.APPEND);
    MetricsHistory second = MetricsHistory.open(directory);
    second.add(step(NOON, 9));

    assertThat(last(second, Span.HOUR, TOPIC).unfinished().subList(357, 360))
        .containsExactly(7L, null, 9L);
    Files.write(directory.resolve("id"), new byte[3]);
    assertThat(last(MetricsHistory.open(directory), Span.HOUR, TOPIC).unfinished())
        .as("of a new name")
        .containsOnlyNulls();
  }

  @Test
  void aDayIsMadeOfMinutesAndTopicsThatWereIdleHaveZeros() {
    MetricsHistory history = MetricsHistory.open(directory);
    for (long end = NOON - 470; end <= NOON; end += 10) {
      history.add(step(end, 5));
    }
    Series topic = last(history, Span.DAY, TOPIC);
    assertThat(topic.published().subList(357, 360)).containsExactly(null, 10.0, 10.0);
    assertThat(topic.finished().get(359)).isEqualTo(5);
    assertThat(topic.unfinished().get(359)).isEqualTo(5);
    Series idle = last(history, Span.DAY, new Name("idle", "ch"));
    assertThat(idle.published().subList(357, 360)).containsExactly(null, 0.0, 0.0);
    assertThat(last(history, Span.WEEKS, TOPIC).published().stream().filter(Objects::nonNull))
        .as("one step of ten minutes")
        .containsExactly(10.0);
  }

  @Test
  void otherNodesMetricsRemainAfterTheyAreGone() {
    MetricsHistory history = MetricsHistory.open(directory);
    history.add(step(NOON, 1));
    history.add(OTHER, step(NOON - 10, 2));
    history.add("../escape", step(NOON - 10, 2));

    Instant now = Instant.ofEpochSecond(NOON + 2);
    List<Name> node = List.of(new Name("", ""));
    MetricsHistory later = MetricsHistory.open(directory);
    assertThat(series(later.ofOthers(Span.HOUR, Set.of(), node, 360, now)).unfinished())
        .endsWith(2L, (Long) null);
    assertThat(series(later.ofOthers(Span.HOUR, Set.of(OTHER), node, 360, now)).unfinished())
        .containsOnlyNulls();
    assertThat(directory.resolveSibling("escape")).doesNotExist();
  }

  @Test
  void backlogsAndRatesOfBillionsNeitherWrapNorSaturate() {
    MetricsSample.Sum sum = new MetricsSample.Sum();
    sum.add(MetricsSample.NODE, 10L << 32, 10L << 31, 3L << 32);
    MetricsHistory history = MetricsHistory.open(directory);
    history.add(OTHER, sum.step(NOON, 10));
    history.add("00000000000000cd", sum.step(NOON, 10));

    Instant now = Instant.ofEpochSecond(NOON + 2);
    Series both =
        series(history.ofOthers(Span.HOUR, Set.of(), List.of(new Name("", "")), 360, now));
    assertThat(both.published()).endsWith(0x1p33);
    assertThat(both.finished()).endsWith(0x1p32);
    assertThat(both.unfinished()).endsWith(6L << 32);
  }

  @Test
  void withTooManyTopicsTheLeastActiveAreUnknownRatherThanZero() {
    MetricsSample.Sum sum = new MetricsSample.Sum();
    Stream.of("a", "b", "c")
        .forEach(topic -> sum.add(MetricsSample.key(topic, ""), topic.charAt(0), 0, 0));
    sum.add(MetricsSample.NODE, 1, 0, 0);
    MetricsHistory history = MetricsHistory.open(directory);
    history.add(sum.step(NOON, 1).busiest(2));

    assertThat(last(history, Span.HOUR, new Name("", "")).published()).endsWith(1.0);
    assertThat(last(history, Span.HOUR, new Name("c", "")).published()).endsWith(99.0);
    assertThat(last(history, Span.HOUR, new Name("a", "")).published()).containsOnlyNulls();
  }
}
