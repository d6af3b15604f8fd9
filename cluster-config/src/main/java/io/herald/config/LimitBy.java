package io.herald.config;

import java.util.Locale;

/**
 * The value of a topic's {@code publish-limit-by} setting: who shares one publish limit.
 *
 * @param key what distinguishes the groups that each have their own limit, with the same meaning as
 *     in {@code order-by}; {@link OrderBy#NONE} if the whole topic shares the limit
 */
public record LimitBy(OrderBy key) {
  public static final LimitBy TOPIC = new LimitBy(OrderBy.NONE);
  public static final LimitBy PUBLISHER = new LimitBy(OrderBy.PUBLISHER);

  /** Completes "must be ...". */
  static final String FORM = "topic, publisher or header:NAME";

  /** Parses the setting's text; throws IllegalArgumentException if it is invalid. */
  public static LimitBy parse(String text) {
    if (text.toLowerCase(Locale.ROOT).equals("topic")) {
      return TOPIC;
    }
    LimitBy parsed = new LimitBy(OrderBy.parse(text));
    if (!parsed.equals(PUBLISHER) && !parsed.isHeader()) {
      throw new IllegalArgumentException("must be " + FORM);
    }
    return parsed;
  }

  public boolean isHeader() {
    return key.kind() == OrderBy.Kind.HEADER;
  }

  /** The text of the setting, such as {@code header:tenant}. */
  @Override
  public String toString() {
    return key.isSet() ? key.toString() : "topic";
  }
}
