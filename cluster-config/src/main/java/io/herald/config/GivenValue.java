package io.herald.config;

import io.herald.common.http.HttpUrl;
import java.util.List;
import java.util.regex.Pattern;

/**
 * An unvalidated value for a setting, from one source.
 *
 * @param written the key as spelled in the source: {@code --tcp-address}, {@code
 *     HERALD_TCP_ADDRESS}
 */
record GivenValue(String name, String written, List<String> texts, SettingOrigin origin) {
  private static final Pattern QUOTED = Pattern.compile("['\"‘’‚“”„].*['\"‘’“”]");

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

  /** Rejects quotes that the source did not remove, as in Docker's environment files. */
  void requireNoQuotes(ValueType<?> type) {
    if (QUOTED.matcher(text()).matches() || texts.stream().anyMatch(QUOTED.asMatchPredicate())) {
      throw masked(type)
          .reject(
              origin.kind() == SettingOrigin.Kind.CONFIG_FILE
                  ? "the quotes would be part of the value; HOCON has only straight double quotes"
                  : "the quotes would be part of the value; remove them");
    }
  }

  SettingException reject(String problem) {
    return new SettingException(written + "=" + text() + " (" + origin + "): " + problem);
  }
}
