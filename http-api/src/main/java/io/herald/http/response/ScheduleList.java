package io.herald.http.response;

import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_ABSENT;
import static com.fasterxml.jackson.annotation.JsonInclude.Include.NON_NULL;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import io.herald.broker.schedule.ScheduleStatus;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** {@code /topic/schedule}. */
public record ScheduleList(TopicName topic, List<Entry> schedules) {
  /**
   * A schedule.
   *
   * @param node the node that stores it; null unless several nodes were queried
   * @param nextAt null if the node cannot compute it
   * @param lastAt its latest stored occurrence; null if there is none
   */
  @JsonInclude(NON_NULL)
  public record Entry(
      String node,
      String name,
      String cron,
      String zone,
      @JsonSerialize(using = HeraldJson.Payload.class) String body,
      Instant nextAt,
      Instant lastAt) {
    public Entry on(String other) {
      return new Entry(other, name, cron, zone, body, nextAt, lastAt);
    }
  }

  /** {@code /topic/schedule/delete}, and {@code /topic/schedule/run} with the message's ID. */
  public record Handled(
      TopicName topic, String name, @JsonInclude(NON_ABSENT) Optional<String> id) {}

  public static ScheduleList of(TopicName topic, List<ScheduleStatus> schedules) {
    return new ScheduleList(topic, schedules.stream().map(ScheduleList::entry).toList());
  }

  private static Entry entry(ScheduleStatus status) {
    return new Entry(
        null,
        status.name(),
        status.spec().cron(),
        status.spec().zone(),
        status.spec().body(),
        time(status.nextMillis()),
        time(status.lastMillis()));
  }

  private static Instant time(long millis) {
    return millis == 0 ? null : Instant.ofEpochMilli(millis);
  }
}
