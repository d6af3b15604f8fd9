package io.herald.spark;

import io.herald.client.ClientSettings;
import io.herald.client.TopicReader;
import java.io.Serializable;
import java.util.HashMap;
import java.util.Map;
import org.apache.spark.sql.util.CaseInsensitiveStringMap;

/** The options of a query, which are also sent to the executors. */
record QueryOptions(Map<String, String> byName) implements Serializable {
  private static final long serialVersionUID = 1L;
  private static final String SETTING = "settings.";

  QueryOptions(CaseInsensitiveStringMap options) {
    this(new HashMap<>(options)); // names in lower case
  }

  /** Returns a string option; {@code name} must be lowercase. */
  String get(String name, String otherwise) {
    return byName.getOrDefault(name, otherwise);
  }

  long number(String name, long otherwise) {
    String text = get(name, "" + otherwise);
    if (!text.matches("[1-9][0-9]{0,17}")) {
      throw new IllegalArgumentException(name + "=" + text + ": must be a positive integer");
    }
    return Long.parseLong(text);
  }

  String topic() {
    String topic = get("topic", "");
    if (topic.isEmpty()) {
      throw new IllegalArgumentException("the topic option is required");
    }
    return topic;
  }

  ClientSettings settings() {
    ClientSettings settings = ClientSettings.DEFAULTS;
    for (Map.Entry<String, String> each : byName.entrySet()) {
      if (each.getKey().startsWith(SETTING)) {
        settings = settings.with(each.getKey().substring(SETTING.length()), each.getValue());
      }
    }
    return settings;
  }

  boolean isLossFatal() {
    return !get("failondataloss", "true").equalsIgnoreCase("false");
  }

  TopicReader history() {
    return new TopicReader(get("node", "127.0.0.1:4151"), topic(), settings());
  }
}
