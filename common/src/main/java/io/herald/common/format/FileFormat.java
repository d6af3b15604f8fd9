package io.herald.common.format;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The version of a file without a version field. A text or binary file starts with the line {@code
 * herald-format N}, and a JSON file has the property {@code formatVersion}. Without them, the
 * version is 1. Writers of version 1 omit the line, because release 1.0 does not know it.
 */
public final class FileFormat {
  /** How much of the start of a file {@link #content} needs to find its version. */
  public static final int LINE_BYTES_MAX = 32;

  private static final int VERSION = 1;
  private static final Pattern LINE = Pattern.compile("herald-format ([0-9]{1,16})\r?(\n|\\z)");
  private static final String PROPERTY = "formatVersion";
  private static final JsonFactory JSON = new JsonFactory();

  private FileFormat() {}

  /**
   * Reads a text or binary file, without its version line.
   *
   * @throws LaterFormatException if a later release has written it
   */
  public static byte[] read(Path file) throws IOException {
    return content(file, Files.readAllBytes(file));
  }

  /** Like {@link #read}, but decodes the content as {@link Files#readString(Path)} does. */
  public static String readString(Path file) throws IOException {
    return UTF_8.newDecoder().decode(ByteBuffer.wrap(read(file))).toString();
  }

  /** Checks the version of a text or binary file, and reads only its start. */
  public static void check(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      var unused = content(file, in.readNBytes(LINE_BYTES_MAX));
    }
  }

  /** Like {@link #read}, for bytes that have already been read from {@code file}. */
  public static byte[] content(Object file, byte[] bytes) throws LaterFormatException {
    Matcher line =
        LINE.matcher(new String(bytes, 0, Math.min(bytes.length, LINE_BYTES_MAX), ISO_8859_1));
    if (!line.lookingAt()) {
      return bytes;
    }
    LaterFormatException.check(file, Long.parseLong(line.group(1)), VERSION);
    return Arrays.copyOfRange(bytes, line.end(), bytes.length);
  }

  /** Returns the content of a JSON file, with the version as its first property. */
  public static ObjectNode withVersion(ObjectNode content) {
    return content.objectNode().put(PROPERTY, VERSION).setAll(content);
  }

  /**
   * Reads a JSON file, and checks nothing but its version.
   *
   * @throws LaterFormatException if a later release has written it
   */
  public static byte[] readJson(Path file) throws IOException {
    byte[] json = read(file); // a later version need not be JSON
    LaterFormatException.check(file, versionOf(json), VERSION);
    return json;
  }

  private static long versionOf(byte[] json) {
    try (JsonParser parser = JSON.createParser(json)) {
      boolean isObject = parser.nextToken() == JsonToken.START_OBJECT;
      while (isObject && parser.nextToken() == JsonToken.FIELD_NAME) {
        parser.nextToken();
        if (parser.currentName().equals(PROPERTY)) {
          return parser.getValueAsLong(VERSION);
        }
        parser.skipChildren();
      }
      return VERSION;
    } catch (IOException damaged) {
      return VERSION; // the caller reports this when it parses the content
    }
  }
}
