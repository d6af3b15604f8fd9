package io.herald.multijvm.model;

import io.herald.multijvm.faults.history.Settings;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * One operation, written as {@code VERB [TOPIC[/CHANNEL]] NAME=VALUE…}. The verb of a request is
 * its HTTP path or TCP command. Every step is valid in every state, so any subset of a script is a
 * script.
 */
record Step(String verb, String topic, String channel, Map<String, String> options) {
  static Step parse(String text) {
    String[] words = text.trim().split(" +", -1);
    String[] subject = {"", ""};
    Map<String, String> options = new LinkedHashMap<>();
    for (int i = 1; i < words.length; i++) {
      String[] pair = words[i].split("=", 2);
      if (pair.length == 2) {
        options.put(pair[0], pair[1]);
      } else {
        subject = (words[i] + "/").split("/", -1);
      }
    }
    return new Step(words[0], subject[0], subject[1], options);
  }

  /** An option; empty if it is absent. */
  String text(String name) {
    return options.getOrDefault(name, "");
  }

  int number(String name, int fallback) {
    return options.containsKey(name) ? Integer.parseInt(options.get(name)) : fallback;
  }

  /** An option in milliseconds, or in hours with the suffix {@code h}; 0 if it is absent. */
  long millis(String name) {
    return text(name).endsWith("h") ? Settings.millis(text(name)) : number(name, 0);
  }

  boolean is(String name) {
    return text(name).equals("true");
  }
}
