package io.herald.tools.source;

import com.fasterxml.jackson.annotation.JsonInclude;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.YearMonth;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A syslog line, in RFC 5424 format or one of the many forms that RFC 3164 describes:
 *
 * <pre>
 *   &lt;PRI&gt;1 TIME HOST APP PID MSGID [ID NAME="VALUE"] MESSAGE
 *   &lt;PRI&gt;Dec 19 21:57:34 HOST APP[PID]: MESSAGE
 * </pre>
 *
 * <p>Missing parts are null. Parsing never fails: unrecognized parts remain in the message text.
 * The components are the JSON fields.
 *
 * @param time in UTC, as in RFC 3339
 * @param host the host name given by the sender, or else its address
 * @param sender the address that the line came from: the host's own or a relay's
 * @param app the program
 * @param pid its process ID, as given by the sender
 * @param msgid the message type
 * @param facility such as {@code daemon}; {@code user} if the line has none
 * @param severity such as {@code err}; {@code notice} if the line has none
 * @param data the structured data: parameters by element ID; a repeated parameter has a list of
 *     values
 * @param message the text
 */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record SyslogMessage(
    String time,
    String host,
    String sender,
    String app,
    String pid,
    String msgid,
    String facility,
    String severity,
    Map<String, Map<String, Object>> data,
    String message) {

  /** Indexed by number (RFC 5424, 6.2.1). */
  public static final List<String> FACILITIES =
      List.of(
          ("kern user mail daemon auth syslog lpr news uucp cron authpriv ftp ntp security console"
                  + " solaris-cron local0 local1 local2 local3 local4 local5 local6 local7")
              .split(" ", -1));

  private static final List<String> SEVERITIES =
      List.of("emerg", "alert", "crit", "err", "warning", "notice", "info", "debug");
  private static final List<String> MONTHS =
      List.of("Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec");

  /** The priority that relays must assume (RFC 3164, 4.3.3): user.notice. */
  private static final int UNSPECIFIED_PRIORITY = 13;

  private static final Pattern PRIORITY = Pattern.compile("<(\\d{1,3})>");

  /**
   * A word before a colon can also be a program name, so most time zones match only if a Cisco
   * message follows.
   */
  private static final String ZONE =
      "(?: (?<zone>(?:UTC|GMT)(?:[+-]\\d{1,2}(?::?\\d{2})?)?(?= ?:)"
          + "|[A-Za-z]{3,9}(?= ?:.{0,99}%[A-Z][\\w-]{0,99}-\\d-[A-Z])"
          + "|[A-Z]{3,4}(?= (?:19|20)\\d{2} )))?";

  /**
   * The year can appear in three positions:
   *
   * <pre>
   *   Dec 19 21:57:34            2025 Jun 25 11:27:28 GMT:     *Mar  1 18:46:11.123 UTC:
   *   Dec 19 2026 21:57:34:      Mar 18 17:56:52.401 2022      Jul  5 2026 04:03:01 PM.688 UTC :
   * </pre>
   */
  private static final Pattern BSD_TIME =
      Pattern.compile(
          "[*.]?(?:(?<first>\\d{4}) )?(?<month>[A-Z][a-z]{2}) {1,2}(?<day>\\d{1,2}) "
              + "(?:(?<middle>\\d{4}) )?(?<clock>\\d{2}:\\d{2}:\\d{2})"
              + "(?: (?<half>[AP]M))?(?:[.,](?<fraction>\\d{1,9}))?"
              + ZONE
              + "(?: (?<last>(?:19|20)\\d{2})(?= |:))?(?<colon> ?:)?(?: +|$)");

  /** Some senders write the RFC 5424 version without the rest of that header. */
  private static final Pattern ISO_TIME =
      Pattern.compile(
          "(?:1 )?(?<local>\\d{4}-\\d{2}-\\d{2}T[0-9:.]{8,18})(?<offset>Z|[+-]\\d{2}:?\\d{2})?"
              + "(?<colon> ?:)? +");

  /** Seconds since the epoch, as Meraki devices write it. */
  private static final Pattern EPOCH_TIME = Pattern.compile("(?:1 )?(\\d{10})\\.(\\d{1,9}) +");

  /** Device uptime, such as {@code 2y10w:}, which does not give the actual time. */
  private static final Pattern UPTIME =
      Pattern.compile("(?:\\d{2}:\\d{2}:\\d{2}|\\d{1,3}[ywd]\\d{1,2}[wdh]): (?=%)");

  /** The location within a large Cisco router: {@code RP/0/RP0/CPU0:}. */
  private static final Pattern ROUTER_PART =
      Pattern.compile("[A-Z]{1,9}/\\d[\\w/]{1,30}:(?=[A-Z*.])");

  private static final Pattern COUNTER = Pattern.compile("\\d{0,10}:?");
  private static final int DEVICE_WORDS_MAX = 5;

  /** Abbreviations that {@link ZoneId} does not know. Ambiguous ones are omitted. */
  private static final Map<String, String> ZONES =
      Map.of(
          "CEST", "+02:00", "EEST", "+03:00", "EDT", "-04:00", "CDT", "-05:00", "MDT", "-06:00",
          "PDT", "-07:00", "PST", "-08:00");

  /** A device clock that runs ahead is more likely than a line that is almost a year old. */
  private static final Duration AHEAD_MAX = Duration.ofDays(31);

  /** The longest gap between leap years: 1896 to 1904, 2096 to 2104. */
  private static final int YEARS_BACK = 8;

  /** The separator after the priority. */
  private static final Pattern GAP = Pattern.compile(" +|:(?=[A-Z])");

  private static final String LEVEL =
      "(?:emerg|alert|crit|err|error|warning|warn|notice|info|debug) ";

  /** A priority name before the host, such as {@code user.info}. */
  private static final Pattern PRIORITY_NAME = Pattern.compile("[a-z]{3,8}\\d?\\." + LEVEL);

  /** A log level after the host, as written by F5 devices. */
  private static final Pattern LEVEL_BEFORE_TAG =
      Pattern.compile(LEVEL + "(?=[^\\s\\[\\]:]{1,128}(?:\\[\\d*])?:)");

  /** AIX writes this before the host. */
  private static final Pattern FORWARDED =
      Pattern.compile("Message forwarded from ([^\\s:]{1,255}): ");

  private static final Pattern TAG =
      Pattern.compile("([^\\s\\[\\]:]{1,128})(?:\\[([^\\]\\s]{0,128})]:?|:(?= |$)) ?");

  /** A program with spaces in its name, such as {@code Time Machine[42]:}; only after the host. */
  private static final Pattern TAG_OF_WORDS =
      Pattern.compile("((?:[A-Z][\\w.()-]{0,40} ){1,5}[A-Z(][\\w.()-]{0,40})\\[(\\d{1,10})\\]: ?");

  /** A Cisco message mnemonic, such as {@code %ASA-6-305012}. */
  private static final Pattern MNEMONIC = Pattern.compile("(%[^\\s:\\[]{1,127}) ?: ?");

  private static final Pattern HOST = Pattern.compile("([^\\s\\[]{0,254}[^\\s\\[:]) (?:: )?");

  /**
   * Parses a line.
   *
   * @param now determines the year, which RFC 3164 omits: the latest year that does not put the
   *     time far in the future
   * @param zone the time zone for timestamps that have none
   * @param sender the source address
   */
  static SyslogMessage parse(String line, Instant now, ZoneId zone, String sender) {
    Matcher priority = PRIORITY.matcher(line);
    if (priority.lookingAt()) {
      int value = Integer.parseInt(priority.group(1));
      if (value < FACILITIES.size() * SEVERITIES.size()) {
        return new Parser(line, priority.end(), value, now, zone).parse(sender);
      }
    }
    return new Parser(line, 0, UNSPECIFIED_PRIORITY, now, zone).parse(sender);
  }

  /** The value of a field in a topic pattern. */
  String field(String name) {
    return switch (name) {
      case "app" -> app;
      case "host" -> host;
      case "facility" -> facility;
      case "severity" -> severity;
      default -> null;
    };
  }

  private static final class Parser {
    private static final String BYTE_ORDER_MARK = "\uFEFF";

    private final String line;
    private final int priority;
    private final Instant now;
    private final ZoneId zone;
    private int at;
    private String time;
    private String host;
    private String app;
    private String pid;
    private String msgid;
    private Map<String, Map<String, Object>> data;
    private boolean isAfterColon; // a colon followed the time, so no host follows

    Parser(String line, int from, int priority, Instant now, ZoneId zone) {
      this.line = line;
      this.at = from;
      this.priority = priority;
      this.now = now;
      this.zone = zone;
    }

    SyslogMessage parse(String sender) {
      int start = at;
      if (!(line.startsWith("1 ", at) && isNewHeader())) {
        at = start;
        oldHeader();
      }
      String text = line.substring(Math.min(at, line.length()));
      return new SyslogMessage(
          time,
          host == null ? sender : host,
          sender,
          app,
          pid,
          msgid,
          FACILITIES.get(priority / SEVERITIES.size()),
          SEVERITIES.get(priority % SEVERITIES.size()),
          data,
          text.startsWith(BYTE_ORDER_MARK) ? text.substring(1) : text);
    }

    /**
     * Parses an RFC 5424 header. Returns false if the line starts with 1 but is in another format.
     */
    private boolean isNewHeader() {
      at += 2;
      String written = word();
      String[] names = {word(), word(), word(), word()};
      if (names[3] == null || (written.length() > 1 && utc(written) == null)) {
        return false;
      }
      if (names[0].endsWith(":") || names[1].contains("|")) {
        return false; // a tag or a CEF message follows the time or the host
      }
      time = utc(written);
      host = value(names[0]);
      app = value(names[1]);
      pid = value(names[2]);
      msgid = value(names[3]);
      structuredData();
      return true;
    }

    /** Reads up to the next space; null if there is none. */
    private String word() {
      int end = line.indexOf(' ', at);
      if (end < 0) {
        return null;
      }
      String word = line.substring(at, end);
      at = end + 1;
      return word;
    }

    private static String value(String word) {
      return word.equals("-") || word.isEmpty() ? null : word;
    }

    private void structuredData() {
      int start = at;
      if (line.startsWith("-", at)) {
        at++;
      } else if (line.startsWith("[", at)) {
        Map<String, Map<String, List<String>>> elements = new LinkedHashMap<>();
        while (line.startsWith("[", at)) {
          if (!isElement(elements)) {
            at = start; // it remains part of the text
            return;
          }
        }
        data = new LinkedHashMap<>();
        elements.forEach((id, parameters) -> data.put(id, unwrapped(parameters)));
      }
      at += line.startsWith(" ", at) ? 1 : 0;
    }

    private static Map<String, Object> unwrapped(Map<String, List<String>> parameters) {
      Map<String, Object> values = new LinkedHashMap<>();
      parameters.forEach((name, all) -> values.put(name, all.size() == 1 ? all.get(0) : all));
      return values;
    }

    /** {@code [ID NAME="VALUE" NAME="VALUE"]}. */
    private boolean isElement(Map<String, Map<String, List<String>>> elements) {
      at++;
      String id = until(" ]");
      Map<String, List<String>> values = elements.computeIfAbsent(id, any -> new LinkedHashMap<>());
      while (line.startsWith(" ", at)) {
        at++;
        String name = until("= ]\"");
        if (!line.startsWith("=\"", at)) {
          return false;
        }
        at += 2;
        String value = quoted();
        if (value == null) {
          return false;
        }
        values.computeIfAbsent(name, any -> new ArrayList<>()).add(value);
      }
      boolean isClosed = line.startsWith("]", at);
      at++;
      return isClosed && !id.isEmpty();
    }

    private String until(String ends) {
      int from = at;
      while (at < line.length() && ends.indexOf(line.charAt(at)) < 0) {
        at++;
      }
      return line.substring(from, at);
    }

    private String quoted() {
      StringBuilder value = new StringBuilder();
      for (; at < line.length(); at++) {
        char c = line.charAt(at);
        if (c == '"') {
          at++;
          return value.toString();
        }
        boolean isEscape =
            c == '\\' && at + 1 < line.length() && "\"\\]".indexOf(line.charAt(at + 1)) >= 0;
        value.append(isEscape ? line.charAt(++at) : c);
      }
      return null;
    }

    /** Parses an RFC 3164 header or one of its many nonstandard variants. */
    private void oldHeader() {
      int start = at;
      find(GAP);
      if (isDeviceHeader()) {
        isTag();
        return;
      }
      time = time();
      if (time != null) {
        find(PRIORITY_NAME);
        if (!isTag() && !isAfterColon) {
          hostAndTag();
        }
      } else if (!isTag()) {
        at = start;
      }
    }

    private void hostAndTag() {
      Matcher name = find(FORWARDED);
      name = name == null ? find(HOST) : name;
      if (name != null) {
        host = name.group(1);
        isDeviceHeader(); // a relay has prepended its own header
        find(LEVEL_BEFORE_TAG);
        if (!isTag()) {
          hasTag(find(TAG_OF_WORDS));
        }
      }
    }

    /**
     * The header that Cisco devices write before the text:
     *
     * <pre>
     *   [COUNTER:] [HOST:] [COUNTER:] [*TASK:] [RP/0/RP0/CPU0:]TIME:
     * </pre>
     */
    private boolean isDeviceHeader() {
      int start = at;
      String name = null;
      boolean isDevice = false;
      for (int words = 0; words < DEVICE_WORDS_MAX; words++) {
        isDevice |= find(ROUTER_PART) != null;
        String found = time();
        boolean isTimeOfDevice =
            found != null && isAfterColon && (isDevice || line.startsWith("%", at));
        if (isTimeOfDevice || find(UPTIME) != null) {
          time = time == null ? found : time;
          host = host == null ? name : host;
          return true;
        }
        String word = found == null ? word() : null;
        if (word != null && (word.startsWith("*") || COUNTER.matcher(word).matches())) {
          isDevice = true;
        } else if (word != null && name == null) {
          name = word.endsWith(":") ? word.substring(0, word.length() - 1) : word;
        } else {
          break;
        }
      }
      at = start;
      return false;
    }

    private boolean isTag() {
      Matcher tag = find(MNEMONIC);
      if (tag != null) {
        app = tag.group(1);
        return true;
      }
      return hasTag(find(TAG));
    }

    private boolean hasTag(Matcher tag) {
      if (tag != null) {
        app = tag.group(1);
        pid = tag.group(2);
      }
      return tag != null;
    }

    /** Matches the pattern at the current position and moves past it; null if there is no match. */
    private Matcher find(Pattern pattern) {
      Matcher matcher = pattern.matcher(line).region(at, line.length());
      if (!matcher.lookingAt()) {
        return null;
      }
      at = matcher.end();
      return matcher;
    }

    /** Reads a time and moves past it; null if there is none. */
    private String time() {
      int start = at;
      isAfterColon = false;
      try {
        Matcher found = find(BSD_TIME);
        if (found != null) {
          isAfterColon = found.group("colon") != null;
          return instant(found).toString();
        }
        found = find(ISO_TIME);
        if (found != null) {
          isAfterColon = found.group("colon") != null;
          return LocalDateTime.parse(found.group("local"))
              .atZone(zone(found.group("offset")))
              .toInstant()
              .toString();
        }
        found = find(EPOCH_TIME);
        return found == null
            ? null
            : Instant.ofEpochSecond(Long.parseLong(found.group(1)), nanos(found.group(2)))
                .toString();
      } catch (DateTimeException e) { // such as 99:99:99
        at = start;
        return null;
      }
    }

    private Instant instant(Matcher bsd) {
      LocalTime clock = LocalTime.parse(bsd.group("clock")).withNano(nanos(bsd.group("fraction")));
      if (bsd.group("half") != null) {
        clock = clock.withHour(clock.getHour() % 12 + (bsd.group("half").equals("PM") ? 12 : 0));
      }
      int month = MONTHS.indexOf(bsd.group("month")) + 1;
      int day = Integer.parseInt(bsd.group("day"));
      ZoneId there = zone(bsd.group("zone"));
      for (String year : List.of("first", "middle", "last")) {
        if (bsd.group(year) != null) {
          LocalDate date = LocalDate.of(Integer.parseInt(bsd.group(year)), month, day);
          return date.atTime(clock).atZone(there).toInstant();
        }
      }
      int next = now.atZone(there).getYear() + 1;
      for (int year = next; year >= next - 1 - YEARS_BACK; year--) {
        if (YearMonth.of(year, month).isValidDay(day)) {
          Instant possible = LocalDate.of(year, month, day).atTime(clock).atZone(there).toInstant();
          if (!possible.isAfter(now.plus(AHEAD_MAX))) {
            return possible;
          }
        }
      }
      throw new DateTimeException("no year has such a day");
    }

    private static int nanos(String fraction) {
      return fraction == null ? 0 : Integer.parseInt((fraction + "00000000").substring(0, 9));
    }

    private ZoneId zone(String name) {
      try {
        return name == null ? zone : ZoneId.of(name.toUpperCase(Locale.ROOT), ZONES);
      } catch (DateTimeException e) {
        return zone; // a custom zone name, configured on the device
      }
    }

    private static String utc(String written) {
      try {
        return OffsetDateTime.parse(written).toInstant().toString();
      } catch (DateTimeException e) {
        return null;
      }
    }
  }
}
