package io.herald.protocol.message;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/**
 * The header in which pipes list the sites that a message has left, so that it does not return to
 * them (docs/design/integrations.md). Its value is their IDs, oldest first and separated by commas.
 */
public final class VisitedSites {
  public static final String HEADER = "herald-sites";

  /** How much of this header does not count toward {@code --max-header-size}: 29 sites. */
  public static final int EXEMPT_BYTES_MAX = 512;

  /** The JSON around the value: the name, four quotes, a colon and a comma. */
  private static final int FRAMING_BYTES = HEADER.length() + 6;

  private VisitedSites() {}

  /** The ID of the site whose store has this unique name, as 16 hex digits. */
  public static String idOf(String store) {
    UUID hash = UUID.nameUUIDFromBytes(store.getBytes(UTF_8));
    return HexFormat.of()
        .toHexDigits(hash.getMostSignificantBits() ^ hash.getLeastSignificantBits());
  }

  /** The IDs in a message's headers. */
  public static List<String> in(Map<String, String> headers) {
    String ids = headers.get(HEADER);
    return ids == null ? List.of() : List.of(ids.split(",", -1));
  }

  /** A copy of the headers that also lists this site. */
  public static Map<String, String> with(Map<String, String> headers, String site) {
    if (headers.isEmpty()) {
      return Map.of(HEADER, site);
    }
    Map<String, String> all = new LinkedHashMap<>(headers);
    all.merge(HEADER, site, (earlier, last) -> earlier + "," + last);
    return all;
  }

  /** The bytes of these headers that do not count toward {@code --max-header-size}. */
  public static int exemptBytes(String json) {
    String ids = Headers.valueIn(json, HEADER);
    return ids.isEmpty() ? 0 : Math.min(EXEMPT_BYTES_MAX, FRAMING_BYTES + ids.length());
  }
}
