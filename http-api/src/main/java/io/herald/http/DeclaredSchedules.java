package io.herald.http;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.schedule.ScheduleSpec;
import io.herald.broker.schedule.ScheduleStatus;
import io.herald.http.response.HttpError;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/**
 * The field {@code schedules} of a {@link DeclarationBody}:
 *
 * <pre>
 * {"nightly": {"cron": "30 2 * * *", "zone": "Europe/Berlin", "body": "run"}}
 * </pre>
 */
record DeclaredSchedules(Map<String, ScheduleSpec> byName) {
  static final String FIELD = "schedules";
  static final DeclaredSchedules NONE = new DeclaredSchedules(Map.of());

  private static final Set<String> PARTS = Set.of("cron", "zone", "body");

  static DeclaredSchedules read(JsonNode wanted) {
    if (!wanted.isObject()) {
      throw HttpError.invalid(FIELD + ": must map each name to its cron, zone and body");
    }
    Map<String, ScheduleSpec> byName = new TreeMap<>();
    for (Map.Entry<String, JsonNode> each : wanted.properties()) {
      try {
        ScheduleSpec.checkName(each.getKey());
        byName.put(each.getKey(), spec(each.getValue()));
      } catch (IllegalArgumentException wrong) {
        throw HttpError.invalid(FIELD + "." + each.getKey() + ": " + wrong.getMessage());
      }
    }
    return new DeclaredSchedules(byName);
  }

  private static ScheduleSpec spec(JsonNode wanted) {
    if (!wanted.isObject()) {
      throw new IllegalArgumentException("must have the fields cron and body, and may have zone");
    }
    for (Map.Entry<String, JsonNode> part : wanted.properties()) {
      if (!PARTS.contains(part.getKey())) {
        throw new IllegalArgumentException(
            part.getKey() + ": unknown field; valid fields are cron, zone and body");
      } else if (part.getValue().isContainerNode()) { // YAML has not kept the types of its values
        throw new IllegalArgumentException(part.getKey() + ": must be text; put JSON in quotes");
      }
    }
    return ScheduleSpec.of(
        wanted.path("cron").asText(""),
        wanted.path("zone").asText(""),
        wanted.path("body").asText(""));
  }

  /** The changes that a topic with these schedules needs. */
  List<String> changes(List<ScheduleStatus> existing) {
    Map<String, ScheduleSpec> now = new HashMap<>();
    existing.forEach(each -> now.put(each.name(), each.spec()));
    List<String> changes = new ArrayList<>();
    byName.forEach(
        (name, wanted) -> {
          if (!wanted.equals(now.get(name))) {
            changes.add("schedule " + name + (now.containsKey(name) ? " changed" : " created"));
          }
        });
    return changes;
  }
}
