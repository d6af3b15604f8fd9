package io.herald.http.route;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.broker.auth.Role;
import io.herald.config.HeraldVersion;
import io.herald.config.RuntimeSettings;
import io.herald.config.Setting;
import io.herald.http.operation.Access;
import io.herald.http.operation.Operation;
import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.Parameter;
import io.herald.http.response.HeraldJson;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.Yaml;

/** Expands operations and the schemas of {@code http-api.yaml} to OpenAPI 3.1. */
final class OpenApiDocument {
  private static final Pattern RANGE = Pattern.compile("(\\d+)\\.\\.(\\d+)");
  private static final String DESCRIPTION = "description";
  private static final String JSON = "application/json";
  private static final String SCHEMA = "schema";
  private static final String TYPE = "type";

  private final JsonNode source = read();
  private final boolean isForCluster;
  private final SortedMap<String, JsonNode> usedSchemas = new TreeMap<>();

  /** A parameter, header or field. */
  private record Member(String name, boolean isRequired, ObjectNode schema) {}

  OpenApiDocument(boolean isForCluster) {
    this.isForCluster = isForCluster;
  }

  private static JsonNode read() {
    LoaderOptions options = new LoaderOptions();
    options.setAllowDuplicateKeys(false);
    try (InputStream file = OpenApiDocument.class.getResourceAsStream("http-api.yaml")) {
      return HeraldJson.MAPPER.valueToTree(new Yaml(options).<Object>load(file));
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
  }

  ObjectNode build(String title, List<Operation> operations) {
    ObjectNode document = object().put("openapi", "3.1.0");
    document
        .putObject("info")
        .put("title", title + (isForCluster ? ", with cluster=true" : ""))
        .put("version", HeraldVersion.HERALD_VERSION)
        .set(DESCRIPTION, source.get(DESCRIPTION));
    document.putArray("servers").addObject().put("url", "/");
    ArrayNode tags = document.putArray("tags");
    for (Operation each : operations) {
      ObjectNode path = document.withObjectProperty("paths").withObjectProperty(each.path);
      path.set(each.method.toLowerCase(Locale.ROOT), operation(each));
    }
    operations.stream()
        .map(it -> it.text().section().title())
        .distinct()
        .forEach(tag -> tags.addObject().put("name", tag));
    ObjectNode components = document.putObject("components");
    ObjectNode schemes = components.putObject("securitySchemes");
    schemes.putObject("token").put(TYPE, "http").put("scheme", "bearer");
    schemes.putObject("certificate").put(TYPE, "mutualTLS");
    var unused = reference("NodeError"); // the introduction mentions it
    components.putObject("schemas").setAll(usedSchemas);
    return document;
  }

  private ObjectNode operation(Operation declared) {
    ObjectNode operation = object().put("operationId", declared.id);
    operation.putArray("tags").add(declared.text().section().title());
    operation.put("summary", declared.text().summary());
    if (!declared.text().description().isEmpty()) {
      operation.put(DESCRIPTION, declared.text().description());
    }
    String role = role(declared.access);
    operation.put("x-origin", declared.origin).put("x-role", role);
    ArrayNode security = operation.put("x-cluster", declared.isForCluster()).putArray("security");
    if (!role.equals("none")) {
      security.addObject(); // authentication is off by default
      for (String scheme : List.of("token", "certificate")) {
        ArrayNode roles = security.addObject().putArray(scheme);
        Stream.of(role).filter(name -> !name.equals("any")).forEach(roles::add);
      }
    }
    operation.set("parameters", parameters(declared));
    if (declared.has(Part.BODY)) {
      List<Member> body = members(declared.lines(Part.BODY));
      operation.set("requestBody", content(body, "").put("required", body.get(0).isRequired));
    }
    return operation.set("responses", responses(declared));
  }

  /** The role that a token needs. Only guests have {@code MANAGE} without {@code ADMIN}. */
  private static String role(Access access) {
    if (access.role() == null) {
      return access == Access.OPEN ? "none" : "any";
    }
    return access.role() == Role.MANAGE ? "admin" : access.role().name().toLowerCase(Locale.ROOT);
  }

  private ArrayNode parameters(Operation declared) {
    List<String> query = new ArrayList<>(declared.lines(Part.QUERY));
    if (isForCluster) {
      query.add("cluster: enum(true) Send the request to all affected nodes.");
      query.add("node?: string Send it only to this node, as `BROADCAST_ADDRESS:HTTP_PORT`.");
    }
    ArrayNode all = JsonNodeFactory.instance.arrayNode();
    add(all, "path", declared.lines(Part.PATH));
    add(all, "query", query);
    add(all, "header", isForCluster ? List.of() : declared.lines(Part.HEADERS)); // not forwarded
    return all;
  }

  private void add(ArrayNode parameters, String location, List<String> lines) {
    for (Member member : members(lines)) {
      parameters.addObject().put("name", member.name).put("in", location).setAll(wrapped(member));
    }
  }

  /** A parameter or header, whose description is next to its schema. */
  private static ObjectNode wrapped(Member member) {
    ObjectNode wrapper = object().put("required", member.isRequired);
    wrapper.set(
        DESCRIPTION, Objects.requireNonNull(member.schema.remove(DESCRIPTION), member.name));
    return wrapper.set(SCHEMA, member.schema);
  }

  private ObjectNode responses(Operation declared) {
    Map<String, List<String>> byStatus = new TreeMap<>();
    for (String line : declared.lines(Part.RESPONSES)) {
      String[] parts = line.split("\\??: ", 2);
      byStatus.computeIfAbsent(parts[0], any -> new ArrayList<>()).add(parts[1]);
    }
    if (declared.has(Part.FIELDS)) {
      usedSchemas.put(byStatus.get("200").get(0), objectOf(members(declared.lines(Part.FIELDS))));
    }
    ObjectNode responses = object();
    ObjectNode success = content(bodies(byStatus.getOrDefault("200", List.of())), "Success.");
    if (isForCluster) {
      boolean mayBeEmpty =
          declared.lines(Part.RESPONSES).stream().noneMatch(it -> it.startsWith("200:"));
      responses.set("200", ofAllNodes(success, mayBeEmpty, "All nodes responded."));
      responses.set("207", ofAllNodes(success, mayBeEmpty, "Some nodes failed; see `problems`."));
    } else {
      responses.set("200", withHeaders(success, declared.lines(Part.RESPONSE_HEADERS)));
    }
    List<String> error =
        byStatus.getOrDefault(
            "default", List.of(declared.isOwn() || isForCluster ? "Error" : "NsqError"));
    byStatus.remove("200");
    byStatus.put("default", List.of());
    byStatus.forEach(
        (status, lines) ->
            responses.set(
                status, withHeaders(error(lines, error), declared.lines(Part.ERROR_HEADERS))));
    return responses;
  }

  /** An error, whose lines are its codes or its own body; none for all other errors. */
  private ObjectNode error(List<String> lines, List<String> usualBody) {
    if (lines.isEmpty()) {
      return content(bodies(usualBody), "Any other error.");
    }
    return hasMediaType(lines.get(0))
        ? content(bodies(lines), "")
        : content(bodies(usualBody), "`" + lines.get(0).replace(" ", "`, `") + "`");
  }

  private List<Member> bodies(List<String> lines) {
    return members(lines.stream().map(it -> hasMediaType(it) ? it : JSON + ": " + it).toList());
  }

  private static boolean hasMediaType(String line) {
    return line.split(" ", 2)[0].endsWith(":");
  }

  private ObjectNode withHeaders(ObjectNode response, List<String> headers) {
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

  /** A request body or a response. */
  private ObjectNode content(List<Member> byMediaType, String fallbackDescription) {
    ObjectNode response = object().put(DESCRIPTION, fallbackDescription);
    List<String> descriptions = new ArrayList<>();
    for (Member each : byMediaType) {
      if (each.schema.has(DESCRIPTION)) {
        descriptions.add(each.schema.remove(DESCRIPTION).asText());
      }
      response.withObjectProperty("content").putObject(each.name).set(SCHEMA, each.schema);
    }
    return descriptions.isEmpty()
        ? response
        : response.put(DESCRIPTION, String.join(" ", descriptions));
  }

  private List<Member> members(List<String> lines) {
    List<Member> members = new ArrayList<>();
    for (String line : lines) {
      Parameter each = Parameter.of(line);
      RuntimeSettings settings = ApiDescription.SETTINGS.get(each.name());
      if (settings == null) {
        members.add(new Member(each.name(), each.isRequired(), schema(each)));
      } else {
        for (Setting<?> setting : settings.all()) {
          String text = setting.description() + " Must be " + setting.validRange() + ".";
          members.add(new Member(setting.name(), false, schema(each).put(DESCRIPTION, text)));
        }
      }
    }
    return members;
  }

  private ObjectNode schema(Parameter declared) {
    ObjectNode schema = type(declared.type());
    String fallback = declared.fallback();
    if (fallback != null) {
      switch (schema.path(TYPE).asText()) {
        case "integer" -> schema.put("default", Long.parseLong(fallback));
        case "boolean" -> schema.put("default", Boolean.parseBoolean(fallback));
        default -> schema.put("default", fallback);
      }
    }
    return declared.description() == null
        ? schema
        : schema.put(DESCRIPTION, declared.description());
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
      Parameter.of(": " + text).words().forEach(schema.putArray("enum")::add);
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
      JsonNode schema =
          declared.isTextual() ? schema(Parameter.of(": " + declared.asText())) : declared;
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
    Stream<Map.Entry<String, JsonNode>> own = declared.get("fields").propertyStream();
    fields.addAll(members(own.map(it -> it.getKey() + ": " + it.getValue().asText()).toList()));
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
