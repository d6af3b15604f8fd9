package io.herald.apps.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.http.response.ResponseBodies.Config;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/** Shows the settings of a topic or channel as a table, and parses changes to them. */
final class ConfigTable {
  static final String CHANGES =
      "Settings to change; NAME= resets one. If omitted, shows the current" + " settings.";

  private ConfigTable() {}

  /**
   * Applies any changes and prints the settings. Reports independent nodes whose settings differ.
   */
  static void print(
      PrintStream out,
      NodeOptions node,
      RequestTarget target,
      List<String> changes,
      CommandSpec spec)
      throws NodeException {
    NodeResponses responses =
        changes == null || changes.isEmpty()
            ? node.ask(target)
            : node.change(changing(target, changes, spec));
    node.print(
        out,
        responses,
        Config.class,
        (first, same) -> first,
        config ->
            TextTable.of(config.settings())
                .only("SETTING=NAME", "VALUE", "MEANING=DESCRIPTION")
                .lines());
    JsonNode first = responses.byNode().values().iterator().next();
    for (Map.Entry<String, JsonNode> each : responses.byNode().entrySet()) {
      if (!each.getValue().equals(first)) {
        throw NodeException.incomplete(
            "%s has different settings; --this-node --http=%s shows them"
                .formatted(each.getKey(), each.getKey()));
      }
    }
  }

  private static RequestTarget changing(
      RequestTarget target, List<String> changes, CommandSpec spec) {
    RequestTarget changing = target;
    for (String change : changes) {
      int equals = change.indexOf('=');
      if (equals < 1) {
        throw new ParameterException(
            spec.commandLine(), change + ": must be NAME=VALUE, or NAME= to reset it");
      }
      changing = changing.with(change.substring(0, equals), change.substring(equals + 1));
    }
    return changing;
  }
}
