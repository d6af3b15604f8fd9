package io.herald.config;

import java.util.List;

/**
 * An unvalidated value for a setting, from one source.
 *
 * @param written the key as spelled in the source: {@code --tcp-address}, {@code
 *     HERALD_TCP_ADDRESS}
 */
record GivenValue(String name, String written, List<String> texts, SettingOrigin origin) {
  GivenValue {
    texts = List.copyOf(texts);
  }

  String text() {
    return String.join(",", texts);
  }

  GivenValue masked() {
    return new GivenValue(name, written, List.of(Secrets.MASK), origin);
  }

  SettingException reject(String problem) {
    return new SettingException(written + "=" + text() + " (" + origin + "): " + problem);
  }
}
