package io.herald.tools.sink;

import static io.herald.tools.pipe.PartOptions.require;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.herald.client.Secret;
import io.herald.common.http.HttpUrl;
import io.herald.common.http.WebRequest;
import io.herald.common.http.WebResponse;
import io.herald.common.tls.CertificateExpiry;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.step.JsonBody;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Stores messages as documents in Elasticsearch or OpenSearch, using the bulk API. The message ID
 * is the document ID, and the publish time determines the index, so a redelivered message maps to
 * the same document.
 */
@Command(
    name = "elasticsearch",
    description = "Index each message as a document in Elasticsearch or OpenSearch.")
public final class ElasticsearchOutput implements Output {
  private static final ObjectMapper JSON = new ObjectMapper();

  /** Requests only the outcomes; the full response would be as long as the request. */
  private static final String BULK =
      "/_bulk?filter_path=errors,items.*.status,items.*.error.type,items.*.error.reason";

  private static final int OK = 200;
  private static final int BAD_REQUEST = 400;
  private static final int CONFLICT = 409;
  private static final int SERVER_ERROR = 500;
  private static final int EXCERPT = 300;

  /**
   * Matches the errors about a document. Status 400 also means too many shards or a missing ingest
   * pipeline.
   */
  private static final Pattern ABOUT_DOCUMENT =
      Pattern.compile("(?i)pars|mapp|field|document|malformed");

  /** A valid name, or date math in angle brackets, which the server resolves. */
  private static final Pattern INDEX_NAME =
      Pattern.compile("(?![-_+]|\\.\\.?$)[^\\\\/*?\"<>| ,#:]{1,255}|<.+>");

  /** What to do if a document exists already. */
  enum Operation {
    CREATE,
    INDEX;

    private String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  @Option(
      names = "--url",
      paramLabel = "URL",
      required = true,
      split = ",",
      description = {
        "Node URL, such as http://search:9200; repeatable.",
        "Nodes are used round-robin; a failed node is skipped for a while."
      })
  private final List<String> urls = new ArrayList<>();

  @Option(
      names = "--index",
      paramLabel = "PATTERN",
      defaultValue = "<TOPIC>-%Y.%m.%d",
      description = {
        "Name of the index; may contain <TOPIC>, and the publish time (UTC) as in strftime",
        "(default: <TOPIC>-%%Y.%%m.%%d)."
      })
  private String index;

  @Option(
      names = "--operation",
      paramLabel = "create|index",
      defaultValue = "CREATE",
      description =
          "Whether to keep (create) or replace (index) an existing document (default: create).")
  private Operation operation;

  @Option(
      names = "--wrap",
      description =
          "Store messages that are not JSON objects as {\"@timestamp\", \"topic\", \"message\"}.")
  private boolean wrap;

  @Option(
      names = "--user",
      paramLabel = "NAME:PASSWORD",
      description = "Credentials for basic authentication; @FILE reads them from a file.")
  private String user;

  @Option(
      names = "--api-key",
      paramLabel = "KEY",
      description = "API key, instead of --user; @FILE reads it from a file.")
  private String apiKey;

  @Option(
      names = "--tls-root-ca-file",
      paramLabel = "FILE",
      description = "CA certificates to trust, in PEM (default: the JVM trust store).")
  private Path authority;

  @Option(
      names = "--bulk-bytes",
      paramLabel = "BYTES",
      defaultValue = "5000000",
      description = "Maximum size of a request (default: ${DEFAULT-VALUE}).")
  private int bulkBytes;

  @Option(
      names = "--parallel",
      paramLabel = "N",
      defaultValue = "2",
      description = "Maximum concurrent requests (default: ${DEFAULT-VALUE}).")
  private int parallel;

  @Option(
      names = "--timeout",
      paramLabel = "DURATION",
      defaultValue = "30s",
      description = "Timeout for the response (default: ${DEFAULT-VALUE}).")
  private Duration timeout;

  private HttpSender sender;
  private HttpTargets targets;
  private Secret credentials = Secret.NONE;

