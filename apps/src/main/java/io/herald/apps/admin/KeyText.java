package io.herald.apps.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.apps.api.Subject;
import io.herald.apps.text.TextTable;
import io.herald.broker.stats.Count;
import io.herald.common.text.Printable;
import io.herald.config.OrderBy;
import io.herald.http.response.ResponseBodies.ChannelKeys;
import io.herald.http.response.ResponseBodies.Unblocked;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;

/** Describes the keys of an ordered channel. */
final class KeyText {
  private KeyText() {}

  /** Reads the key totals from a channel's entry in {@code /stats}. */
  static ChannelKeys totals(Subject channel, JsonNode stats) {
    return new ChannelKeys(
        new TopicName(channel.topic()),
        new ChannelName(channel.channel()),
        stats.path("order_by").asText(),
        stats.path(Count.ACTIVE_KEYS.field()).asLong(),
        stats.path(Count.WAITING_FOR_KEY.field()).asLong(),
        stats.path(Count.BLOCKED_KEYS.field()).asLong(),
        0,
        stats.path(Count.ORDER_LIMIT.field()).asLong() > 0,
        List.of());
  }

  /** A sentence on how the channel is ordered, with its active keys and waiting messages. */
  static String order(ChannelKeys keys) {
    return isByPartition(keys.orderBy())
        ? "ordered by partition: each delivers one message at a time, to one consumer"
        : "ordered by %s: %s, %s queued behind them, not counting unread messages"
            .formatted(
                Printable.of(keys.orderBy()),
                TextTable.count(keys.activeKeys(), "active key"),
                TextTable.count(keys.waitingForKey(), "message"));
  }

  private static List<String> summary(ChannelKeys keys) {
    List<String> sentences = new ArrayList<>(List.of(order(keys)));
    if (keys.isLimitReached()) {
      sentences.add(
          ("Channel %1$s/%2$s has stopped reading ahead,"
                  + " because too many messages are waiting for their keys."
                  + " The first key of herald channel keys %1$s %2$s has the longest queue.")
              .formatted(keys.topic(), keys.channel()));
    }
    if (keys.blockedKeys() > 0) {
      String unit = isByPartition(keys.orderBy()) ? "blocked partition" : "blocked key";
      sentences.add(
          ("Channel %1$s/%2$s has %3$s. To continue, run herald channel unblock %1$s %2$s with"
                  + " --retry or --skip.")
              .formatted(keys.topic(), keys.channel(), TextTable.count(keys.blockedKeys(), unit)));
    }
    return sentences.stream().flatMap(each -> TextTable.wrapped(each).stream()).toList();
  }

  private static boolean isByPartition(String orderBy) {
    return orderBy.equals(OrderBy.PARTITION.toString());
  }

  /** Formats the response of {@code GET /channel/keys}. */
  static List<String> lines(ChannelKeys keys) {
    if (keys.orderBy().isEmpty()) {
      return List.of(
          "channel %s of topic %s is not ordered".formatted(keys.channel(), keys.topic()));
    }
    TextTable table = TextTable.of(keys.keys());
    TextTable shown =
        isByPartition(keys.orderBy())
            ? table.only("NODE", "PARTITION", "MESSAGE=ID", "STATE", "ATTEMPTS", "REASON")
            : table.only(
                "KEY", "NODE", "PARTITION", "WAITING", "MESSAGE=ID", "STATE", "ATTEMPTS", "REASON");
    List<String> lines = new ArrayList<>(shown.optional("REASON").lines());
    if (!lines.isEmpty()) {
      lines.add("");
    }
    lines.addAll(summary(keys));
    return lines;
  }

  /** Formats the response of {@code POST /channel/unblock}. */
  static List<String> lines(Unblocked done) {
    String channel = done.topic() + "/" + done.channel();
    String verb = done.action().equals("retry") ? "retrying " : "dead-lettered ";
    return List.of(
        done.unblocked() == 0
            ? "no messages are blocked in " + channel
            : verb + TextTable.count(done.unblocked(), "blocked message") + " in " + channel);
  }
}
