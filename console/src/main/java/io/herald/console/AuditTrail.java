package io.herald.console;

import io.herald.http.operation.Operation;
import io.herald.http.operation.Operation.Verb;
import io.herald.http.operation.Operations;
import io.herald.http.operation.Parameter;
import io.herald.http.response.HttpError;
import io.herald.http.route.AuditLog;
import io.herald.http.route.QueryParameters;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Summarizes user actions from the audit logs of all nodes: one sentence per action, however many
 * nodes it affected. Previews are omitted. Has no side effects.
 */
final class AuditTrail {
  /**
   * The maximum time between log entries for the same change on different nodes, including clock
   * skew.
   */
  private static final Duration TOGETHER = Duration.ofSeconds(10);

  /**
   * The window for detecting duplicate entries. A node may log a change twice, as nsqd and as
   * nsqlookupd.
   */
  private static final Duration TWICE = Duration.ofSeconds(1);

  /** A command repeats a pending request within this time, until the change is complete. */
  private static final Duration REPEATED = Duration.ofMinutes(1);

  private static final int NOT_FOUND = 404;
  private static final int NOT_AVAILABLE = 503;
  private static final Pattern MILLIS = Pattern.compile("timestamp:([0-9]{13})\\b");

  private AuditTrail() {}

  /** An entry of {@code /audit}, with the node that logged it. */
  record Entry(
      Instant at,
      String who,
      String what,
      String topic,
      String channel,
      String query,
      String value,
      String from,
      int result,
      String node) {
    private boolean isSameAs(Entry other) {
      return what.equals(other.what) && query.equals(other.query) && value.equals(other.value);
    }

    private boolean isSoonAfter(Instant earlier, Duration limit) {
      return Duration.between(earlier, at).abs().compareTo(limit) <= 0;
    }

    /** The operation, if this is a change over HTTP. */
    private Optional<Operation> change() {
      return change(what.substring(what.indexOf(' ') + 1));
    }

    private Optional<Operation> change(String path) {
      return what.startsWith("GET ") ? Optional.empty() : Operations.find("POST", path);
    }

    /** A change that the console has rejected has the console's own path before the operation's. */
    private Optional<Verb> verb() {
      return IntStream.range(0, what.length())
          .filter(at -> what.charAt(at) == '/')
          .boxed()
          .flatMap(at -> change(what.substring(at)).stream())
          .findFirst()
          .flatMap(Operation::verb);
    }

    /**
     * Whether this is a dry run on an endpoint that supports it, and so declares a default. Other
     * endpoints ignore {@code dry_run}, so it must not hide their changes.
     */
    private boolean isPreview() {
      try {
        if (change().flatMap(it -> it.parameter("execute")).isPresent()) {
          return query.length() < AuditLog.TEXT_LENGTH_MAX // otherwise execute may be cut off
              && !QueryParameters.parse(query).isTrue("execute");
        }
        return change().flatMap(it -> it.parameter("dry_run")).map(Parameter::fallback).isPresent()
            && QueryParameters.parse(query).isTrue("dry_run");
      } catch (HttpError malformed) {
        return false;
      }
    }

    private boolean isDone() {
      return result < 400 || isPending();
    }

    private boolean isPending() {
      return result == NOT_AVAILABLE && what.endsWith("freeze") && value.equals(AuditLog.PENDING);
    }

    /** Whether the request timed out or failed after the change may have been made. */
    private boolean isUnknown() {
      return result >= 500 && result != NOT_AVAILABLE;
    }

    /** The same for all copies of an entry. A node's address can change when it restarts. */
    private Entry withoutNode() {
      return new Entry(at, who, what, topic, channel, query, value, from, result, "");
    }
  }

  /**
   * An action that a user performed or attempted.
   *
   * @param from the address that the request came from
   */
  record Action(Instant at, String text, String from, boolean isRejected) {}

  /**
   * Lists the actions, newest first.
   *
   * @param entries may have several copies of an entry, of which the first one counts
   * @param isEverywhere whether all nodes share the topics, regardless of which node made the
   *     change
   */
  static List<Action> of(
      Collection<Entry> entries,
      boolean isEverywhere,
      Collection<String> nodes,
      UnaryOperator<String> name) {
    List<List<Entry>> actions = new ArrayList<>();
    Map<List<String>, List<Entry>> latest = new HashMap<>(); // by caller and subject
    Set<Entry> seen = new HashSet<>();
    entries.stream()
        .filter(entry -> seen.add(entry.withoutNode()) && !entry.isPreview())
        .sorted(Comparator.comparing(Entry::at).reversed())
        .forEach(
            entry -> {
              List<String> subject = List.of(entry.who(), entry.topic(), entry.channel());
              List<Entry> action = latest.get(subject);
              if (action == null || !belongs(entry, action)) {
                action = new ArrayList<>();
                actions.add(action);
                latest.put(subject, action);
              }
              action.add(entry);
            });
    return actions.stream()
        .map(action -> summarize(action, isEverywhere, nodes, name))
        .sorted(Comparator.comparing(Action::at).reversed())
        .toList();
  }

