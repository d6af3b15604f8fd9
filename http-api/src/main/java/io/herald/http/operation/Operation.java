package io.herald.http.operation;

import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/**
 * The declaration of one endpoint. It consists of constants and is parsed only when it is used, so
 * loading it is cheap. Only this package can modify it, which it does while it is declared.
 */
public final class Operation {
  /** The part of the reference that lists an operation. */
  public enum Section {
    PUBLISHING,
    CONSUMING,
    TOPICS,
    CONNECTIONS,
    CHANNELS,
    IMPORT,
    MESSAGES,
    MONITORING,
    DISCOVERY,
    REGISTRY,
    CLUSTER,
    NODE,
    DIAGNOSTICS,
    HEALTH;

    public String title() {
      return name().charAt(0) + name().substring(1).toLowerCase(Locale.ROOT);
    }
  }

  /** Where an operation is served. */
  public enum Port {
    NSQD,
    LOOKUP,
    BOTH,
    /** The lookup port, to which port 4151 passes it on. */
    RELAYED,
    /** A standalone console, which has no OpenAPI document. */
    CONSOLE
  }

  /** The lists of lines in a declaration. Most lines declare a {@link Parameter}. */
  public enum Part {
    PATH,
    QUERY,
    HEADERS,
    /** The name is a media type. */
    BODY,
    /**
     * {@code STATUS: SCHEMA} or {@code STATUS: MEDIA/TYPE: TYPE}; for errors, {@code STATUS:
     * CODES}.
     */
    RESPONSES,
    /** Defines the schema of the first response, which {@code http-api.yaml} then does not have. */
    FIELDS,
    RESPONSE_HEADERS,
    ERROR_HEADERS,
    /** Names whose misspellings are rejected by an endpoint that ignores unknown parameters. */
    GUARDED
  }

  /** The action in words; {@code %s} in the object is the topic or channel. */
  public record Verb(String present, String past, String object) {}

  /** What the reference says; the description may be empty. */
  public record Text(Section section, String summary, String description) {}

  public final String method;

  /** The path, whose last segment may be a parameter such as {@code {option}}. */
  public final String path;

  /** The name of the method in generated clients. */
  public final String id;

  /** Whose API has defined the operation: herald, nsq, youzan or otlp. */
  public final String origin;

  public final Access access;
  public final Reach reach;
  private final Map<Part, String[]> parts = new EnumMap<>(Part.class);
  private Port port = Port.NSQD;
  private Text text;
  private Verb verb;
  private volatile List<Parameter> query;

  private Operation(String origin, String route, String id, Access access, Reach reach) {
    this.method = route.substring(0, route.indexOf(' '));
    this.path = route.substring(method.length() + 1);
    this.origin = origin;
    this.id = id;
    this.access = access;
    this.reach = reach;
  }

  /** One of Herald's own operations, which reject unknown parameters and have structured errors. */
  static Operation own(String route, String id, Access access, Reach reach) {
    return new Operation("herald", route, id, access, reach);
  }

  static Operation nsq(String route, String id, Access access, Reach reach) {
    return new Operation("nsq", route, id, access, reach);
  }

  static Operation youzan(String route, String id, Access access, Reach reach) {
    return new Operation("youzan", route, id, access, reach);
  }

  static Operation otlp(String route, String id, Access access, Reach reach) {
    return new Operation("otlp", route, id, access, reach);
  }

  Operation on(Port served) {
    port = served;
    return this;
  }

  Operation titled(Section section, String summary) {
    text = new Text(section, summary, "");
    return this;
  }

  Operation explained(String description) {
    text = new Text(text.section, text.summary, description);
    return this;
  }

  Operation auditedAs(String present, String past, String object) {
    verb = new Verb(present, past, object);
    return this;
  }

  /** Declares a part; each argument may have several lines. */
  Operation with(Part part, String... lines) {
    parts.put(part, lines);
    return this;
  }

  Operation takes(String... parameters) {
    return with(Part.QUERY, parameters);
  }

  Operation responds(String... responses) {
    return with(Part.RESPONSES, responses);
  }

  public boolean isOwn() {
    return origin.equals("herald");
  }

  public Port port() {
    return port;
  }

  /** Whether {@code cluster=true} is part of the operation's description. */
  public boolean isForCluster() {
    return reach != Reach.NONE && (port == Port.NSQD || port == Port.BOTH);
  }

  public Text text() {
    return text;
  }

  public Optional<Verb> verb() {
    return Optional.ofNullable(verb);
  }

  public boolean has(Part part) {
    return parts.containsKey(part);
  }

  public List<String> lines(Part part) {
    return String.join("\n", parts.getOrDefault(part, new String[0])).lines().toList();
  }

  public List<Parameter> query() {
    if (query == null) {
      query = lines(Part.QUERY).stream().map(Parameter::of).toList();
    }
    return query;
  }

  /** The query parameter with this name. */
  public Optional<Parameter> parameter(String name) {
    return query().stream().filter(each -> each.name().equals(name)).findFirst();
  }

  /** The path with a query that is already encoded. */
  public String target(String rawQuery) {
    return path + "?" + rawQuery;
  }

  @Override
  public String toString() {
    return method + " " + path;
  }
}
