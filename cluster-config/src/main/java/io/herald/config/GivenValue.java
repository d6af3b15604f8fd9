package io.herald.config;

import io.herald.common.http.HttpUrl;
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

  /** This value as an error may quote it. */
  GivenValue masked(ValueType<?> type) {
    if (type.equals(ValueType.SERVER)) {
      return new GivenValue(name, written, texts.stream().map(HttpUrl::shown).toList(), origin);
    }
    return type.equals(ValueType.SECRET)
        ? new GivenValue(name, written, List.of(Secrets.MASK), origin)
        : this;
  }

  SettingException reject(String problem) {
    return new SettingException(written + "=" + text() + " (" + origin + "): " + problem);
  }
}
