package io.herald.multijvm.model;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.herald.persistence.archive.SimulatedArchive;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * An S3 bucket in memory that fails on demand, which a real server cannot do for single verbs and
 * objects. It knows each node by its access key. Thread-safe.
 */
final class FaultyBucket implements SimulatedArchive.Bucket, AutoCloseable {
  static final String NAME = "bucket";

  private static final Pattern SEGMENT =
      Pattern.compile("(?:.*/)?topic=([^/]+)/[^/]+/(\\d+)/(\\d+)-[^/]+");
  private static final Pattern RANGE = Pattern.compile("bytes=(\\d+)-(\\d+)");
  private static final Pattern CALLER = Pattern.compile("Credential=([^/]+)/");

  /**
   * The object of a segment.
   *
   * @param offset that of its first message
   */
  record SegmentObject(String key, String topic, int partition, long offset) {}

  private HttpServer server; // null until it is used over HTTP
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final NavigableMap<String, byte[]> shared = new ConcurrentSkipListMap<>();
  private final Map<String, NavigableMap<String, byte[]>> separate = new ConcurrentHashMap<>();
  private final Map<String, Integer> unreadUploads = new ConcurrentHashMap<>();
  private volatile Set<String> faults = Set.of();
  private volatile CountDownLatch repair = new CountDownLatch(1);

