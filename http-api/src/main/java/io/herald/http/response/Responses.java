package io.herald.http.response;

import akka.http.javadsl.model.AttributeKey;
import akka.http.javadsl.model.ContentType;
import akka.http.javadsl.model.HttpCharset;
import akka.http.javadsl.model.HttpCharsets;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.MediaTypes;
import akka.http.javadsl.model.StatusCode;
import akka.http.javadsl.model.StatusCodes;
import akka.http.javadsl.model.headers.RawHeader;
import akka.stream.Attributes;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.Source;
import akka.stream.javadsl.StreamConverters;
import akka.util.ByteString;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.herald.protocol.otlp.OtlpEncoding;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;

/**
 * Builds responses as nsqd writes them: with an {@code X-NSQ-Content-Type} header, which go-nsq
 * requires in a lookup response, and with no content type for an empty body.
 */
public final class Responses {
  /**
   * Why the request was rejected, for the metrics and the log. A successful response has it if a
   * part of the request was rejected.
   */
  public static final AttributeKey<HttpError> REJECTION =
      AttributeKey.create("rejection", HttpError.class);

  /** The topic of a rejected request, if its query does not name it. */
  public static final AttributeKey<String> TOPIC = AttributeKey.create("topic", String.class);

  private static final HttpHeader NSQ = RawHeader.create("X-NSQ-Content-Type", "nsq; version=1.0");
  private static final HttpHeader ENCODINGS =
      RawHeader.create("Accept-Encoding", "gzip, deflate, zstd");
  private static final HttpCharset UTF_8 = HttpCharsets.custom("utf-8");
  private static final ContentType JSON = openCharset("application", "json");
  private static final ContentType TEXT = openCharset("text", "plain");
  private static final ContentType HTML = openCharset("text", "html");
  private static final ContentType BINARY = MediaTypes.APPLICATION_OCTET_STREAM.toContentType();

  /**
   * The chunk size for streamed responses. It is large because each chunk passes through several
   * threads, but below 512 KiB, at which G1 would allocate a whole region.
   */
  private static final int CHUNK_BYTES = 500 << 10;

  /** Go's HTTP reason phrases, where they differ from Akka's. */
  private static final Map<Integer, StatusCode> GO_REASONS =
      Map.of(
          413,
          StatusCodes.custom(413, "Request Entity Too Large", "", false, true),
          431,
          StatusCodes.custom(431, "Request Header Fields Too Large", "", false, true));

  private Responses() {}

  /** 200 with no body, the response to most actions. */
  public static HttpResponse done() {
    return HttpResponse.create().addHeader(NSQ);
  }

  /** 200 with a text body, which may be empty. */
  public static HttpResponse text(String body) {
    return body.isEmpty() ? done() : plain(200, body).addHeader(NSQ);
  }

  /** 200 with a non-empty UTF-8 body. */
  public static HttpResponse text(byte[] body) {
    return HttpResponse.create().withEntity(HttpEntities.create(TEXT, body)).addHeader(NSQ);
  }

  /** 200 with JSON that is already serialized. */
  public static HttpResponse json(byte[] body) {
    return HttpResponse.create().withEntity(HttpEntities.create(JSON, body)).addHeader(NSQ);
  }

  /** 200 with a record serialized as JSON. */
  public static HttpResponse json(Object record) {
    return json(HeraldJson.write(record));
  }

  /** An error in nsqd's format. */
  public static HttpResponse error(HttpError error) {
    return rejection(error, json(new Rejection(error.getMessage(), error.details())));
  }

  /** An error in the format of Herald's own endpoints. */
  public static HttpResponse problem(HttpError error) {
    return own(
        rejection(error, json(new Problem(error.bareCode(), error.sentence(), error.details()))));
  }

  /** 200 with an OTLP body. */
  public static HttpResponse otlp(OtlpEncoding encoding, byte[] body) {
    ContentType type =
        MediaTypes.applicationBinary(encoding.mediaType().substring("application/".length()), true)
            .toContentType();
    return HttpResponse.create().withEntity(HttpEntities.create(type, body));
  }

