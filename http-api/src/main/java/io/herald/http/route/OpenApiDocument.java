package io.herald.http.route;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.config.HeraldVersion;
import io.herald.config.RuntimeSettings;
import io.herald.config.Setting;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Expands the notation of {@code http-api.yaml}, which that file explains, to OpenAPI 3.1. */
final class OpenApiDocument {
  private static final Pattern LINE = Pattern.compile("(?s)([^ =]+)(?:=(\\S+))?(?: (.*))?");
  private static final Pattern RANGE = Pattern.compile("(\\d+)\\.\\.(\\d+)");
  private static final String DESCRIPTION = "description";
  private static final String JSON = "application/json";
  private static final String SCHEMA = "schema";
  private static final String TYPE = "type";

  private final JsonNode source;
  private final boolean isForCluster;
  private final SortedMap<String, JsonNode> usedSchemas = new TreeMap<>();

  /** A parameter, header or field. */
  private record Member(String name, boolean isRequired, ObjectNode schema) {}

  OpenApiDocument(JsonNode source, boolean isForCluster) {
    this.source = source;
    this.isForCluster = isForCluster;
  }

  /** Builds the document; {@code operations} are keyed by method and path. */
  ObjectNode build(String title, JsonNode operations) {
    ObjectNode document = object().put("openapi", "3.1.0");
    document
        .putObject("info")
        .put("title", title + (isForCluster ? ", with cluster=true" : ""))
        .put("version", HeraldVersion.HERALD_VERSION)
        .set(DESCRIPTION, source.get(DESCRIPTION));
    document.putArray("servers").addObject().put("url", "/");
    ArrayNode tags = document.putArray("tags");
    for (Map.Entry<String, JsonNode> each : operations.properties()) {
      if (!isForCluster || each.getValue().path("cluster").asBoolean()) {
        String[] route = each.getKey().split(" ", 2);
        ObjectNode path = document.withObjectProperty("paths").withObjectProperty(route[1]);
        path.set(route[0].toLowerCase(Locale.ROOT), operation(each.getValue()));
      }
    }
    document.findValues("tags").stream()
        .flatMap(JsonNode::valueStream)
        .distinct()
        .toList()
        .forEach(tag -> tags.addObject().set("name", tag));
    ObjectNode components = document.putObject("components");
    ObjectNode schemes = components.putObject("securitySchemes");
    schemes.putObject("token").put(TYPE, "http").put("scheme", "bearer");
    schemes.putObject("certificate").put(TYPE, "mutualTLS");
    var unused = reference("NodeError"); // the introduction mentions it
    components.putObject("schemas").setAll(usedSchemas);
    return document;
  }

  private ObjectNode operation(JsonNode declared) {
    String role = declared.get("role").asText();
    ObjectNode operation = object().put("operationId", declared.get("id").asText());
    operation.putArray("tags").add(declared.get("tag"));
    Stream.of("summary", DESCRIPTION)
        .filter(declared::has)
        .forEach(key -> operation.set(key, declared.get(key)));
    operation
        .put("x-origin", declared.path("origin").asText("herald"))
        .put("x-role", role)
        .put("x-cluster", declared.path("cluster").asBoolean());
    ArrayNode security = operation.putArray("security");
    if (!role.equals("none")) {
      security.addObject(); // authentication is off by default
      for (String scheme : List.of("token", "certificate")) {
        ArrayNode roles = security.addObject().putArray(scheme);
        Stream.of(role).filter(name -> !name.equals("any")).forEach(roles::add);
      }
    }
    operation.set("parameters", parameters(declared));
    for (String key : List.of("body", "body?")) {
      if (declared.has(key)) {
        operation.set(
            "requestBody", content(declared.get(key), "").put("required", key.equals("body")));
      }
    }
    return operation.set("responses", responses(declared));
  }

