package io.herald.apps.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.http.response.HeraldJson;
import io.herald.protocol.text.Printable;
import java.io.PrintStream;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import picocli.CommandLine.Option;

/** The options of commands on topics, channels and messages: the node, and the output format. */
final class NodeOptions extends HttpOptions {
  @Option(
      names = "--this-node",
      description = "Contact only this node, not the other nodes that have the topic.")
  private boolean thisNode;

  @Option(names = "--json", description = "Print JSON.")
  private boolean json;

  /** Queries all affected nodes, or only this one with {@code --this-node}. */
  NodeResponses ask(RequestTarget target) throws NodeException {
    NodeClient client = client();
    return new NodeResponses(client, client.search(forAll(target)));
  }

  /** Applies a change on all affected nodes, or only on this one with {@code --this-node}. */
  NodeResponses change(RequestTarget target) throws NodeException {
    return change(target, new byte[0]);
  }

  NodeResponses change(RequestTarget target, byte[] body) throws NodeException {
    NodeClient client = client();
    return new NodeResponses(client, client.change(forAll(target), body));
  }

  /** Applies a change on one of the nodes that responded earlier. */
  NodeResponses change(RequestTarget target, String name) throws NodeException {
    return change(thisNode ? target : target.with("node", name));
  }

  private RequestTarget forAll(RequestTarget target) {
    return thisNode ? target : target.with("cluster", "true");
  }

  /** Prints either JSON or text lines. */
  void print(PrintStream out, JsonNode answer, List<String> lines) {
    if (json) {
      out.println(answer);
    } else {
      lines.stream().map(Printable::of).forEach(out::println);
    }
  }

  /** Prints the merged responses, then fails if any node did not respond. */
  <T> void print(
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

  /** Prints names either as a JSON array in this field or one per line. */
  void printNames(PrintStream out, String field, Collection<String> names) {
    print(out, HeraldJson.MAPPER.valueToTree(Map.of(field, names)), List.copyOf(names));
  }

  /** Applies a change on all affected nodes and prints the result. */
  void act(PrintStream out, Subject subject, String path, String action) throws NodeException {
    NodeResponses responses = change(subject.at(path));
    out.println(subject.done(action, List.copyOf(responses.byNode().keySet()), json));
    responses.requireAll();
  }

  boolean isJson() {
    return json;
  }
}
