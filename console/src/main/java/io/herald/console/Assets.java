package io.herald.console;

import akka.http.javadsl.model.ContentType;
import akka.http.javadsl.model.ContentTypes;
import akka.http.javadsl.model.HttpCharsets;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.MediaTypes;
import akka.http.javadsl.model.StatusCodes;
import akka.http.javadsl.model.headers.ContentEncoding;
import akka.http.javadsl.model.headers.HttpEncodings;
import akka.http.javadsl.model.headers.RawHeader;
import io.herald.http.response.HttpError;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.zip.CRC32C;
import java.util.zip.GZIPOutputStream;

/**
 * The page with its scripts, style sheet and libraries. All are served from the class path, so the
 * console needs no internet access. Browsers cache them until they change.
 */
final class Assets {
  private static final String OWN = "/io/herald/console/web/";
  private static final String LIBRARY = "lib/";
  private static final String PAGE = "index.html";

  private static final Map<String, ContentType> TYPES =
      Map.of(
          "html", ContentTypes.TEXT_HTML_UTF8,
          "js", MediaTypes.APPLICATION_JAVASCRIPT.toContentType(HttpCharsets.UTF_8),
          "css", MediaTypes.TEXT_CSS.toContentType(HttpCharsets.UTF_8),
          "svg", MediaTypes.IMAGE_SVG_XML.toContentType());

  private final String base;
  private final Map<String, Asset> byPath = new ConcurrentHashMap<>();

  /** A file in plain and compressed form. */
  private record Asset(ContentType type, byte[] plain, byte[] zipped, String tag) {}

  /**
   * Creates the assets. {@code base} is the path of the console's root, with a slash at both ends.
   */
  Assets(String base) {
    this.base = base;
  }

  int loadedCount() {
    return byPath.size();
  }

  /**
   * Returns the page, which is the same for every path; its scripts render the matching content.
   */
  HttpResponse page(HttpRequest request) {
    return file(request, PAGE);
  }

  /** A file under {@code static/}, or 404. */
  HttpResponse file(HttpRequest request, String path) {
    Asset asset = byPath.computeIfAbsent(path, this::load);
    if (asset == null) {
      throw new HttpError(404, "NOT_FOUND");
    }
    HttpResponse answer =
        HttpResponse.create()
            .addHeader(RawHeader.create("Cache-Control", "no-cache"))
            .addHeader(RawHeader.create("ETag", asset.tag))
            .addHeader(RawHeader.create("Vary", "Accept-Encoding"));
    if (header(request, "if-none-match").contains(asset.tag)) {
      return answer.withStatus(StatusCodes.NOT_MODIFIED);
    }
    return header(request, "accept-encoding").contains("gzip")
        ? answer
            .addHeader(ContentEncoding.create(HttpEncodings.GZIP))
            .withEntity(HttpEntities.create(asset.type, asset.zipped))
        : answer.withEntity(HttpEntities.create(asset.type, asset.plain));
  }

  private static String header(HttpRequest request, String name) {
    return request.getHeader(name).map(HttpHeader::value).orElse("");
  }

  /**
   * Loads a file, or returns null if it does not exist. Misses are not cached, because clients can
   * request any path.
   */
  private Asset load(String path) {
    ContentType type = TYPES.get(path.substring(path.lastIndexOf('.') + 1));
    if (type == null || path.contains("./") || path.contains("//")) {
      return null;
    }
    try (InputStream in = Assets.class.getResourceAsStream(resource(path))) {
      if (in == null) {
        return null;
      }
      byte[] bytes = in.readAllBytes();
      if (path.equals(PAGE)) {
        String page = new String(bytes, StandardCharsets.UTF_8).replace("{base}", base);
        bytes = page.getBytes(StandardCharsets.UTF_8);
      }
      CRC32C sum = new CRC32C();
      sum.update(bytes);
      return new Asset(type, bytes, zip(bytes), "\"%08x\"".formatted(sum.getValue()));
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
  }

  /**
   * The class path location of a file. Each library is in a separate jar, under a versioned path.
   */
  private static String resource(String path) throws IOException {
    if (!path.startsWith(LIBRARY)) {
      return OWN + path;
    }
    int slash = path.indexOf('/', LIBRARY.length());
    String library = path.substring(LIBRARY.length(), slash < 0 ? path.length() : slash);
    Properties packed = new Properties();
    try (InputStream in =
        Assets.class.getResourceAsStream(
            "/META-INF/maven/org.webjars.npm/" + library + "/pom.properties")) {
      if (in != null) {
        packed.load(in);
      }
    }
    return "/META-INF/resources/webjars/%s/%s%s"
        .formatted(library, packed.getProperty("version"), path.substring(Math.max(slash, 0)));
  }

  private static byte[] zip(byte[] bytes) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (GZIPOutputStream zip = new GZIPOutputStream(out)) {
      zip.write(bytes);
    }
    return out.toByteArray();
  }
}
