package io.herald.http.route;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.common.text.NameSuggestion;
import io.herald.config.RuntimeSettings;
import io.herald.config.Setting;
import io.herald.http.operation.Operation;
import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.Operation.Port;
import io.herald.http.operation.Operations;
import io.herald.http.operation.Parameter;
import io.herald.http.response.HttpError;
import io.herald.http.server.Lazy;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The operations of one port: their OpenAPI document, and the parameters that they accept. */
public enum ApiDescription {
  /** The nsqd port, 4151. */
  NSQD(Port.NSQD, "Herald HTTP API"),
  /** The nsqlookupd port, 4161. */
  LOOKUP(Port.LOOKUP, "Herald lookup and cluster API");

  /** The placeholders for the runtime settings. */
  static final Map<String, RuntimeSettings> SETTINGS =
      Map.of("TOPIC_SETTINGS", RuntimeSettings.TOPIC, "CHANNEL_SETTINGS", RuntimeSettings.CHANNEL);

  private static final String CLUSTER = "cluster";
  private static final int SHOWN_LENGTH_MAX = 64;
  private static final Lazy<Set<String>> NAMES =
      new Lazy<>(
          () ->
              Operations.ALL.stream()
                  .flatMap(it -> accepted(it).stream())
                  .collect(Collectors.toSet()));

  private final Port port;
  private final String title;

  ApiDescription(Port port, String title) {
    this.port = port;
    this.title = title;
  }

  /**
   * Builds the OpenAPI 3.1 document.
   *
   * @param isForCluster whether to describe the operations as they are with {@code cluster=true}
   */
  public ObjectNode openApi(boolean isForCluster) {
    Set<Port> ports = Set.of(port, Port.BOTH, Port.RELAYED);
    List<Operation> operations =
        Operations.ALL.stream()
            .filter(it -> ports.contains(it.port()) && (!isForCluster || it.isForCluster()))
            .sorted(Comparator.comparing(it -> it.text().section()))
            .toList();
    return new OpenApiDocument(isForCluster).build(title, operations);
  }

  /** Whether any endpoint has a query parameter or a setting with this name. */
  static boolean declares(String name) {
    return NAMES.get().contains(name) || NAMES.get().contains(name.replace('_', '-'));
  }

  /**
   * Rejects a query with a parameter that the endpoint would otherwise silently ignore.
   *
   * @throws HttpError 400 INVALID_ARG, with the parameter's name and the closest valid one
   */
  static void check(Operation operation, Map<String, String> query) {
    for (String name : query.keySet()) {
      if (name.equals(CLUSTER) && operation.isForCluster()) {
        if (!Set.of("true", "false").contains(query.get(name))) {
          throw HttpError.invalid("cluster: must be true or false");
        }
      } else if (name.equals("node") && operation.isOwn() && operation.isForCluster()) {
        if (!"true".equals(query.get(CLUSTER))) {
          throw HttpError.invalid("node: requires cluster=true");
        }
      } else if (operation.parameter(name).isEmpty() && isMistake(operation, name)) {
        throw unknown(name.substring(0, Math.min(name.length(), SHOWN_LENGTH_MAX)), operation);
      }
    }
  }

  /** A handler that takes settings checks all undeclared parameters itself. */
  private static boolean isMistake(Operation operation, String name) {
    return operation.isOwn()
        ? operation.query().stream().noneMatch(it -> SETTINGS.containsKey(it.name()))
        : NameSuggestion.resembled(name, names(operation, operation.lines(Part.GUARDED).stream()))
            .isPresent();
  }

  private static List<String> accepted(Operation operation) {
    return names(operation, operation.query().stream().map(Parameter::name));
  }

  /** Expands the placeholders for settings, and adds {@code cluster} if the operation has it. */
  private static List<String> names(Operation operation, Stream<String> declared) {
    return Stream.concat(declared, Stream.of(CLUSTER).filter(any -> operation.isForCluster()))
        .flatMap(
            name ->
                SETTINGS.containsKey(name)
                    ? SETTINGS.get(name).all().stream().map(Setting::name)
                    : Stream.of(name))
        .toList();
  }

  private static HttpError unknown(String name, Operation operation) {
    List<String> accepted = accepted(operation);
    Optional<String> meant =
        NameSuggestion.resembled(name, accepted).or(() -> NameSuggestion.near(name, accepted));
    String all = accepted.isEmpty() ? "no parameters" : String.join(", ", accepted);
    String advice =
        meant.map(it -> "did you mean " + it + "?").orElse("this endpoint accepts " + all);
    return HttpError.invalid(name + ": unknown parameter; " + advice);
  }
}
