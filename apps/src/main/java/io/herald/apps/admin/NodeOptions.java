package io.herald.apps.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.http.answer.HeraldJson;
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
      description = "Ask only this node, and not also the others that have the topic.")
  private boolean thisNode;

  @Option(names = "--json", description = "Print JSON.")
  private boolean json;

  /** Asks all nodes that the request concerns, unless only this one is wanted. */
  Answers ask(RequestTarget target) throws NodeException {
    NodeClient client = client();
    return new Answers(client, client.search(forAll(target)));
  }

  /** Makes a change on all nodes that it concerns, unless only this one is wanted. */
  Answers change(RequestTarget target) throws NodeException {
    return change(target, new byte[0]);
  }

  Answers change(RequestTarget target, byte[] body) throws NodeException {
    NodeClient client = client();
    return new Answers(client, client.change(forAll(target), body));
  }

  /** Makes a change on one of the nodes that have answered before. */
  Answers change(RequestTarget target, String name) throws NodeException {
    return change(thisNode ? target : target.with("node", name));
  }

  private RequestTarget forAll(RequestTarget target) {
    return thisNode ? target : target.with("cluster", "true");
  }

  /** Prints JSON, or else lines. */
  void print(PrintStream out, JsonNode answer, List<String> lines) {
    if (json) {
      out.println(answer);
    } else {
      lines.stream().map(Printable::of).forEach(out::println);
    }
  }

  /** Prints the sum of what nodes have answered, and then fails if some gave no answer. */
  <T> void print(
      PrintStream out,
      Answers answers,
      Class<T> type,
      BinaryOperator<T> sum,
      Function<T, List<String>> lines)
      throws NodeException {
    T whole = answers.read(type).stream().reduce(sum).orElseThrow();
    if (json) {
      out.println(HeraldJson.text(whole));
    } else {
      lines.apply(whole).forEach(out::println);
    }
    answers.requireAll();
  }

  /** Prints names as a JSON array in this field, or else one per line. */
  void printNames(PrintStream out, String field, Collection<String> names) {
    print(out, HeraldJson.MAPPER.valueToTree(Map.of(field, names)), List.copyOf(names));
  }

  /** Makes a change and prints what was done, on all nodes that it concerned. */
  void act(PrintStream out, Subject subject, String path, String action) throws NodeException {
    Answers answers = change(subject.at(path));
    out.println(subject.done(action, List.copyOf(answers.byNode().keySet()), json));
    answers.requireAll();
  }

  boolean isJson() {
    return json;
  }
}
