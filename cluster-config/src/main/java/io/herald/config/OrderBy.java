package io.herald.config;

import io.herald.common.text.JsonPath;
import java.util.Locale;
import java.util.regex.Pattern;

/**
 * The value of a channel's {@code order-by} setting: where a message's ordering key comes from.
 *
 * @param name the header name for {@link Kind#HEADER}, the path as it was given for {@link
 *     Kind#JSON}, and otherwise empty
 */
public record OrderBy(Kind kind, String name) {
  public static final OrderBy NONE = new OrderBy(Kind.NONE, "");
  public static final OrderBy PARTITION = new OrderBy(Kind.PARTITION, "");
  public static final OrderBy KEY = new OrderBy(Kind.KEY, "");
  public static final OrderBy PUBLISHER = new OrderBy(Kind.PUBLISHER, "");

  /** Completes "must be ...". */
  static final String FORM =
      "key, partition, publisher, header:NAME, json:PATH (such as json:customer.id or"
          + " json:/items/0/id) or none";

  private static final Pattern NAME = Pattern.compile("(?! )\\P{Cc}{1,255}(?<! )");

  public enum Kind {
    /** The setting is not set. */
    NONE,
    /** All messages of a partition have the same key. */
    PARTITION,
    /** The partition key that the publisher specified. */
    KEY,
    /** The value of a header. */
    HEADER,
    /** A field of a JSON body. */
    JSON,
    /** The client that published the message. */
    PUBLISHER
  }

  /** Throws IllegalArgumentException if the name does not suit the kind. */
  public OrderBy {
    boolean isNamed = kind == Kind.HEADER || kind == Kind.JSON;
    if (isNamed ? !NAME.matcher(name).matches() : !name.isEmpty()) {
      throw new IllegalArgumentException("must be " + FORM);
    }
    if (kind == Kind.JSON) {
      var unused = JsonPath.parseLiterally(name);
    }
  }

  /** Parses the setting's text; throws IllegalArgumentException if it is invalid. */
  public static OrderBy parse(String text) {
    int colon = text.indexOf(':');
    String kind = colon < 0 ? text : text.substring(0, colon);
    String name = colon < 0 ? "" : text.substring(colon + 1);
    return text.isEmpty() ? NONE : new OrderBy(Kind.valueOf(kind.toUpperCase(Locale.ROOT)), name);
  }

  public boolean isSet() {
    return kind != Kind.NONE;
  }

  /** Whether one key can be in several partitions, because publishes are not routed by it. */
  public boolean needsOnePartition() {
    return kind == Kind.HEADER || kind == Kind.JSON || kind == Kind.PUBLISHER;
  }

  /** The field that contains the key. Only for {@link Kind#JSON}. */
  public JsonPath path() {
    return JsonPath.parseLiterally(name);
  }

  /** The text of the setting, such as {@code header:tenant}; empty if it is not set. */
  @Override
  public String toString() {
    return isSet() ? kind.name().toLowerCase(Locale.ROOT) + (name.isEmpty() ? "" : ":" + name) : "";
  }
}
