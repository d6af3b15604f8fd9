package io.herald.cluster.membership;

import io.herald.common.format.DataFormat;
import io.herald.config.Endpoint;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;

/**
 * How far a node of a shared store has turned on a {@link DataFormat}. Nodes announce this in their
 * heartbeats, and no number ever decreases while a node runs.
 *
 * <pre>
 * readable ──every member reads it──► allowed ──every member has allowed it──► in use
 * </pre>
 *
 * <p>Two rounds are needed, because a node may be rolled back just after it has announced what it
 * reads. Once it has allowed a format, its store rejects the earlier release.
 *
 * @param readable the newest format of the node's release
 * @param allowed the newest format that its store may contain, which is recorded durably
 * @param inUse the format that it writes
 */
public record FormatState(int readable, int allowed, int inUse) {
  /**
   * What a node knows of the others.
   *
   * @param members the other members, including those that are silent
   * @param heard the states of the reachable nodes, including those that are still joining
   * @param isComplete false if the store may have further members
   */
  public record Others(
      Set<Endpoint> members, Map<Endpoint, FormatState> heard, boolean isComplete) {
    public static final Others UNKNOWN = new Others(Set.of(), Map.of(), false);

    /** The nodes that are silent or cannot read a format, sorted. */
    public List<String> lacking(int format) {
      return Stream.concat(members.stream(), heard.keySet().stream())
          .filter(node -> !heard.containsKey(node) || heard.get(node).readable < format)
          .map(Endpoint::toString)
          .distinct()
          .sorted()
          .toList();
    }
  }

  /** The state to which this node should move. It must store that before it announces it. */
  public FormatState next(Others others) {
    Collection<FormatState> heard = others.heard.values();
    // Only a unanimous round starts the use of a format, so one node's word for it is enough.
    int used = heard.stream().mapToInt(FormatState::inUse).reduce(inUse, Math::max);
    int allowable = allowed;
    if (others.isComplete && others.heard.keySet().containsAll(others.members)) {
      allowable = Math.max(allowed, lowest(heard, FormatState::readable));
      used = Math.max(used, lowest(heard, FormatState::allowed));
    }
    used = Math.min(used, readable);
    return new FormatState(readable, Math.max(allowable, used), used);
  }

  private int lowest(Collection<FormatState> others, ToIntFunction<FormatState> number) {
    return others.stream().mapToInt(number).reduce(number.applyAsInt(this), Math::min);
  }

  /** Why this node cannot share a store with another one; empty if it can. */
  Optional<String> conflictWith(FormatState other) {
    String text = "the store has data format %s %s, but the release %s reads up to %s: upgrade it";
    if (other.allowed > readable) {
      return Optional.of(text.formatted(other.allowed, "there", "here", readable));
    }
    return allowed > other.readable
        ? Optional.of(text.formatted(allowed, "here", "there", other.readable))
        : Optional.empty();
  }
}
