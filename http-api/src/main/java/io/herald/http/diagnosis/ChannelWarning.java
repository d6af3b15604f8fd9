package io.herald.http.diagnosis;

import io.herald.broker.stats.Count;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * A warning about a channel, for {@code herald status} and the console's overview: its {@link
 * Diagnosis}, or a loss of messages.
 *
 * @param topic empty, like {@code channel}, if the warning only counts further channels
 * @param cause empty unless the kind is {@link Kind#BACKLOG}
 */
public record ChannelWarning(
    String topic, String channel, Kind kind, Optional<Cause> cause, boolean isUrgent, String text) {
  /** How many channels with the same problem are named; the rest are only counted. */
  private static final int NAMED_MAX = 5;

  /** How long a channel is reported after a client last gave up on one of its messages. */
  private static final Duration GAVE_UP_SHOWN = Duration.ofDays(1);

  /** What a warning is about. */
  public enum Kind {
    /** Clients may have abandoned messages at their own attempt limit. */
    GAVE_UP,
    /** The topic was full. */
    DROPPED,
    /** The channel is about to be deleted. */
    EXPIRING,
    BACKLOG
  }

  /** The warnings about these channels: urgent ones first, then losses, then larger backlogs. */
  public static List<ChannelWarning> of(List<ChannelState> channels, Instant now) {
    List<ChannelWarning> all = new ArrayList<>();
    channels.forEach(channel -> addLosses(channel, now, all));
    Diagnosis.of(channels, now).stream()
        .sorted(Comparator.comparingLong(Diagnosis::waiting).reversed())
        .forEach(
            each ->
                all.add(
                    new ChannelWarning(
                        each.topic(),
                        each.channel(),
                        Kind.BACKLOG,
                        Optional.of(each.cause()),
                        each.isUrgent(),
                        each.text())));
    all.sort(Comparator.comparing(ChannelWarning::isUrgent).reversed());
    Map<List<?>, List<ChannelWarning>> byProblem = new LinkedHashMap<>();
    for (ChannelWarning each : all) {
      List<?> problem = List.of(each.kind, each.cause, each.isUrgent);
      byProblem.computeIfAbsent(problem, any -> new ArrayList<>()).add(each);
    }
    return byProblem.values().stream().flatMap(alike -> limited(alike).stream()).toList();
  }

  private static List<ChannelWarning> limited(List<ChannelWarning> alike) {
    if (alike.size() <= NAMED_MAX) {
      return alike;
    }
    List<ChannelWarning> named = new ArrayList<>(alike.subList(0, NAMED_MAX));
    ChannelWarning first = alike.get(0);
    String text = "The same is true of " + count(alike.size() - NAMED_MAX, "other channel") + ".";
    named.add(new ChannelWarning("", "", first.kind, first.cause, first.isUrgent, text));
    return named;
  }

  private static void addLosses(ChannelState state, Instant now, List<ChannelWarning> all) {
    String name = state.topic() + "/" + state.channel();
    long gaveUp = state.value(Count.GAVE_UP);
    if (gaveUp > 0 && time(state, Count.GAVE_UP_AT).plus(GAVE_UP_SHOWN).isAfter(now)) {
      all.add(loss(state, Kind.GAVE_UP, gaveUp(state.topic(), state.channel(), gaveUp)));
    }
    long dropped = state.value(Count.DROPPED);
    if (dropped > 0) {
      String text =
          "Channel %s has lost %s since it was created, because its topic was full (drop-oldest).";
      all.add(loss(state, Kind.DROPPED, text.formatted(name, count(dropped, "message"))));
    }
    if (state.value(Count.EXPIRES) > 0) {
      String text =
          "%s has no consumer and will be deleted at %s because of its expire-unused setting.";
      Instant at = time(state, Count.EXPIRES).truncatedTo(ChronoUnit.MINUTES);
      all.add(loss(state, Kind.EXPIRING, text.formatted(name, at)));
    }
  }

  private static ChannelWarning loss(ChannelState state, Kind kind, String text) {
    return new ChannelWarning(state.topic(), state.channel(), kind, Optional.empty(), false, text);
  }

  private static Instant time(ChannelState state, Count count) {
    return Instant.ofEpochSecond(0, state.value(count));
  }

  /** Says that clients may have abandoned messages, and where those are. */
  public static String gaveUp(String topic, String channel, long count) {
    return ("Consumers of %1$s/%2$s may have abandoned %3$s at their own attempt limit. List the"
            + " dead letters with: herald dead-letters %1$s %2$s")
        .formatted(topic, channel, count(count, "message"));
  }

  static String count(long number, String thing) {
    return grouped(number) + " " + thing + (number == 1 ? "" : "s");
  }

  static String grouped(long number) {
    return String.format(Locale.ROOT, "%,d", number);
  }
}