  private ArrayNode parameters(JsonNode declared) {
    ObjectNode query = declared.has("query") ? declared.get("query").deepCopy() : object();
    if (isForCluster) {
      query.put("cluster", "enum(true) Send the request to all affected nodes.");
      query.put("node?", "string Send it only to this node, as `BROADCAST_ADDRESS:HTTP_PORT`.");
    }
    Map<String, JsonNode> byLocation = new LinkedHashMap<>();
    byLocation.put("path", declared.path("path"));
    byLocation.put("query", query);
    byLocation.put("header", isForCluster ? object() : declared.path("headers")); // not forwarded
    ArrayNode all = JsonNodeFactory.instance.arrayNode();
    byLocation.forEach(
        (location, lines) -> {
          for (Member member : members(lines)) {
            all.addObject().put("name", member.name).put("in", location).setAll(wrapped(member));
          }
        });
    return all;
  }

  /** A parameter or header, whose description is next to its schema. */
  private static ObjectNode wrapped(Member member) {
    ObjectNode wrapper = object().put("required", member.isRequired);
    wrapper.set(
        DESCRIPTION, Objects.requireNonNull(member.schema.remove(DESCRIPTION), member.name));
    return wrapper.set(SCHEMA, member.schema);
  }

  private ObjectNode responses(JsonNode declared) {
    ObjectNode responses = object();
    JsonNode returned =
        declared.has("returns?") ? declared.get("returns?") : declared.path("returns");
    ObjectNode success = content(returned, "Success.");
    if (isForCluster) {
      boolean mayBeEmpty = !declared.has("returns");
      responses.set("200", ofAllNodes(success, mayBeEmpty, "All nodes responded."));
      responses.set("207", ofAllNodes(success, mayBeEmpty, "Some nodes failed; see `problems`."));
    } else {
      responses.set("200", withHeaders(success, declared.path("returnsHeaders")));
    }
    String errorType = declared.has("origin") && !isForCluster ? "NsqError" : "Error";
    JsonNode error =
        declared.has("errorBody") ? declared.get("errorBody") : object().put(JSON, errorType);
    for (Map.Entry<String, JsonNode> each : declared.path("errors").properties()) {
      JsonNode codes = each.getValue();
      responses.set(
          each.getKey(),
          codes.isObject()
              ? content(codes, "")
              : content(error, "`" + codes.asText().replace(" ", "`, `") + "`"));
    }
    responses.set("default", content(error, "Any other error."));
    responses.properties().stream()
        .filter(each -> !each.getKey().startsWith("2"))
        .forEach(each -> withHeaders((ObjectNode) each.getValue(), declared.path("errorHeaders")));
    return responses;
  }

  private ObjectNode withHeaders(ObjectNode response, JsonNode headers) {
    members(headers)
        .forEach(it -> response.withObjectProperty("headers").set(it.name, wrapped(it)));
    return response;
  }

  /** The response that contains each node's own response. */
  private ObjectNode ofAllNodes(ObjectNode ofOne, boolean mayBeEmpty, String description) {
    List<JsonNode> forms = new ArrayList<>(ofOne.path("content").findValues(SCHEMA));
    if (mayBeEmpty) {
      forms.add(type("null"));
    }
    ObjectNode answers = type("any{}").set("additionalProperties", anyOf(forms));
    List<Member> fields =
        List.of(
            new Member("answers", true, answers),
            new Member("problems", true, type("NodeError[]")));
    ObjectNode response = object().put(DESCRIPTION, description);
    response.putObject("content").putObject(JSON).set(SCHEMA, objectOf(fields));
    return response;
  }

  /**
   * A request body or a response.
   *
   * @param declared a type for JSON, types by media type, or missing if there is no content
   */
  private ObjectNode content(JsonNode declared, String fallbackDescription) {
    ObjectNode response = object().put(DESCRIPTION, fallbackDescription);
    List<String> descriptions = new ArrayList<>();
    JsonNode byMediaType = declared.isTextual() ? object().set(JSON, declared) : declared;
    for (Member each : members(byMediaType)) {
      if (each.schema.has(DESCRIPTION)) {
        descriptions.add(each.schema.remove(DESCRIPTION).asText());
      }
      response.withObjectProperty("content").putObject(each.name).set(SCHEMA, each.schema);
    }
    return descriptions.isEmpty()
        ? response
        : response.put(DESCRIPTION, String.join(" ", descriptions));
  }

