package io.herald.persistence.timeline;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.serialization.GoldenFilesTest;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class TimelineTest extends GoldenFilesTest {
  private static final TimelineAppended APPENDED =
      new TimelineAppended(
          List.of(
              new TimelineEntry(500, 1_800_000_000_000L, MessageEvent.DELIVERED, 1, "me", "h:1"),
              new TimelineEntry(499, 1_800_000_000_007L, MessageEvent.EXPIRED, 0, "", ""),
              new TimelineEntry(
                  500, 1_800_000_000_005L, MessageEvent.TIMED_OUT, 65_535, "me", "h:1")),
          10_000);

  /** Manifest → the object that its golden file contains. */
  static Map<String, Object> samples() {
    return Map.of(
        "TimelineAppended", APPENDED, "Timeline", new Timeline(List.of(APPENDED, APPENDED)));
  }

  TimelineTest() {
    super("timeline", samples());
  }

  @Test
  void everyMessageEventHasAUniqueCode() {
    assertThat(Arrays.stream(MessageEvent.values()).map(MessageEvent::code).distinct())
        .hasSameSizeAs(MessageEvent.values());
    assertThat(Stream.of(MessageEvent.values()).map(each -> MessageEvent.of(each.code())))
        .containsExactly(MessageEvent.values());
  }

  @Test
  void theOldestEntriesAreEvictedFirst() {
    Timeline timeline = Timeline.EMPTY;
    for (int offset = 0; offset < 100; offset += 10) {
      int first = offset;
      timeline =
          timeline.apply(
              new TimelineAppended(
                  IntStream.range(first, first + 10)
                      .mapToObj(n -> new TimelineEntry(n, n, MessageEvent.FINISHED, 1, "me", "h:1"))
                      .toList(),
                  25));
    }
    assertThat(timeline.of(74)).isEmpty();
    assertThat(timeline.of(75)).hasSize(1);
    assertThat(timeline.of(99)).extracting(TimelineEntry::atMillis).containsExactly(99L);
    assertThat(timeline.apply(new TimelineAppended(List.of(), 0)).of(99)).isEmpty();
  }
}