  /** An error in the format of OTLP. 429 becomes 503, the only one that all SDKs retry. */
  public static HttpResponse otlp(OtlpEncoding encoding, HttpError error) {
    byte[] status = encoding.status(error.bareCode() + ": " + error.sentence());
    return rejection(error, otlp(encoding, status))
        .withStatus(status(error.status() == 429 ? 503 : error.status()));
  }

  /** Removes nsqd's header from a response of one of Herald's own endpoints. */
  public static HttpResponse own(HttpResponse response) {
    return response.removeHeader(NSQ.name());
  }

  private record Rejection(String message, @JsonUnwrapped Object details) {}

  private record Problem(String code, String message, @JsonUnwrapped Object details) {}

  private static HttpResponse rejection(HttpError error, HttpResponse content) {
    HttpResponse response =
        content.withStatus(status(error.status())).addAttribute(REJECTION, error);
    if (error.code().startsWith("UNSUPPORTED_ENCODING")) {
      return response.addHeader(ENCODINGS);
    }
    long seconds = error.retryAfterSeconds();
    return seconds == 0
        ? response
        : response.addHeader(RawHeader.create("Retry-After", Long.toString(seconds)));
  }

  /** 403 for plain HTTP, byte for byte as in nsqd, so that nsqadmin retries on the given port. */
  public static HttpResponse tlsRequired(int httpsPort) {
    String body = "{\"message\": \"TLS_REQUIRED\", \"https_port\": " + httpsPort + "}";
    return json(body.getBytes(StandardCharsets.UTF_8))
        .withStatus(status(403))
        .addAttribute(REJECTION, new HttpError(403, "TLS_REQUIRED"));
  }

  /** A text response without the NSQ header, for /ping and /debug. */
  public static HttpResponse plain(int status, String body) {
    return HttpResponse.create()
        .withStatus(status(status))
        .withEntity(
            body.isEmpty()
                ? HttpEntities.EMPTY
                : HttpEntities.create(TEXT, body.getBytes(StandardCharsets.UTF_8)));
  }

  public static HttpResponse html(String body) {
    return HttpResponse.create()
        .withEntity(HttpEntities.create(HTML, body.getBytes(StandardCharsets.UTF_8)));
  }

  public static HttpResponse binary(byte[] body) {
    return HttpResponse.create().withEntity(HttpEntities.create(BINARY, body));
  }

  /**
   * Streams a body of any length as fast as the client reads it, and then closes the input.
   *
   * @param ended runs when the stream ends for any reason
   */
  public static HttpResponse stream(InputStream body, Runnable ended) {
    Source<ByteString, ?> chunks =
        StreamConverters.fromInputStream(() -> body, CHUNK_BYTES)
            .via( // the reader runs on another thread and would otherwise be 16 chunks ahead
                Flow.<ByteString>create()
                    .map(chunk -> chunk)
                    .addAttributes(Attributes.inputBuffer(1, 1)))
            .watchTermination((read, end) -> end.whenComplete((done, failure) -> ended.run()));
    return HttpResponse.create().withEntity(HttpEntities.createChunked(BINARY, chunks));
  }

  public static HttpResponse file(String name, byte[] body) {
    return binary(body)
        .addHeader(RawHeader.create("Content-Disposition", "attachment; filename=" + name));
  }

  /** A redirect with a status from 301 to 308. */
  public static HttpResponse redirect(int status, String location) {
    return HttpResponse.create()
        .withStatus(status(status))
        .addHeader(RawHeader.create("Location", location));
  }

  private static ContentType openCharset(String type, String subtype) {
    return MediaTypes.customWithOpenCharset(type, subtype, Map.of(), false).toContentType(UTF_8);
  }

  private static StatusCode status(int code) {
    StatusCode ofGo = GO_REASONS.get(code);
    return ofGo == null ? StatusCodes.get(code) : ofGo;
  }
}
