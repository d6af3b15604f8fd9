package io.herald.broker.schedule;

import io.herald.protocol.message.Headers;
import java.time.Instant;
import java.util.Map;

/** What accompanies the body of a schedule's message. */
public final class ScheduledMessage {
  /** Shown in place of a client's address. Without one, the message would be a dead letter. */
  public static final String PUBLISHER = "schedule";

  private ScheduledMessage() {}

  /** The header and the partition key of one message. */
  public static Headers headers(String schedule, long atMillis) {
    String time = Instant.ofEpochMilli(atMillis).toString();
    return Headers.ofFirst(Headers.toJson(Map.of(Headers.SCHEDULED_AT, time))).withKey(schedule, 1);
  }
}
