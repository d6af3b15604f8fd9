package io.herald.tools.sink;

import static io.herald.tools.pipe.PartOptions.require;

import io.herald.protocol.http.BoundedBody;
import io.herald.protocol.http.HttpUrl;
import io.herald.protocol.http.ResponseDeadline;
import io.herald.protocol.message.Headers;
import io.herald.protocol.otlp.LogEntry;
import io.herald.protocol.otlp.OtlpEncoding;
import io.herald.protocol.retry.LogLimit;
import io.herald.protocol.text.Printable;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsPartialSuccess;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.zip.GZIPOutputStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Sends messages as log records over OTLP/HTTP, in protobuf. */
@Command(name = "otlp", description = "Send messages as OpenTelemetry logs, over OTLP/HTTP.")
public final class OtlpOutput implements Output {
  private static final Logger LOG = LoggerFactory.getLogger(OtlpOutput.class);

  /**
   * Below the usual limits of receivers, which may close the connection instead of returning 413.
   */
  private static final int REQUEST_BYTES_MAX = 4_000_000;

  private static final int RESPONSE_BYTES_MAX = 4 << 20;
  private static final int EXCERPT = 300;

  enum Compression {
    GZIP,
    NONE
  }

  @Option(
      names = "--url",
      paramLabel = "URL",
      required = true,
      description =
          "URL of the receiver, such as http://collector:4318; the default path is /v1/logs.")
  private String url;

  @Option(
      names = "--header",
      paramLabel = "NAME:VALUE",
      description =
          "Header for each request; repeatable. @FILE reads one, such as a token, from a file.")
  private final List<String> headers = new ArrayList<>();

  @Option(
      names = "--compress",
      paramLabel = "gzip|none",
      defaultValue = "GZIP",
      description = "Compression of requests (default: gzip).")
  private Compression compression;

  @Option(
      names = "--tls-root-ca-file",
      paramLabel = "FILE",
      description = "CA certificates to trust, in PEM (default: the JVM trust store).")
  private Path authority;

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

  private final LogLimit warnings = new LogLimit(Duration.ofSeconds(30));
  private List<Map.Entry<String, String>> fixedHeaders;
  private String endpoint;
  private HttpClient client;

  @Override
  public void check() {
    HttpTargets.check(url);
    require(parallel > 0, "--parallel must be positive");
    require(timeout.compareTo(Duration.ZERO) > 0, "--timeout must be positive");
    fixedHeaders = headers.stream().map(HttpOutput::header).toList();
  }

  @Override
  public void open() throws IOException {
    check();
    endpoint = url.replaceFirst("^(\\w+://[^/?]+)/?(?=\\?|$)", "$1/v1/logs");
    client = HttpTargets.client(timeout, authority).build();
  }

  @Override
  public int parallelism() {
    return parallel;
  }

  @Override
  public CompletionStage<List<Failure>> write(List<Item> items) {
    byte[] body = LogEntry.request(items.stream().map(OtlpOutput::entry).toList());
    if (body.length > REQUEST_BYTES_MAX && items.size() > 1) {
      throw new RejectedException("the request is too large");
    }
    HttpRequest.Builder request =
        HttpUrl.request(endpoint).timeout(timeout).header("User-Agent", "herald");
    fixedHeaders.forEach(each -> request.setHeader(each.getKey(), each.getValue()));
    if (compression == Compression.GZIP) {
      request.setHeader("Content-Encoding", "gzip");
      body = gzip(body);
    }
    request
        .setHeader("Content-Type", OtlpEncoding.PROTOBUF.mediaType())
        .POST(BodyPublishers.ofByteArray(body));
    return ResponseDeadline.to(client, request.build(), BoundedBody.upTo(RESPONSE_BYTES_MAX))
        .exceptionallyCompose(
            failure -> CompletableFuture.failedStage(HttpTargets.away(url, failure)))
        .thenCompose(
            response ->
                response.statusCode() / 100 == 2
                    ? accepted(items, response.body())
                    : CompletableFuture.failedStage(error(response)));
  }

  private static LogEntry entry(Item item) {
    String service = item.headers().getOrDefault(Headers.PUBLISHER, item.topic());
    return LogEntry.of(item.body(), service, item.timestampNanos(), item.headers());
  }

  private static byte[] gzip(byte[] body) {
    ByteArrayOutputStream compressed = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(compressed)) {
      out.write(body);
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
    return compressed.toByteArray();
  }

  /**
   * A partial success must not be retried, and does not say which records were rejected. To lose
   * none, all of them go back to the input.
   */
  private CompletionStage<List<Failure>> accepted(List<Item> items, byte[] response) {
    ExportLogsPartialSuccess partial;
    try {
      partial = OtlpEncoding.readResponse(response);
    } catch (IOException other) { // for example, a login page
      return CompletableFuture.failedStage(
          new IOException("this is not an OTLP receiver; it responded: " + excerpt(response)));
    }
    String message = Printable.of(partial.getErrorMessage(), EXCERPT);
    if (partial.getRejectedLogRecords() > 0) {
      String reason =
          "the receiver rejected %d of the %d records in its request: %s"
              .formatted(partial.getRejectedLogRecords(), items.size(), message);
      return CompletableFuture.completedStage(
          items.stream().map(item -> new Failure(item, reason, true)).toList());
    }
    if (!message.isEmpty() && warnings.allows(System.nanoTime())) {
      LOG.warn("{}: accepted all records, with a warning: {}", this, message);
    }
    return CompletableFuture.completedStage(List.of());
  }

  /** OTLP would drop records after a 401, 404 or 500, but those errors are not their fault. */
  private static Exception error(HttpResponse<byte[]> response) {
    String reason =
        ("got status code " + response.statusCode() + " " + excerpt(response.body())).strip();
    return HttpOutput.PERMANENT_FAILURES.contains(response.statusCode())
        ? new RejectedException(reason)
        : new RetryLaterException(
            reason,
            retryAfter(response.headers().firstValue("Retry-After").orElse("0"), Instant.now()));
  }

  private static String excerpt(byte[] response) {
    return Printable.of(OtlpEncoding.readStatus(response), EXCERPT);
  }

  /** Reads seconds or a date; zero if the header is malformed. */
  static Duration retryAfter(String header, Instant now) {
    try {
      return header.matches("\\d{1,18}")
          ? Duration.ofSeconds(Long.parseLong(header))
          : Duration.between(
              now, ZonedDateTime.parse(header, DateTimeFormatter.RFC_1123_DATE_TIME).toInstant());
    } catch (DateTimeParseException malformed) {
      return Duration.ZERO;
    }
  }

  @Override
  public String toString() {
    return url;
  }
}
