package io.herald.apps.admin;

import io.herald.apps.text.TextTable;
import io.herald.broker.limit.BusiestPublishers.PublisherRate;
import io.herald.broker.limit.TopicTraffic.Counts;
import io.herald.http.response.TopicPublishers;
import java.util.ArrayList;
import java.util.List;

/** The output of {@code herald topic publishers}. */
final class PublisherTable {
  private PublisherTable() {}

  private record Row(String publisher, String address, double rate, long bytes, boolean limited) {
    static Row of(PublisherRate rate) {
      return new Row(
          rate.publisher(),
          rate.address(),
          rate.messagesPerSecond(),
          Math.round(rate.bytesPerSecond()),
          rate.limited());
    }
  }

  static List<String> lines(TopicPublishers topic) {
    List<String> lines =
        new ArrayList<>(
            TextTable.of(topic.publishers().stream().map(Row::of).toList())
                .only("PUBLISHER", "ADDRESS", "MESSAGES/S=RATE", "BYTES/S=BYTES", "LIMITED")
                .optional("LIMITED")
                .lines());
    if (lines.isEmpty()) {
      lines.add("nothing has been published in the last 10 seconds");
    }
    Counts counts = topic.counts();
    if (!counts.equals(new Counts(0, 0, 0))) {
      lines.add("");
      lines.addAll(
          TextTable.wrapped(
              "messages over the limit: %d delayed, %d rejected, %d overflowed"
                  .formatted(
                      counts.delayedCount(), counts.rejectedCount(), counts.overflowedCount())));
    }
    return lines;
  }
}
