package io.herald.broker.partition;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.inspect.MessageFilter;
import io.herald.broker.inspect.ReadHistory;
import io.herald.broker.inspect.ReadHistory.HistoryPart;
import io.herald.broker.inspect.SearchMessages;
import io.herald.broker.inspect.SearchMessages.SearchFound;
import io.herald.broker.inspect.StoredMessage;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.seek.SeekTarget;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.testkit.Seeds;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests searching one partition, with small segments in the embedded store. */
class SearchPartitionTest {
  private static final MessageFilter ANY = MessageFilter.ANY;
  private static final long WIDE = 1 << 30;

  @TempDir private Path directory;
  private PartitionWorld world;

  @BeforeEach
  void start() {
    Limits small = new Limits(4096, 1, Duration.ofDays(1), 0);
    world = PartitionWorld.embedded(directory, "orders", small);
    world.start(false);
  }

  @AfterEach
  void close() {
    world.close();
  }

  private SearchFound search(SeekTarget from, MessageFilter filter, int limit, long scanBytes) {
    return search(from, Long.MAX_VALUE, filter, limit, scanBytes);
  }

  private SearchFound search(
      SeekTarget from, long toNanos, MessageFilter filter, int limit, long scanBytes) {
    PartitionReply reply =
        world.ask(
            new SearchMessages(
                PartitionRequest.ALL, from, toNanos, filter, limit, scanBytes, 1000, false));
    assertThat(reply).isInstanceOf(PartitionReply.Answered.class);
    return (SearchFound) ((PartitionReply.Answered) reply).answer();
  }

  private void publish(List<String> bodies, int batch) {
    for (int n = 0; n < bodies.size(); n += batch) {
      long token = world.append(0, bodies.subList(n, Math.min(bodies.size(), n + batch)));
      world.expectAppended(token);
    }
  }

  private static List<String> bodies(SearchFound found) {
    return found.hits().stream()
        .map(hit -> new String(hit.body(), StandardCharsets.US_ASCII))
        .toList();
  }

  @Test
  void aPagedSearchFindsEveryMatchOnce() {
    long seed = Seeds.first();
    Random random = new Random(new SplittableRandom(seed).nextLong());
    List<String> bodies = new ArrayList<>();
    List<String> wanted = new ArrayList<>();
    for (int n = 0; n < 1000; n++) {
      boolean isWanted = random.nextInt(10) == 0;
      bodies.add((isWanted ? "needle " : "hay ") + n + "x".repeat(random.nextInt(50)));
      if (isWanted) {
        wanted.add(bodies.get(n));
      }
    }
    publish(bodies, 7);
    MessageFilter filter = MessageFilter.containing("needle");
    SearchFound whole = search(SeekTarget.BEGINNING, filter, 1000, WIDE);
    assertThat(bodies(whole)).isEqualTo(wanted);
    assertThat(whole.range().isComplete()).isTrue();
    assertThat(whole.range().messages()).isEqualTo(1000);
    assertThat(whole.range().nextOffset()).isEqualTo(whole.range().fromOffset() + 1000);

    List<String> found = new ArrayList<>();
    long looked = 0;
    SeekTarget from = SeekTarget.BEGINNING;
    SearchFound part;
    do {
      part = search(from, filter, 1 + random.nextInt(20), 1 + random.nextInt(8000));
      found.addAll(bodies(part));
      looked += part.range().messages();
      assertThat(part.range().messages()).as("seed %d", seed).isPositive();
      from = SeekTarget.offset(part.range().nextOffset());
    } while (!part.range().isComplete());
    assertThat(found).as("seed %d", seed).isEqualTo(wanted);
    assertThat(looked).isEqualTo(1000);
  }

  @Test
  void readingFromAnyOffsetGivesTheRest() {
    List<String> bodies = new ArrayList<>();
    for (int n = 0; n < 300; n++) {
      bodies.add("m" + n);
    }
    publish(bodies, 7);
    HistoryPart all = read(SeekTarget.BEGINNING);
    long first = all.endOffset() - 300;
    assertThat(all.nextOffset()).isEqualTo(all.endOffset());
    for (int skipped = 0; skipped <= 300; skipped++) {
      List<String> rest = new ArrayList<>();
      byte[] frames = read(SeekTarget.offset(first + skipped)).frames();
      for (int at = 0; at < frames.length; at = MessageFrame.next(frames, at)) {
        int bodyAt = at + MessageFrame.HEADER_BYTES;
        int bytes = MessageFrame.next(frames, at) - bodyAt;
        rest.add(new String(frames, bodyAt, bytes, StandardCharsets.US_ASCII));
      }
      assertThat(rest).isEqualTo(bodies.subList(skipped, 300));
    }
  }

  @Test
  void aLargeBatchIsReadInParts() {
    publish(Collections.nCopies(3000, "x".repeat(1000)), 3000);
    long next = read(SeekTarget.BEGINNING).endOffset() - 3000;
    long messages = 0;
    HistoryPart part;
    do {
      part = read(SeekTarget.offset(next));
      assertThat(part.frames().length).isBetween(1, 1 << 20);
      messages += part.frames().length / (MessageFrame.HEADER_BYTES + 1000);
      next = part.nextOffset();
    } while (next < part.endOffset());
    assertThat(messages).isEqualTo(3000);
  }