  /** Starts to serve the bucket, and returns its URL. */
  String serve() throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 100);
    server.setExecutor(threads);
    server.createContext("/" + NAME, this::serve);
    server.start();
    return "http://127.0.0.1:" + server.getAddress().getPort();
  }

  /**
   * Replaces the faults: {@code down}, {@code hang}, {@code private} for a separate bucket per
   * node, {@code short-list} for listings that omit objects, or the verbs to deny, {@code GET},
   * {@code PUT}, {@code DELETE} and {@code LIST}.
   */
  synchronized void fail(Set<String> names) {
    faults = names;
    separate.clear();
    unreadUploads.clear();
    repair.countDown();
    repair = new CountDownLatch(1);
  }

  @Override
  public Set<String> faults() {
    return faults;
  }

  /** The most uploads of one segment since reading was denied. */
  int unreadUploadsMax() {
    return unreadUploads.values().stream().max(Integer::compare).orElse(0);
  }

  /** The objects, by key; changes are visible to the nodes. */
  @Override
  public Map<String, byte[]> objects() {
    return shared;
  }

  @Override
  public void uploading(String key) {
    if (faults.contains("GET") && SEGMENT.matcher(key).matches()) {
      unreadUploads.merge(key.substring(0, key.lastIndexOf('-')), 1, Integer::sum);
    }
  }

  List<SegmentObject> segmentsOf(String topic) {
    return shared.keySet().stream()
        .map(SEGMENT::matcher)
        .filter(key -> key.matches() && key.group(1).equals(topic))
        .map(
            key ->
                new SegmentObject(
                    key.group(),
                    topic,
                    Integer.parseInt(key.group(2)),
                    Long.parseLong(key.group(3))))
        .toList();
  }

  private void serve(HttpExchange exchange) throws IOException {
    try (exchange) {
      byte[] body = exchange.getRequestBody().readAllBytes();
      String key = exchange.getRequestURI().getPath().replaceFirst("^/" + NAME + "/?", "");
      String method = exchange.getRequestMethod();
      String verb = key.isEmpty() ? "LIST" : method.replace("HEAD", "GET");
      CountDownLatch repaired = repair;
      Set<String> active = faults;
      if (active.contains("hang")) {
        repaired.await();
      }
      if (active.contains("down") || active.contains("hang")) {
        error(exchange, 503, "ServiceUnavailable");
      } else if (active.contains(verb)) {
        error(exchange, 403, "AccessDenied");
      } else {
        execute(exchange, verb, key, body, active);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void execute(
      HttpExchange exchange, String verb, String key, byte[] body, Set<String> active)
      throws IOException {
    NavigableMap<String, byte[]> objects = shared;
    Matcher caller = CALLER.matcher(exchange.getRequestHeaders().getFirst("Authorization"));
    if (active.contains("private") && caller.find()) {
      objects = separate.computeIfAbsent(caller.group(1), any -> new ConcurrentSkipListMap<>());
    }
    switch (verb) {
      case "LIST" -> list(exchange, objects, active.contains("short-list"));
      case "GET" -> get(exchange, objects.get(key));
      case "PUT" -> {
        uploading(key);
        boolean isChunked =
            exchange.getRequestHeaders().containsKey("x-amz-decoded-content-length");
        objects.put(key, isChunked ? withoutChunks(body) : body);
        exchange.sendResponseHeaders(200, -1);
      }
      default -> {
        objects.remove(key);
        exchange.sendResponseHeaders(204, -1);
      }
    }
  }

  /** Decodes {@code SIZE;chunk-signature=…\r\nDATA\r\n} (Signature Version 4, chunked upload). */
  private static byte[] withoutChunks(byte[] body) {
    String text = new String(body, ISO_8859_1);
    ByteArrayOutputStream content = new ByteArrayOutputStream();
    for (int at = 0, size = -1; size != 0; at += size + 2) {
      size = Integer.parseInt(text, at, text.indexOf(';', at), 16);
      at = text.indexOf('\n', at) + 1;
      content.write(body, at, size);
    }
    return content.toByteArray();
  }

  private static void get(HttpExchange exchange, byte[] object) throws IOException {
    Matcher range = RANGE.matcher(String.valueOf(exchange.getRequestHeaders().getFirst("Range")));
    if (object == null) {
      error(exchange, 404, "NoSuchKey");
    } else if (!range.matches()) {
      respond(exchange, 200, object);
    } else if (Integer.parseInt(range.group(1)) >= object.length) {
      error(exchange, 416, "InvalidRange");
    } else {
      int from = Integer.parseInt(range.group(1));
      int to = (int) Math.min(object.length - 1L, Long.parseLong(range.group(2)));
      exchange
          .getResponseHeaders()
          .add("Content-Range", "bytes %d-%d/%d".formatted(from, to, object.length));
      respond(exchange, 206, Arrays.copyOfRange(object, from, to + 1));
    }
  }

  private static void list(HttpExchange exchange, Map<String, byte[]> objects, boolean isShort)
      throws IOException {
    Matcher parameter =
        Pattern.compile("prefix=([^&]*)").matcher(exchange.getRequestURI().getRawQuery());
    String prefix = parameter.find() ? URLDecoder.decode(parameter.group(1), UTF_8) : "";
    StringBuilder page = new StringBuilder("<ListBucketResult><IsTruncated>false</IsTruncated>");
    objects.forEach(
        (key, object) -> {
          if (key.startsWith(prefix) && !(isShort && key.hashCode() % 2 == 0)) {
            page.append(
                "<Contents><Key>%s</Key><Size>%d</Size></Contents>".formatted(key, object.length));
          }
        });
    respond(exchange, 200, page.append("</ListBucketResult>").toString().getBytes(UTF_8));
  }

  private static void error(HttpExchange exchange, int status, String code) throws IOException {
    String body = "<Error><Code>%s</Code><Message>injected</Message></Error>".formatted(code);
    respond(exchange, status, body.getBytes(UTF_8));
  }

  private static void respond(HttpExchange exchange, int status, byte[] body) throws IOException {
    if (exchange.getRequestMethod().equals("HEAD")) {
      exchange.getResponseHeaders().add("Content-Length", Integer.toString(body.length));
      exchange.sendResponseHeaders(status, -1);
    } else {
      exchange.sendResponseHeaders(status, body.length);
      exchange.getResponseBody().write(body);
    }
  }

  @Override
  public void close() {
    fail(Set.of());
    if (server != null) {
      server.stop(0);
    }
    threads.shutdownNow();
  }
}
