package io.herald.http;

import io.herald.broker.seek.SeekTarget;
import io.herald.config.NodeClock;
import io.herald.http.response.HttpError;
import io.herald.http.route.QueryParameters;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.text.TimeText;
import java.time.Instant;
import java.time.ZoneId;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses seek targets: the parameter of /channel/seek, and the body of Youzan's /channel/setoffset.
 */
final class SeekParameter {
  private static final Instant LAST = Instant.parse("2262-01-01T00:00:00Z");
  private static final Pattern TAGGED = Pattern.compile("([a-z_]+):(.+)", Pattern.DOTALL);

  private SeekParameter() {}

  /**
   * Reads {@code beginning}, {@code end}, {@code offset:N}, {@code id:ID} or a time, which may be
   * written as {@code timestamp:T}.
   *
   * @param name the parameter name, for the error message
   */
  static SeekTarget parse(String name, String text) {
    if (text.equals("beginning")) {
      return SeekTarget.BEGINNING;
    } else if (text.equals("end")) {
      return SeekTarget.END;
    }
    Matcher tagged = TAGGED.matcher(text);
    return switch (tagged.matches() ? tagged.group(1) : "") {
      case "offset" ->
          SeekTarget.offset(number(name + "=offset:N", tagged.group(2), MessageId.OFFSET_MAX));
      case "timestamp" -> moment(name + "=timestamp:T", tagged.group(2));
      case "id" -> message(name, tagged.group(2));
      default -> time(text).map(SeekTarget::time).orElseThrow(() -> invalid(name));
    };
  }

  static HttpError invalid(String name) {
    return HttpError.invalid(
        name
            + ": must be beginning, end, offset:N, id:ID (16 hex digits) or a time: "
            + TimeText.FORMS);
  }

  /** Reads {@code timestamp:SECONDS}, {@code msgcount:N} or {@code special:-1}. */
  static SeekTarget ofYouzan(String body) {
    Matcher tagged = TAGGED.matcher(body.strip());
    String kind = tagged.matches() ? tagged.group(1) : "";
    switch (kind) {
      case "timestamp":
        long last = LAST.getEpochSecond();
        return SeekTarget.time(
            Instant.ofEpochSecond(number("timestamp:SECONDS", tagged.group(2), last)));
      case "msgcount":
        return SeekTarget.count(number("msgcount:N", tagged.group(2), MessageId.OFFSET_MAX));
      case "special":
        if (tagged.group(2).equals("-1")) {
          return SeekTarget.END;
        }
        throw HttpError.invalid("special: must be -1 (the end)");
      case "virtual_queue":
        throw HttpError.invalid(
            "virtual_queue: not supported; positions are message offsets, not byte offsets");
      default:
        throw HttpError.invalid("body: must be timestamp:SECONDS, msgcount:N or special:-1");
    }
  }

  private static long number(String name, String text, long max) {
    if (text.matches("[0-9]{1,18}")) {
      long value = Long.parseLong(text);
      if (value <= max) {
        return value;
      }
    }
    throw HttpError.invalid(name + ": must be 0 to " + max);
  }

  /** Parses a message timestamp. */
  static SeekTarget moment(String name, String text) {
    return time(text)
        .map(SeekTarget::time)
        .orElseThrow(
            () ->
                HttpError.invalid(name + ": must be a time from 1970 to 2261: " + TimeText.FORMS));
  }

  private static Optional<Instant> time(String text) {
    try {
      return Optional.of(TimeText.parse(text, NodeClock.instant().atZone(ZoneId.systemDefault())))
          .filter(time -> !time.isBefore(Instant.EPOCH) && !time.isAfter(LAST));
    } catch (IllegalArgumentException none) {
      return Optional.empty();
    }
  }

  private static SeekTarget message(String name, String text) {
    long id = QueryParameters.id(text);
    if (id == MessageId.NONE) {
      throw HttpError.invalid(name + "=id:ID: must be the 16 hex digits of a message ID");
    }
    return SeekTarget.message(MessageId.partition(id), MessageId.offset(id), 0);
  }
}
