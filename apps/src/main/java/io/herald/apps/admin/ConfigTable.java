package io.herald.apps.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.apps.text.TextTable;
import io.herald.common.text.JsonPath;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.ResponseBodies.Config;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;

/** Shows the settings of a topic or channel as a table, and parses changes to them. */
final class ConfigTable {
  static final String CHANGES =
      "Settings to change; NAME= resets one. If omitted, shows the current settings.";

  private ConfigTable() {}

  /**
   * Applies the changes and prints the changed settings, or all settings if there are no changes.
   * Fails afterward if the nodes report different values.
   */
  static void print(
      PrintStream out,
      NodeOptions node,
      Subject subject,
      List<String> changes,
      CommandSpec spec,
      Confirmation confirmation,
      Confirmation.Consent consent)
      throws NodeException {
    boolean isListing = changes == null || changes.isEmpty();
    NodeResponses responses =
        isListing
            ? node.call(subject.at(TopicOperations.SETTINGS, ChannelOperations.SETTINGS))
            : confirmation.change(
                spec,
                consent.isGiven(),
                "configure",
                subject,
                changing(subject, changes, spec),
                node::call);
    node.print(
        out,
        responses,
        Config.class,
        Config::plus,
        config ->
            TextTable.withWarnings(
                (isListing ? all(config) : changed(config, changes)).lines(), config.warnings()));
    JsonNode first = responses.first();
    for (Map.Entry<String, JsonNode> each : responses.byNode().entrySet()) {
      if (!each.getValue().findValues("value").equals(first.findValues("value"))) {
        throw NodeException.incomplete(
            "%s has different settings; --this-node --server=%s shows them"
                .formatted(each.getKey(), each.getKey()));
      }
    }
  }

  private static TextTable all(Config config) {
    return TextTable.of(config.settings())
        .only("SETTING=NAME", "VALUE", "EFFECTIVE", "SOURCE", "MEANING=DESCRIPTION");
  }

  private static TextTable changed(Config config, List<String> changes) {
    List<String> names =
        changes.stream().map(change -> change.split("=", 2)[0].replace('_', '-')).toList();
    return TextTable.of(
            config.settings().stream().filter(each -> names.contains(each.name())).toList())
        .only("SETTING=NAME", "VALUE", "EFFECTIVE", "SOURCE");
  }

  private static RequestTarget changing(Subject subject, List<String> changes, CommandSpec spec) {
    RequestTarget changing = subject.at(TopicOperations.CONFIGURE, ChannelOperations.CONFIGURE);
    for (String change : changes) {
      int equals = change.indexOf('=');
      if (equals < 1) {
        throw new ParameterException(
            spec.commandLine(), change + ": must be NAME=VALUE, or NAME= to reset it");
      }
      String name = change.substring(0, equals);
      String value = change.substring(equals + 1);
      try {
        checkPath(name, value);
      } catch (IllegalArgumentException wrong) {
        throw new ParameterException(spec.commandLine(), name + ": " + wrong.getMessage(), wrong);
      }
      changing = changing.with(name, value);
    }
    return changing;
  }

  /**
   * Throws IllegalArgumentException for an ordering key such as {@code json:tenant,id}, so that the
   * error precedes any change and can name its line.
   */
  static void checkPath(String setting, String value) {
    if (setting.matches("order[-_]by") && value.matches("json:.+")) {
      var unused = JsonPath.parse(value.substring("json:".length()));
    }
  }
}
