package io.herald.cluster.node;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import io.herald.cluster.node.Rejections.Port;
import io.herald.cluster.node.Rejections.Reason;
import io.herald.cluster.node.Rejections.Series;
import io.herald.testkit.CapturedLog;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("reads the log of the whole JVM")
class RejectionsTest {
  private final AtomicLong now = new AtomicLong();
  private final Rejections rejections =
      new Rejections(topic -> topic.value().startsWith("real"), now::get);
  private final CapturedLog log = CapturedLog.of(Rejections.class).atLevel(Level.WARN);

  @AfterEach
  void restoreLog() {
    log.close();
  }

  private void reject(String topic) {
    rejections.record(Port.HTTP, Reason.INVALID, topic, "10.0.0.7:1", "why");
  }

  private static Series series(String topic) {
    return new Series(Port.HTTP, Reason.INVALID, topic);
  }

  @Test
  void madeUpNamesLeaveRoomForRealTopicsAndNoRejectionIsLost() {
    int fixed = rejections.byTopic().size();
    IntStream.range(0, 3000).forEach(n -> reject("junk" + n));
    assertThat(rejections.byTopic()).hasSize(fixed + Rejections.UNKNOWN_SERIES_MAX);
    IntStream.range(0, 3000).forEach(n -> reject("real" + n));
    assertThat(rejections.byTopic())
        .hasSize(fixed + Rejections.SERIES_MAX)
        .containsEntry(series("real0"), 1L)
        .containsEntry(series(""), 6000L - Rejections.SERIES_MAX);

    now.addAndGet(Rejections.RETENTION.toNanos() + 1);
    reject("real0");
    assertThat(rejections.byTopic()).hasSize(fixed + 1).containsEntry(series("real0"), 2L);
    reject("new");
    assertThat(rejections.byTopic()).containsKey(series("new"));
    assertThat(rejections.total(Reason.INVALID)).isEqualTo(6002);
  }

  @Test
  void aFloodIsSampledAndHidesNoOtherReason() {
    IntStream.range(0, 100).forEach(n -> reject("real"));
    assertThat(log.events()).hasSize(1);
    IntStream.range(0, 100).forEach(n -> reject("real" + n));
    assertThat(log.events()).hasSize(Rejections.LINES_MAX);

    log.clear();
    rejections.record(Port.TCP, Reason.TOO_LARGE, "", "other", "big");
    now.addAndGet(Rejections.LOG_INTERVAL.toNanos());
    reject("real");
    assertThat(log.lines())
        .containsExactly(
            "client other rejected (port=tcp reason=too_large): big",
            "client 10.0.0.7:1 rejected (port=http reason=invalid topic=real): why (99 similar failures suppressed)");
  }

  @Test
  void aClientCanNeitherForgeNorLeakAnything() {
    String token = "herald_S" + "s".repeat(42);
    rejections.record(Port.TCP, Reason.INVALID, token, "a\nb " + token, "invalid command ssss");
    rejections.record(
        Port.HTTP, Reason.INVALID, "a\"} 1\n", "c", "password=ssss\n" + "x".repeat(9000));
    assertThat(rejections.byTopic().keySet()).allMatch(series -> series.topic().isEmpty());
    assertThat(log.lines())
        .hasSize(2)
        .allSatisfy(line -> assertThat(line).doesNotContain("ssss", "\n").hasSizeLessThan(600));
  }
}
