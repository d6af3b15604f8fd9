package io.herald.tools.sink;

import static io.herald.tools.pipe.PartOptions.require;

import io.herald.common.http.HttpUrl;
import io.herald.common.http.WebRequest;
import io.herald.common.http.WebResponse;
import io.herald.common.retry.LogLimit;
import io.herald.common.text.Printable;
import io.herald.common.tls.CertificateExpiry;
import io.herald.protocol.message.Headers;
import io.herald.protocol.otlp.LogEntry;
import io.herald.protocol.otlp.OtlpEncoding;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsPartialSuccess;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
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
  private static final int TOO_LARGE = 413;

  /**
   * A 400 does not say whether the good records were stored (Loki stores them), so they are sent
   * again, and a partial success rejects them along with the bad ones. To bound these duplicates, a
   * request has one record, plus one for this many that were accepted since the last such response.
   */
  private static final int RECORDS_PER_DUPLICATE = 10;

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
  private final AtomicLong acceptedInARow = new AtomicLong();
  private List<FixedHeader> fixedHeaders;
  private String endpoint;
  private HttpTargets.Target target;
  private HttpSender sender;

  @Override
  public void check() {
    HttpSender.check(url, authority);
    require(parallel > 0, "--parallel must be positive");
    require(timeout.compareTo(Duration.ZERO) > 0, "--timeout must be positive");
    fixedHeaders = headers.stream().map(FixedHeader::parse).toList();
  }

  @Override
  public List<CertificateExpiry> certificates() throws IOException {
    return HttpSender.expiries(authority);
  }

  @Override
  public void open() throws IOException {
    check();
    endpoint = url.replaceFirst("^(\\w+://[^/?]+)/?(?=\\?|$)", "$1/v1/logs");
    HttpTargets targets = new HttpTargets(List.of(url), false);
    target = targets.all().get(0);
    sender = new HttpSender(targets, timeout, authority);
  }

  @Override
  public int parallelism() {
    return parallel;
  }

  @Override
  public CompletionStage<List<Failure>> write(List<Item> items) {
    if (items.size() > 1 + acceptedInARow.get() / RECORDS_PER_DUPLICATE) {
      throw new RejectedException("a retry of this request could cause too many duplicates");
    }
    byte[] body = LogEntry.request(items.stream().map(OtlpOutput::entry).toList());
    if (body.length > REQUEST_BYTES_MAX && items.size() > 1) {
      throw new RejectedException("the request is too large");
    }
    WebRequest request = new WebRequest(endpoint, timeout).upTo(RESPONSE_BYTES_MAX);
    fixedHeaders.forEach(each -> each.addTo(request));
    if (compression == Compression.GZIP) {
      request.header("Content-Encoding", "gzip");
      body = gzip(body);
    }
    return sender
        .send(target, request.post(OtlpEncoding.PROTOBUF.mediaType(), body))
        .thenCompose(
            response ->
                response.status / 100 == 2
                    ? accepted(items, response)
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
   * OTLP forbids retrying a partial success, which does not say which records were rejected. The
   * whole request is therefore rejected, so that the input keeps its messages.
   */
  private CompletionStage<List<Failure>> accepted(List<Item> items, WebResponse response) {
    ExportLogsPartialSuccess partial;
    try {
      partial = OtlpEncoding.readResponse(response.body);
    } catch (IOException unreadable) {
      if (HttpFaults.isWebPage(response)) { // a login page, or the receiver's user interface
        return CompletableFuture.failedStage(
            new IOException(
                "this is not an OTLP receiver; it responded: " + excerpt(response.body)));
      }
      partial = ExportLogsPartialSuccess.getDefaultInstance();
    }
    String message = Printable.of(partial.getErrorMessage(), EXCERPT);
    if (partial.getRejectedLogRecords() > 0) {
      acceptedInARow.set(0);
      String reason =
          "the receiver rejected %d of the %d records in its request: %s"
              .formatted(partial.getRejectedLogRecords(), items.size(), message);
      return CompletableFuture.completedStage(
          items.stream().map(item -> new Failure(item, reason, Fault.MESSAGE)).toList());
    }
    acceptedInARow.addAndGet(items.size());
    if (!message.isEmpty() && warnings.allows(System.nanoTime())) {
      LOG.warn("{}: accepted all records, with a warning: {}", this, message);
    }
    return CompletableFuture.completedStage(List.of());
  }

  /** OTLP would drop records after a 401, 404 or 500, but those errors need not be their fault. */
  private Exception error(WebResponse response) {
    String reason = ("got status code " + response.status + " " + excerpt(response.body)).strip();
    Fault fault = HttpFaults.of(response);
    if (fault == Fault.SUSPECT || (fault == Fault.MESSAGE && response.status != TOO_LARGE)) {
      acceptedInARow.set(0); // the other records may be stored
    }
    return HttpFaults.exception(response, reason);
  }

  private static String excerpt(byte[] response) {
    return Printable.of(OtlpEncoding.readStatus(response), EXCERPT);
  }

  @Override
  public String toString() {
    return HttpUrl.shown(url);
  }
}
