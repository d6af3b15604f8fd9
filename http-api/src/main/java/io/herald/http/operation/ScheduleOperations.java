package io.herald.http.operation;

import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.Operation.Section;

/** The schedules of a topic. */
public final class ScheduleOperations {
  private static final String NAME =
      "name: string The schedule's name, of 1 to 64 letters, digits, `.`, `_` or `-`.";
  private static final String NO_SCHEDULE = "404: TOPIC_NOT_FOUND SCHEDULE_NOT_FOUND";

  public static final Operation LIST =
      Operation.own("GET /topic/schedule", "listSchedules", Access.SEARCH_TOPIC, Reach.TOPIC)
          .titled(Section.TOPICS, "List a topic's schedules")
          .takes(Shared.TOPIC, "name?: string Only this schedule.")
          .responds("200: ScheduleList", NO_SCHEDULE);
  public static final Operation SET =
      Operation.own("POST /topic/schedule", "setSchedule", Access.ADMIN_TOPIC, Reach.ONE_OF_TOPIC)
          .titled(Section.TOPICS, "Create or replace a schedule")
          .explained("The topic is created if necessary.")
          .takes(
              Shared.TOPIC,
              NAME,
              "cron: string Minute, hour, day, month and weekday, such as `30 2 * * *`.",
              "zone?: string=UTC The time zone of `cron`, such as `Europe/Berlin`.",
              Shared.THIS_NODE)
          .with(Part.BODY, "text/plain: string The body of each message, up to 16 KiB of UTF-8.")
          .responds("200: ScheduleList", "409: THIS_NODE_REQUIRED", "413: BODY_TOO_BIG")
          .auditedAs("set", "set", "a schedule of %s");
  public static final Operation DELETE =
      Operation.own(
              "POST /topic/schedule/delete", "deleteSchedule", Access.ADMIN_TOPIC, Reach.TOPIC)
          .titled(Section.TOPICS, "Delete a schedule")
          .takes(Shared.TOPIC, NAME)
          .responds("200: ScheduleResult", NO_SCHEDULE)
          .auditedAs("delete", "deleted", "a schedule of %s");
  public static final Operation RUN =
      Operation.own("POST /topic/schedule/run", "runSchedule", Access.ADMIN_TOPIC, Reach.TOPIC)
          .titled(Section.TOPICS, "Publish a schedule's message now")
          .explained("The schedule's next time does not change.")
          .takes(Shared.TOPIC, NAME)
          .responds("200: ScheduleResult", NO_SCHEDULE, "429: RATE_LIMITED")
          .auditedAs("run", "ran", "a schedule of %s");

  private ScheduleOperations() {}
}