  private HistoryPart read(SeekTarget from) {
    PartitionReply reply = world.ask(new ReadHistory(0, from, false));
    return (HistoryPart) ((PartitionReply.Answered) reply).answer();
  }

  @Test
  void aLimitStopsTheSearchAndIsReported() {
    publish(List.of("one", "two", "three", "four"), 4);
    SearchFound one = search(SeekTarget.BEGINNING, ANY, 1, WIDE);
    assertThat(bodies(one)).containsExactly("one");
    assertThat(one.range().isComplete()).isFalse();
    assertThat(one.range().nextOffset()).isEqualTo(one.range().fromOffset() + 1);
    SearchFound little = search(SeekTarget.BEGINNING, ANY, 100, 50);
    assertThat(bodies(little)).containsExactly("one", "two");
    assertThat(little.range().bytes()).isEqualTo(2 * (34 + 3));
    assertThat(little.range().fromTime().orElseThrow())
        .isBefore(little.range().toTime().orElseThrow());
    assertThat(little.range().isComplete()).isFalse();
    SearchFound all = search(SeekTarget.BEGINNING, ANY, 4, WIDE);
    assertThat(all.range().isComplete()).as("as many as there are").isTrue();
    SearchFound none = search(SeekTarget.END, ANY, 4, WIDE);
    assertThat(none.range().isComplete()).isTrue();
    assertThat(none.range().messages()).isZero();
    assertThat(none.range().fromTime()).isEmpty();
  }

  @Test
  void aTimeWindowContainsTheMessagesPublishedInIt() {
    List<String> bodies = new ArrayList<>();
    for (int n = 0; n < 300; n++) {
      bodies.add("m" + n + "-".repeat(30));
    }
    publish(bodies, 10);
    List<StoredMessage> all = search(SeekTarget.BEGINNING, ANY, 1000, WIDE).hits();
    long from = all.get(50).timestampNanos();
    long to = all.get(219).timestampNanos();
    SearchFound window =
        search(SeekTarget.time(Instant.ofEpochSecond(0, from)), to, ANY, 1000, WIDE);
    assertThat(bodies(window)).isEqualTo(bodies.subList(50, 220));
    assertThat(window.range().isComplete()).isTrue();
    assertThat(window.range().nextOffset()).isEqualTo(MessageId.offset(all.get(220).id()));
  }

  @Test
  void jsonFieldsAreParsedNotGuessed() {
    String wanted = "{\"a\":[{\"b\":\"x\"}],\"o\":{\"b\":\"v\",\"n\":7}}";
    publish(
        List.of(
            wanted,
            "{\"b\":\"v\"}",
            "{\"o\":{\"c\":{\"b\":\"v\"}}}",
            "{\"o\":\"{\\\"b\\\":\\\"v\\\"}\"}",
            "{\"o\":{\"b\":\"vv\"}}",
            "o.b=v",
            "{\"o\":{\"b\":\"v\"",
            "{\"o\":{\"\\u0062\":\"v\",\"n\":\"8\",\"t\":true}}"),
        8);
    assertThat(
            bodies(
                search(
                    SeekTarget.BEGINNING,
                    new MessageFilter("", "o.b", "v", "", Optional.empty()),
                    10,
                    WIDE)))
        .hasSize(3) // one is truncated after the value
        .contains(wanted);
    assertThat(
            bodies(
                search(
                    SeekTarget.BEGINNING,
                    new MessageFilter("", "o.n", "7", "", Optional.empty()),
                    10,
                    WIDE)))
        .containsExactly(wanted);
    assertThat(
            bodies(
                search(
                    SeekTarget.BEGINNING,
                    new MessageFilter("", "o.t", "true", "", Optional.empty()),
                    10,
                    WIDE)))
        .hasSize(1);
    assertThat(
            bodies(
                search(
                    SeekTarget.BEGINNING,
                    new MessageFilter("vv", "o.b", "v", "", Optional.empty()),
                    10,
                    WIDE)))
        .isEmpty();
  }

  @Test
  void aNewestFirstSearchFindsEveryMatchOnceAcrossSegments() {
    List<String> bodies =
        IntStream.range(0, 400).mapToObj(n -> (n % 9 < 2 ? "Needle " : "hay ") + n).toList();
    publish(bodies, 7);
    List<String> wanted =
        new ArrayList<>(bodies.stream().filter(body -> body.startsWith("N")).toList());
    Collections.reverse(wanted);
    for (int limit : List.of(3, 40, 1000)) {
      for (long scan : List.of(1L, WIDE)) {
        List<String> found = new ArrayList<>();
        long to = Long.MAX_VALUE;
        SearchFound part;
        do {
          var search =
              new SearchMessages(
                  0,
                  SeekTarget.BEGINNING,
                  to,
                  MessageFilter.containing("nEEDLE"),
                  limit,
                  scan,
                  99,
                  true);
          part = (SearchFound) ((PartitionReply.Answered) world.ask(search)).answer();
          assertThat(part.hits()).hasSizeLessThanOrEqualTo(limit);
          assertThat(part.range().bytes()).isLessThan(scan + 8192);
          found.addAll(bodies(part));
          to = SeekTarget.time(part.range().fromTime().orElseThrow()).nanos() - 1;
        } while (!part.range().isComplete());
        assertThat(found).isEqualTo(wanted);
      }
    }
  }
}