  /** A message as two lines of a bulk request. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Action(Item item, byte[] lines) {}

  @Override
  public void check() throws IOException {
    require(parallel > 0, "--parallel must be positive");
    require(timeout.compareTo(Duration.ZERO) > 0, "--timeout must be positive");
    require(user == null || apiKey == null, "use --user or --api-key, not both");
    require(
        INDEX_NAME.matcher(indexName("topic", Instant.EPOCH)).matches(),
        "--index " + index + " is not a valid index name");
    urls.forEach(url -> HttpSender.check(url, authority));
    if (apiKey != null) {
      credentials =
          Secret.parse(apiKey)
              .requiring(text -> text.matches("[ -~]*"), "--api-key must be one line of ASCII");
    } else if (user != null) {
      credentials = Secret.parse(user);
    }
  }

  private String authorization() {
    return apiKey == null
        ? "Basic " + Base64.getEncoder().encodeToString(credentials.value().getBytes(UTF_8))
        : "ApiKey " + credentials.value();
  }

  @Override
  public List<CertificateExpiry> certificates() throws IOException {
    return HttpSender.expiries(authority);
  }

  @Override
  public void open() throws IOException {
    check();
    targets = new HttpTargets(urls.stream().map(url -> url.replaceAll("/+$", "")).toList(), false);
    sender = new HttpSender(targets, timeout, authority);
  }

  @Override
  public int parallelism() {
    return parallel;
  }

  /** Each message is a separate document, so the order of writes has no effect. */
  @Override
  public boolean needsKeyOrder() {
    return false;
  }

  @Override
  public CompletionStage<List<Failure>> write(List<Item> items) {
    List<Action> actions = new ArrayList<>(items.size());
    List<Failure> failures = new ArrayList<>();
    for (Item item : items) {
      byte[] document = document(item);
      if (document == null) {
        String reason =
            wrap
                ? "is neither JSON nor UTF-8 text; for a log, set the input's --encoding"
                : "is not a JSON object; use --wrap to store it";
        failures.add(new Failure(item, reason, Fault.MESSAGE));
      } else {
        actions.add(new Action(item, lines(item, document)));
      }
    }
    return store(actions)
        .thenApply(more -> Stream.concat(failures.stream(), more.stream()).toList());
  }

  /** The body on one line; null if it cannot be a document. */
  private byte[] document(Item item) {
    byte[] body = item.body();
    if (!isObject(body)) {
      return wrap && JsonBody.isUtf8(item) ? JsonBody.bytes(wrapped(item)) : null;
    }
    byte[] line = body;
    for (int i = 0; i < body.length; i++) {
      if (body[i] == '\n' || body[i] == '\r') { // in valid JSON, only between tokens
        line = line == body ? body.clone() : line;
        line[i] = ' ';
      }
    }
    return line;
  }

  private static Map<String, String> wrapped(Item item) {
    return Map.of(
        "@timestamp", item.at().toString(), "topic", item.topic(), "message", item.text());
  }

  private static boolean isObject(byte[] body) {
    try (JsonParser parser = JSON.createParser(body)) {
      if (parser.nextToken() != JsonToken.START_OBJECT) {
        return false;
      }
      parser.skipChildren();
      return parser.currentToken() == JsonToken.END_OBJECT && parser.nextToken() == null;
    } catch (IOException e) {
      return false;
    }
  }

  /** The name of the index. */
  @Override
  public String target(Item item) {
    return indexName(item.topic(), item.at());
  }

  private String indexName(String topic, Instant time) {
    return Strftime.format(index, time.atZone(ZoneOffset.UTC))
        .replace("<TOPIC>", topic.replace("#ephemeral", ""))
        .toLowerCase(Locale.ROOT); // index names must be lowercase
  }

  private byte[] lines(Item item, byte[] document) {
    byte[] action =
        JsonBody.bytes(Map.of(operation.word(), Map.of("_index", target(item), "_id", item.id())));
    return ByteBuffer.allocate(action.length + document.length + 2)
        .put(action)
        .put((byte) '\n')
        .put(document)
        .put((byte) '\n')
        .array();
  }

