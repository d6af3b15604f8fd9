package io.herald.apps.admin;

import io.herald.apps.api.HttpOptions;
import io.herald.apps.api.NodeClient;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.common.text.Printable;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.operation.Operation;
import io.herald.http.operation.Parameter;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.HeraldJson;
import java.io.PrintStream;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import picocli.CommandLine.Option;

/** The options of commands on topics, channels and messages: the node, and the output format. */
public final class NodeOptions extends HttpOptions {
  private static final int UNKNOWN = -1;

  @Option(
      names = "--this-node",
      description = "Contact only this node, not the other nodes that have the topic.")
  private boolean thisNode;

  @Option(names = "--json", description = "Print JSON.")
  private boolean json;

  /** Sends a request to all affected nodes, or only to this one with {@code --this-node}. */
  public NodeResponses call(RequestTarget target) throws NodeException {
    return call(target, new byte[0]);
  }

  NodeResponses call(RequestTarget target, byte[] body) throws NodeException {
    NodeClient client = client();
    return new NodeResponses(
        client, client.call(thisNode ? target : target.with("cluster", "true"), body));
  }

  /** Sends a request to only one node; {@code name} comes from {@link NodeResponses#byNode}. */
  NodeResponses call(RequestTarget target, String name) throws NodeException {
    return call(thisNode ? target : target.with("node", name));
  }

  /** Rejects a {@code --limit} outside the operation's range as a usage error. */
  void requireLimit(Operation operation, int limit) {
    Parameter range = operation.parameter("limit").orElseThrow();
    require(
        limit >= range.min() && limit <= range.max(),
        "--limit=%s: must be %s to %s".formatted(limit, range.min(), range.max()));
  }

  /** An independent node accepts a schedule only from a user who has chosen that node. */
  RequestTarget forSchedules(RequestTarget target) {
    return target.with("this_node", thisNode ? true : null);
  }

  void print(PrintStream out, Object answer, List<String> lines) {
    if (json) {
      out.println(HeraldJson.text(answer));
    } else {
      lines.stream().map(Printable::of).forEach(out::println);
    }
  }

  /**
   * Prints a list of {@code name}, such as "topics", and then fails if a node did not respond. An
   * empty list is printed as "no topics" only if all nodes responded.
   */
  void printList(
      PrintStream out, NodeResponses responses, String name, List<?> rows, List<String> lines)
      throws NodeException {
    Map<String, Object> answer = new LinkedHashMap<>(Map.of(name, rows));
    if (!responses.isComplete()) {
      answer.put("incomplete", responses.problems());
    }
    print(out, answer, rows.isEmpty() && responses.isComplete() ? List.of("no " + name) : lines);
    responses.requireAll();
  }

  /** Prints the merged responses, then fails if any node did not respond. */
  public <T> void print(
      PrintStream out,
      NodeResponses responses,
      Class<T> type,
      BinaryOperator<T> sum,
      Function<T, List<String>> lines)
      throws NodeException {
    T whole = responses.read(type).stream().reduce(sum).orElseThrow();
    if (json) {
      out.println(HeraldJson.text(whole));
    } else {
      lines.apply(whole).forEach(out::println);
    }
    responses.requireAll();
  }

  /** Prints the result of a change, and then fails if any node did not respond. */
  void report(
      PrintStream out, Subject subject, NodeResponses responses, String action, String unchanged)
      throws NodeException {
    out.println(subject.done(action, unchanged, List.copyOf(responses.byNode().keySet()), json));
    responses.requireAll();
  }

  void pause(PrintStream out, Subject subject, boolean paused) throws NodeException {
    RequestTarget target =
        paused
            ? subject.at(TopicOperations.PAUSE, ChannelOperations.PAUSE)
            : subject.at(TopicOperations.UNPAUSE, ChannelOperations.UNPAUSE);
    boolean wasSo = Traffic.read(this, subject, null).isPausedEverywhere(subject, paused);
    String state = paused ? "is already paused" : "is not paused";
    report(out, subject, call(target), paused ? "paused" : "unpaused", wasSo ? state : "");
  }

  void empty(PrintStream out, Subject subject) throws NodeException {
    Traffic before = Traffic.read(this, subject, null);
    boolean wasEmpty =
        before.responses().isComplete()
            && !before.topics().isEmpty()
            && before.unfinished(subject) == 0;
    String state = wasEmpty ? "has no unfinished messages" : "";
    RequestTarget target =
        subject
            .at(TopicOperations.EMPTY, ChannelOperations.EMPTY)
            .with("channels", subject.channel().isEmpty() ? true : null);
    report(out, subject, call(target), "emptied", state);
  }

  /** Empties a topic, but not its channels. */
  void dropHeld(PrintStream out, Subject topic) throws NodeException {
    Traffic before = Traffic.read(this, topic, null);
    String state = "";
    if (before.responses().isComplete() && !before.topics().isEmpty() && before.held() == 0) {
      state =
          before.unfinished(topic) == 0
              ? "has no unfinished messages"
              : "has messages only in its channels; add --channels to empty them";
    }
    // Without this parameter, a node of 1.0 would empty the channels too. With it, it refuses.
    RequestTarget target = topic.at(TopicOperations.EMPTY).with("dry_run", false);
    report(out, topic, call(target), "emptied", state);
  }

  /**
   * Deletes a topic or channel, and fails if it did not exist. Existence is checked beforehand,
   * because the nodes report success even when there is nothing to delete.
   */
  void delete(PrintStream out, Subject subject) throws NodeException {
    boolean existed;
    try {
      existed = nodesWith(subject) != 0;
    } catch (NodeException unreadable) {
      existed = true; // try the deletion even if the existence check failed
    }
    // This clears stale lookup entries too.
    NodeResponses responses = call(subject.at(TopicOperations.DELETE, ChannelOperations.DELETE));
    if (!existed) {
      throw missing(subject);
    }
    report(out, subject, responses, "deleted", "");
  }

  /** The number of nodes that report the topic or channel, or {@link #UNKNOWN}. */
  int nodesWith(Subject subject) throws NodeException {
    try {
      return call(subject.at(TopicOperations.SETTINGS, ChannelOperations.SETTINGS)).byNode().size();
    } catch (NodeException failure) {
      // A permanent error is expected from an nsqd, which has no config endpoint.
      if (failure.isNotFound() || failure.isPermanent() || failure.isOnSilentNode()) {
        return failure.isNotFound() ? 0 : UNKNOWN;
      }
      throw failure;
    }
  }

  /** The failure for a topic or channel that none of the contacted nodes has. */
  NodeException missing(Subject subject) {
    return new NodeException(subject.missing() + (thisNode ? " on " + client().node() : ""));
  }

  boolean isThisNode() {
    return thisNode;
  }

  public boolean isJson() {
    return json;
  }
}
