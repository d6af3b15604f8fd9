package io.herald.http.route;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.common.text.NameSuggestion;
import io.herald.config.RuntimeSettings;
import io.herald.config.Setting;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.server.Lazy;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.Yaml;

/**
 * The operations of one port, as declared in {@code http-api.yaml}. The file is read when a request
 * first needs it, and only the parameter names and the served documents stay in memory.
 */
public enum ApiDescription {
  /** The nsqd port, 4151. */
  NSQD("nsqd", "Herald HTTP API"),
  /** The nsqlookupd port, 4161. */
  LOOKUP("lookup", "Herald lookup and cluster API");

  /** The placeholders for the runtime settings. */
  static final Map<String, RuntimeSettings> SETTINGS =
      Map.of("TOPIC_SETTINGS", RuntimeSettings.TOPIC, "CHANNEL_SETTINGS", RuntimeSettings.CHANNEL);

  private static final String CLUSTER = "cluster";
  private static final int ALIASES_MAX = 1000;
  private static final int SHOWN_LENGTH_MAX = 64;
  private static final Lazy<Map<String, Parameters>> PARAMETERS =
      new Lazy<>(ApiDescription::readParameters);
  private static final Lazy<Set<String>> NAMES =
      new Lazy<>(
          () ->
              PARAMETERS.get().values().stream()
                  .flatMap(each -> each.accepted().stream())
                  .collect(Collectors.toSet()));

  private final String section;
  private final String title;

  ApiDescription(String section, String title) {
    this.section = section;
    this.title = title;
  }

  /**
   * Builds the OpenAPI 3.1 document.
   *
   * @param isForCluster whether to describe the operations as they are with {@code cluster=true}
   */
  public ObjectNode openApi(boolean isForCluster) {
    JsonNode source = read();
    return new OpenApiDocument(source, isForCluster).build(title, operations(source));
  }

  /**
   * Rejects a query with a parameter that the endpoint would otherwise silently ignore.
   *
   * @param route the method and the path, such as {@code GET /config/:}
   * @throws HttpError 400 INVALID_ARG, with the parameter's name and the closest valid one
   */
  void check(String route, Map<String, String> query) {
    Parameters declared = PARAMETERS.get().get(section + " " + route);
    Objects.requireNonNull(declared, () -> route + " is missing from http-api.yaml");
    query.keySet().forEach(name -> declared.check(name, query));
  }

  /** Whether any endpoint has a query parameter or a setting with this name. */
  static boolean declares(String name) {
    return NAMES.get().contains(name) || NAMES.get().contains(name.replace('_', '-'));
  }

  /**
   * The query parameters of one operation.
   *
   * @param guarded for an endpoint that ignores unknown parameters, the names that none may
   *     resemble
   * @param hasSettings whether the handler takes all other parameters as settings and checks them
   */
  private record Parameters(
      List<String> accepted, List<String> guarded, boolean isOwn, boolean hasSettings) {
    static Parameters of(JsonNode operation) {
      List<String> accepted = new ArrayList<>();
      List<String> guarded = new ArrayList<>();
      operation.path("query").fieldNames().forEachRemaining(key -> accepted.addAll(names(key)));
      operation.path("guarded").forEach(name -> guarded.addAll(names(name.asText())));
      if (operation.path(CLUSTER).asBoolean()) {
        accepted.add(CLUSTER);
        guarded.add(CLUSTER);
      }
      boolean hasSettings = SETTINGS.keySet().stream().anyMatch(operation.path("query")::has);
      return new Parameters(accepted, guarded, !operation.has("origin"), hasSettings);
    }

    private static List<String> names(String key) {
      return SETTINGS.containsKey(key)
          ? SETTINGS.get(key).all().stream().map(Setting::name).toList()
          : List.of(key.replace("?", ""));
    }

    void check(String name, Map<String, String> query) {
      if (accepted.contains(name)) {
        if (name.equals(CLUSTER) && !Set.of("true", "false").contains(query.get(name))) {
          throw HttpError.invalid("cluster: must be true or false");
        }
        return;
      }
      if (isOwn && name.equals("node") && accepted.contains(CLUSTER)) {
        if (!"true".equals(query.get(CLUSTER))) {
          throw HttpError.invalid("node: requires cluster=true");
        }
      } else if (isOwn ? !hasSettings : NameSuggestion.resembled(name, guarded).isPresent()) {
        throw unknown(name.substring(0, Math.min(name.length(), SHOWN_LENGTH_MAX)));
      }
    }

    private HttpError unknown(String name) {
      Optional<String> meant =
          NameSuggestion.resembled(name, accepted).or(() -> NameSuggestion.near(name, accepted));
      String all = accepted.isEmpty() ? "no parameters" : String.join(", ", accepted);
      return HttpError.invalid(
          name
              + ": unknown parameter; "
              + meant.map(it -> "did you mean " + it + "?").orElse("this endpoint accepts " + all));
    }
  }

  private static Map<String, Parameters> readParameters() {
    JsonNode source = read();
    Map<String, Parameters> all = new HashMap<>();
    for (ApiDescription port : values()) {
      for (Map.Entry<String, JsonNode> each : port.operations(source).properties()) {
        String route = each.getKey().replaceAll("\\{\\w+}", ":");
        all.put(port.section + " " + route, Parameters.of(each.getValue()));
      }
    }
    return all;
  }

  private ObjectNode operations(JsonNode source) {
    ObjectNode all = source.get(section).deepCopy();
    for (Map.Entry<String, JsonNode> each : source.get(LOOKUP.section).properties()) {
      if (each.getValue().has("relayed")) {
        all.set(each.getKey(), each.getValue());
      }
    }
    return all.setAll((ObjectNode) source.get("both"));
  }

  private static JsonNode read() {
    LoaderOptions options = new LoaderOptions();
    options.setMaxAliasesForCollections(ALIASES_MAX);
    options.setAllowDuplicateKeys(false);
    try (InputStream file = ApiDescription.class.getResourceAsStream("http-api.yaml")) {
      Object source = new Yaml(options).load(file);
      return HeraldJson.MAPPER.valueToTree(source);
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
  }
}
