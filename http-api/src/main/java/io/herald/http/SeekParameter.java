package io.herald.http;

import io.herald.broker.seek.SeekTarget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.text.TimeText;
import io.herald.http.response.HttpError;
import io.herald.http.route.QueryParameters;
import io.herald.protocol.message.MessageId;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses seek targets: the parameter of /channel/seek, and the body of Youzan's /channel/setoffset.
 */
final class SeekParameter {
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
      case "timestamp" -> moment(name + "=timestamp:T", text);
      case "id" -> message(name, tagged.group(2));
      default -> time(name, text).orElseThrow(() -> invalid(name));
    };
  }

  /** Like {@link #parse}, but also reads {@code last:N}. */
  static SeekTarget parseSearchStart(String name, String text) {
    return text.startsWith("last:")
        ? SeekTarget.last(
            number(name + "=last:N", text.substring("last:".length()), MessageId.OFFSET_MAX))
        : parse(name, text);
  }

  static HttpError invalid(String name) {
    return HttpError.invalid(
        name
            + ": must be beginning, end, offset:N, id:ID (16 hex digits) or a time: "
            + TimeText.FORMS);
  }

  /** Reads the body of /channel/setoffset; see {@link SeekTarget#ofYouzan}. */
  static SeekTarget ofYouzan(String body) {
    try {
      return SeekTarget.ofYouzan(body.strip());
    } catch (IllegalArgumentException wrong) {
      throw HttpError.invalid(wrong.getMessage());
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

  /** The last time of a range, in epoch nanoseconds, from the optional parameter {@code to}. */
  static long rangeEndNanos(QueryParameters query) {
    return query
        .find("to")
        .map(
            text -> SeekTarget.rangeEnd(Instant.ofEpochSecond(0, moment("to", text).nanos()), text))
        .map(end -> SeekTarget.time(end).nanos())
        .orElse(Long.MAX_VALUE);
  }

  /** Parses a message timestamp. */
  static SeekTarget moment(String name, String text) {
    return time(name, text)
        .orElseThrow(
            () ->
                HttpError.invalid(name + ": must be a time from 1970 to 2261: " + TimeText.FORMS));
  }

  private static Optional<SeekTarget> time(String name, String text) {
    try {
      ZonedDateTime now = NodeClock.instant().atZone(ZoneId.systemDefault());
      return Optional.of(SeekTarget.time(TimeText.parse(text, now)));
    } catch (TimeText.AmbiguousException ambiguous) {
      throw HttpError.invalid(name + ": " + ambiguous.getMessage());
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