  private CompletionStage<List<Failure>> store(List<Action> actions) {
    if (actions.isEmpty()) {
      return CompletableFuture.completedStage(List.of());
    }
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    actions.forEach(action -> body.writeBytes(action.lines()));
    if (body.size() > bulkBytes && actions.size() > 1) {
      throw new RejectedException("the request is too large");
    }
    return post(body.toByteArray(), urls.size()).thenCompose(answer -> understand(actions, answer));
  }

  /** Tries each node in turn until a healthy one responds. */
  private CompletionStage<WebResponse> post(byte[] body, int tries) {
    long start = System.nanoTime();
    HttpTargets.Target target = targets.next(start);
    WebRequest request =
        new WebRequest(target.address() + BULK, timeout).post("application/x-ndjson", body);
    if (!credentials.isEmpty()) {
      request.header("Authorization", authorization());
    }
    return sender
        .send(target, request)
        .handle(
            (answer, failure) -> {
              long now = System.nanoTime();
              if (failure == null && answer.status / 100 != 5) {
                targets.succeeded(target, now - start);
                return CompletableFuture.completedStage(answer);
              }
              targets.failed(target, now);
              if (tries > 1) {
                return post(body, tries - 1);
              }
              return failure == null
                  ? CompletableFuture.completedStage(answer)
                  : CompletableFuture.<WebResponse>failedStage(failure);
            })
        .thenCompose(next -> next);
  }

  private CompletionStage<List<Failure>> understand(List<Action> actions, WebResponse answer) {
    int status = answer.status;
    if (status == OK) {
      return failures(actions, answer.body);
    }
    String reason = status + " " + excerpt(answer.body);
    return CompletableFuture.failedStage(HttpFaults.exception(answer, reason));
  }

  private static String excerpt(byte[] answer) {
    String text = new String(answer, UTF_8);
    return text.substring(0, Math.min(EXCERPT, text.length()));
  }

  private static JsonNode read(byte[] answer) {
    try {
      return JSON.readTree(answer);
    } catch (IOException e) {
      return MissingNode.getInstance();
    }
  }

  private CompletionStage<List<Failure>> failures(List<Action> actions, byte[] answer) {
    JsonNode all = read(answer);
    if (!all.path("errors").isBoolean()) { // for example, a proxy that accepts every request
      return CompletableFuture.failedStage(
          new IOException("this is not Elasticsearch; it responded: " + excerpt(answer)));
    }
    List<Failure> failures = new ArrayList<>();
    Set<String> working = new HashSet<>(); // the indexes that have accepted a document
    if (all.path("errors").asBoolean()) {
      for (int i = 0; i < actions.size(); i++) {
        JsonNode result = all.path("items").path(i).path(operation.word());
        int status = result.path("status").asInt();
        boolean exists = status == CONFLICT && operation == Operation.CREATE;
        if (status / 100 != 2 && !exists) {
          failures.add(failure(actions.get(i).item(), status, result.path("error")));
        } else {
          working.add(target(actions.get(i).item()));
        }
      }
    }
    failures.replaceAll(
        each ->
            each.fault() == Fault.SUSPECT && working.contains(target(each.item()))
                ? new Failure(each.item(), each.reason(), Fault.MESSAGE)
                : each);
    return CompletableFuture.completedStage(failures);
  }

  private static Failure failure(Item item, int status, JsonNode error) {
    String reason = error.path("type").asText() + ": " + error.path("reason").asText();
    String withoutNames = reason.replaceAll("\\[[^]]*]", "");
    Fault fault =
        switch (status) {
          case BAD_REQUEST -> {
            if (reason.startsWith(
                "invalid_index_name")) { // it comes from the options and the topic
              yield Fault.EITHER;
            }
            if (reason.startsWith("index_closed")) {
              yield Fault.DESTINATION;
            }
            yield ABOUT_DOCUMENT.matcher(withoutNames).find() ? Fault.MESSAGE : Fault.SUSPECT;
          }
          case CONFLICT, SERVER_ERROR -> Fault.EITHER;
          default -> Fault.DESTINATION;
        };
    return new Failure(item, status + " " + reason, fault);
  }

  @Override
  public String toString() {
    return String.join(", ", urls.stream().map(HttpUrl::shown).toList());
  }
}
