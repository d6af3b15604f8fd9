package io.herald.lookup.announce;

import io.herald.protocol.name.ChannelName;
import java.util.Collection;
import java.util.HashSet;
import java.util.Set;

/**
 * What other servers know about a topic.
 *
 * @param channels its durable channels
 * @param pausedChannels those of them that are paused on any nsqd
 * @param isPaused whether the topic is paused on any nsqd
 * @param problems why channels may be missing, one phrase for each server that did not give a final
 *     response
 * @param pauseProblems the same for the paused state
 */
public record Listing(
    Set<ChannelName> channels,
    Set<ChannelName> pausedChannels,
    boolean isPaused,
    Set<String> problems,
    Set<String> pauseProblems) {
  /** The complete listing of a topic that no other server has. */
  public static final Listing NONE = of(Set.of());

  public Listing {
    channels = Set.copyOf(channels);
    pausedChannels = Set.copyOf(pausedChannels);
    problems = Set.copyOf(problems);
    pauseProblems = Set.copyOf(pauseProblems);
  }

  /** A complete listing in which nothing is paused. */
  public static Listing of(Collection<ChannelName> channels) {
    return new Listing(Set.copyOf(channels), Set.of(), false, Set.of(), Set.of());
  }

  /** An empty listing from a server that has to be queried again. */
  public static Listing incomplete(String problem) {
    return new Listing(Set.of(), Set.of(), false, Set.of(problem), Set.of());
  }

  /** An empty listing from a server that did not say what is paused. */
  static Listing pausesUnknown(String problem) {
    return new Listing(Set.of(), Set.of(), false, Set.of(), Set.of(problem));
  }

  /** Whether every server has given its final response. */
  public boolean isComplete() {
    return problems.isEmpty() && pauseProblems.isEmpty();
  }

  /** The union of both listings. */
  public Listing and(Listing other) {
    return new Listing(
        union(channels, other.channels),
        union(pausedChannels, other.pausedChannels),
        isPaused || other.isPaused,
        union(problems, other.problems),
        union(pauseProblems, other.pauseProblems));
  }

  private static <T> Set<T> union(Set<T> some, Set<T> others) {
    Set<T> all = new HashSet<>(some);
    all.addAll(others);
    return all;
  }
}
