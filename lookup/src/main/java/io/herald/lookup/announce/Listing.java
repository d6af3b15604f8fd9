package io.herald.lookup.announce;

import io.herald.protocol.name.ChannelName;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * What other servers know about a topic.
 *
 * @param channels its durable channels
 * @param values the settings and pauses of the topic and those channels. Of two values for the same
 *     setting, the first one counts
 * @param problems why channels may be missing, one phrase for each server that did not give a final
 *     response
 * @param pauseProblems the same for the paused state
 * @param holdsDelivery whether a reachable node has yet to report what is paused
 */
public record Listing(
    Set<ChannelName> channels,
    List<Value> values,
    Set<String> problems,
    Set<String> pauseProblems,
    boolean holdsDelivery) {
  /** The complete listing of a topic that no other server has. */
  public static final Listing NONE = of(Set.of());

  /** A setting of a channel or, if that is empty, of the topic. */
  public record Value(Optional<ChannelName> channel, String name, String value) {
    public static final Value TOPIC_PAUSED = paused(Optional.empty());

    public static Value paused(Optional<ChannelName> channel) {
      return new Value(channel, "paused", "true");
    }

    /** Identifies the setting within the topic. */
    public String key() {
      return channel.map(ChannelName::value).orElse("") + "/" + name;
    }
  }

  public Listing {
    channels = Set.copyOf(channels);
    values = List.copyOf(values);
    problems = Set.copyOf(problems);
    pauseProblems = Set.copyOf(pauseProblems);
  }

  /** A complete listing in which nothing is paused. */
  public static Listing of(Collection<ChannelName> channels) {
    return new Listing(Set.copyOf(channels), List.of(), Set.of(), Set.of(), false);
  }

  /** A complete listing of these values and their channels. */
  public static Listing ofValues(List<Value> values) {
    List<ChannelName> channels = values.stream().flatMap(each -> each.channel().stream()).toList();
    return new Listing(Set.copyOf(channels), values, Set.of(), Set.of(), false);
  }

  /** An empty listing from a server that has to be queried again. */
  public static Listing incomplete(String problem) {
    return incomplete(problem, false);
  }

  /** Like the other overload; the topic may have to hold its messages until then. */
  public static Listing incomplete(String problem, boolean holdsDelivery) {
    return new Listing(Set.of(), List.of(), Set.of(problem), Set.of(), holdsDelivery);
  }

  /** An empty listing from a server that did not say what is paused. */
  static Listing pausesUnknown(String problem) {
    return new Listing(Set.of(), List.of(), Set.of(), Set.of(problem), false);
  }

  /** Whether every server has given its final response. */
  public boolean isComplete() {
    return problems.isEmpty() && pauseProblems.isEmpty();
  }

  /** The union of both listings. */
  public Listing and(Listing other) {
    return new Listing(
        union(channels, other.channels),
        Stream.concat(values.stream(), other.values.stream()).distinct().toList(),
        union(problems, other.problems),
        union(pauseProblems, other.pauseProblems),
        holdsDelivery || other.holdsDelivery);
  }

  private static <T> Set<T> union(Set<T> some, Set<T> others) {
    Set<T> all = new HashSet<>(some);
    all.addAll(others);
    return all;
  }
}
