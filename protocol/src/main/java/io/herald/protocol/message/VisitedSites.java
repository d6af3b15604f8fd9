package io.herald.protocol.message;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Collections;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;

/**
 * The header in which pipes list the sites and topics that a message has left, so that it does not
 * loop. For each, oldest first, it has the site's ID and a hash of the topic's name:
 *
 * <pre>
 *   0123456789abcdef,/89abcdef,fedcba9876543210,/01234567
 * </pre>
 *
 * Earlier releases write no hash, and take it for the ID of another site.
 */
public final class VisitedSites {
  public static final String HEADER = "herald-sites";

  /** How much of this header does not count toward {@code --max-header-size}: 18 sites. */
  public static final int EXEMPT_BYTES_MAX = 512;

  /** The JSON around the value: the name, four quotes, a colon and a comma. */
  private static final int FRAMING_BYTES = HEADER.length() + 6;

  private static final String TOPIC_PREFIX = "/";

  private VisitedSites() {}

  /** The ID of the site whose store has this unique name, as 16 hex digits. */
  public static String idOf(String store) {
    UUID hash = UUID.nameUUIDFromBytes(store.getBytes(UTF_8));
    return HexFormat.of()
        .toHexDigits(hash.getMostSignificantBits() ^ hash.getLeastSignificantBits());
  }

  /** Whether a message has left any topic of one of these sites. */
  public static boolean hasLeft(Map<String, String> headers, Set<String> sites) {
    return !Collections.disjoint(sites, entries(headers));
  }

  /** Whether a message has left this topic of one of these sites, or an unknown topic of one. */
  public static boolean hasLeft(Map<String, String> headers, Set<String> sites, String topic) {
    List<String> entries = entries(headers);
    for (int i = 0; i < entries.size(); i++) {
      String next = i + 1 < entries.size() ? entries.get(i + 1) : "";
      if (sites.contains(entries.get(i))
          && (!next.startsWith(TOPIC_PREFIX) || next.equals(entryOf(topic)))) {
        return true;
      }
    }
    return false;
  }

  private static List<String> entries(Map<String, String> headers) {
    String all = headers.get(HEADER);
    return all == null ? List.of() : List.of(all.split(",", -1));
  }

  private static String entryOf(String topic) {
    return TOPIC_PREFIX + HexFormat.of().toHexDigits(topic.hashCode());
  }

  /** A copy of the headers that also lists this topic of this site. */
  public static Map<String, String> with(Map<String, String> headers, String site, String topic) {
    String left = site + "," + entryOf(topic);
    if (headers.isEmpty()) {
      return Map.of(HEADER, left);
    }
    Map<String, String> all = new LinkedHashMap<>(headers);
    all.merge(HEADER, left, (earlier, last) -> earlier + "," + last);
    return all;
  }

  /** The bytes of these headers that do not count toward {@code --max-header-size}. */
  public static int exemptBytes(String json) {
    String ids = Headers.valueIn(json, HEADER);
    return ids.isEmpty() ? 0 : Math.min(EXEMPT_BYTES_MAX, FRAMING_BYTES + ids.length());
  }
}