  private static boolean belongs(Entry entry, List<Entry> action) {
    Entry next = action.get(action.size() - 1);
    if (entry.isPending() && next.isDone() && entry.what().equals(next.what())) {
      return entry.isSoonAfter(next.at(), REPEATED);
    }
    return entry.isSameAs(action.get(0))
        && entry.isSoonAfter(action.get(0).at(), TOGETHER)
        && action.stream()
            .filter(other -> other.node().equals(entry.node()))
            .allMatch(other -> entry.isSoonAfter(other.at(), TWICE));
  }

  private static Action summarize(
      List<Entry> action,
      boolean isEverywhere,
      Collection<String> nodes,
      UnaryOperator<String> name) {
    Entry first = action.get(action.size() - 1); // the console sends to its own node first
    List<String> done = places(action.stream().filter(Entry::isDone), name);
    List<String> unknown = places(action.stream().filter(Entry::isUnknown), name);
    Map<String, Integer> rejected = new TreeMap<>();
    action.stream()
        .filter(entry -> !entry.isDone() && !entry.isUnknown())
        .filter(entry -> done.isEmpty() || entry.result() != NOT_FOUND)
        .forEach(entry -> rejected.put(name.apply(entry.node()), entry.result()));
    boolean isClusterWide =
        (nodes.size() < 2 && nodes.contains(first.node()))
            || (isEverywhere && (!first.topic().isEmpty() || first.what().endsWith("freeze")));
    String failed =
        rejected.entrySet().stream()
            .map(each -> "%s: %d".formatted(each.getKey(), each.getValue()))
            .collect(Collectors.joining(", ", "; rejected by ", ""));
    return new Action(
        first.at(),
        (first.who().isEmpty() ? "an anonymous user" : first.who())
            + sentence(first.isPending() ? action.get(0) : first, !done.isEmpty())
            + (isClusterWide || done.isEmpty()
                ? ""
                : where(done, nodes.stream().map(name).toList()))
            + (unknown.isEmpty() ? "" : "; outcome unknown on " + String.join(", ", unknown))
            + (rejected.isEmpty() ? "" : failed),
        first.from(),
        !rejected.isEmpty());
  }

  private static String where(List<String> done, List<String> nodes) {
    int nodeCount = done.size();
    if (!Set.copyOf(done).equals(Set.copyOf(nodes))) {
      return " on " + String.join(", ", done);
    }
    return nodeCount == 2 ? " on both nodes" : " on all %d nodes".formatted(nodeCount);
  }

  private static List<String> places(Stream<Entry> entries, UnaryOperator<String> name) {
    return entries.map(entry -> name.apply(entry.node())).distinct().sorted().toList();
  }

  private static String sentence(Entry entry, boolean isDone) {
    String of = entry.channel().isEmpty() ? entry.topic() : entry.topic() + "/" + entry.channel();
    String call = entry.what() + (of.isEmpty() ? "" : " for " + of);
    Verb verb = entry.verb().orElse(new Verb("call", "called", call));
    String details =
        Stream.concat(
                Stream.of(entry.query().replace('+', ' ').split("&", -1)), Stream.of(entry.value()))
            .filter(detail -> !detail.isEmpty() && !detail.equals("dry_run=false"))
            .map(AuditTrail::decoded)
            .collect(Collectors.joining(", "));
    String readable =
        MILLIS
            .matcher(details)
            .replaceAll(found -> Instant.ofEpochMilli(Long.parseLong(found.group(1))).toString());
    if (entry.isPending()) {
      return " began to " + verb.present() + " " + verb.object();
    }
    return (isDone ? " " + verb.past() : " tried to " + verb.present())
        + " "
        + verb.object().replace("%s", of)
        + (readable.isEmpty() ? "" : " (" + readable + ")");
  }

  private static String decoded(String text) {
    try {
      return Paths.decode(text);
    } catch (IllegalArgumentException malformed) {
      return text;
    }
  }
}