  private List<Member> members(JsonNode lines) {
    List<Member> members = new ArrayList<>();
    for (Map.Entry<String, JsonNode> each : lines.properties()) {
      String key = each.getKey();
      RuntimeSettings settings = ApiDescription.SETTINGS.get(key);
      if (settings == null) {
        members.add(new Member(key.replace("?", ""), !key.endsWith("?"), line(each.getValue())));
      } else {
        for (Setting<?> setting : settings.all()) {
          String text = setting.description() + " Must be " + setting.validRange() + ".";
          members.add(
              new Member(setting.name(), false, line(each.getValue()).put(DESCRIPTION, text)));
        }
      }
    }
    return members;
  }

  /** Parses {@code TYPE=DEFAULT Description}. */
  private ObjectNode line(JsonNode text) {
    Matcher line = LINE.matcher(text.asText());
    if (!line.matches()) {
      throw new IllegalArgumentException("http-api.yaml: not a type: " + text);
    }
    ObjectNode schema = type(line.group(1));
    String fallback = line.group(2);
    if (fallback != null) {
      switch (schema.path(TYPE).asText()) {
        case "integer" -> schema.put("default", Long.parseLong(fallback));
        case "boolean" -> schema.put("default", Boolean.parseBoolean(fallback));
        default -> schema.put("default", fallback);
      }
    }
    return line.group(3) == null ? schema : schema.put(DESCRIPTION, line.group(3));
  }

  private ObjectNode type(String text) {
    Matcher range = RANGE.matcher(text);
    if (text.contains("|")) {
      return anyOf(Stream.of(text.split("\\|", -1)).<JsonNode>map(this::type).toList());
    } else if (text.endsWith("[]") || text.endsWith("{}")) {
      ObjectNode element = type(text.substring(0, text.length() - 2));
      return text.endsWith("[]")
          ? object().put(TYPE, "array").set("items", element)
          : object().put(TYPE, "object").set("additionalProperties", element);
    } else if (range.matches()) {
      return type("integer")
          .put("minimum", Long.parseLong(range.group(1)))
          .put("maximum", Long.parseLong(range.group(2)));
    } else if (text.startsWith("enum(")) {
      ObjectNode schema = type("string");
      String words = text.substring("enum(".length(), text.length() - 1);
      Stream.of(words.split(",", -1)).forEach(schema.putArray("enum")::add);
      return schema;
    }
    return switch (text) {
      case "any" -> object();
      case "string", "boolean", "integer", "number", "null" -> object().put(TYPE, text);
      case "int64" -> type("integer").put("format", text);
      case "binary" -> type("string").put("format", text);
      case "time" -> type("string").put("format", "date-time");
      default -> reference(text);
    };
  }

  private static ObjectNode anyOf(List<JsonNode> forms) {
    ObjectNode union = object();
    union.putArray("anyOf").addAll(forms);
    return forms.size() == 1 ? (ObjectNode) forms.get(0) : union;
  }

  private ObjectNode reference(String name) {
    if (!usedSchemas.containsKey(name)) {
      JsonNode declared = source.get("schemas").required(name);
      JsonNode schema = declared.isTextual() ? line(declared) : declared;
      if (declared.has("fields")) {
        ObjectNode own = declared.<ObjectNode>deepCopy().retain(DESCRIPTION);
        schema = own.setAll(objectOf(fields(declared)));
      }
      usedSchemas.put(name, schema);
    }
    return object().put("$ref", "#/components/schemas/" + name);
  }

  private List<Member> fields(JsonNode declared) {
    List<Member> fields = new ArrayList<>();
    for (JsonNode parent : declared.path("extends")) {
      fields.addAll(fields(source.get("schemas").required(parent.asText())));
    }
    fields.addAll(members(declared.get("fields")));
    return fields;
  }

  private static ObjectNode objectOf(List<Member> fields) {
    ObjectNode schema = object().put(TYPE, "object");
    for (Member field : fields) {
      schema.withObjectProperty("properties").set(field.name, field.schema);
      if (field.isRequired) {
        schema.withArrayProperty("required").add(field.name);
      }
    }
    return schema;
  }

  private static ObjectNode object() {
    return JsonNodeFactory.instance.objectNode();
  }
}
