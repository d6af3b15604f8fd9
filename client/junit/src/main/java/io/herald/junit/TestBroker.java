package io.herald.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.URL;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A Herald node on free local ports. Its data is deleted when the tests finish. */
public final class TestBroker {
  private static final Pattern TOPIC = Pattern.compile("\"([^\"]+)\"");

  private static TestBroker shared;

  private final String screen;

  private TestBroker(String screen) {
    this.screen = screen;
  }

  /**
   * Returns the broker shared by all tests in this JVM. It exits only after the JVM does, because
   * Spring stops applications at JVM shutdown; they would otherwise try to reconnect and log that
   * the broker is down.
   */
  static synchronized TestBroker shared() {
    if (shared == null) {
      shared = start();
    }
    return shared;
  }

  /** Starts a node in a child process that exits when this process does. */
  private static TestBroker start() {
    try {
      Process process = new ProcessBuilder(command(InstalledNode.find())).start();
      Thread errors = new Thread(() -> pass(process.errorReader(UTF_8)), "herald-junit-errors");
      errors.setDaemon(true);
      errors.start();
      BufferedReader out = process.inputReader(UTF_8);
      String screen = out.readLine();
      if (screen == null) {
        throw new IOException("the broker did not start; see its standard error for the cause");
      }
      return new TestBroker(screen);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static List<String> command(InstalledNode node) throws IOException {
    return List.of(
        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
        "-Xms256m",
        "-Xmx256m",
        "-XX:+UseSerialGC",
        "-XX:TieredStopAtLevel=1", // fastest startup
        "-XX:+IgnoreUnrecognizedVMOptions",
        "-XX:+UseTransparentHugePages",
        "-XX:+UnlockDiagnosticVMOptions",
        "-XX:ArchiveRelocationMode=0",
        node.archiveOption(),
        "-Xlog:disable",
        "-cp",
        node.classPath(),
        "io.herald.apps.Main",
        "start",
        "--test",
        "--log-level=warn");
  }

  /**
   * Forwards standard error without INFO lines, which only record the changes that the tests make.
   */
  private static void pass(BufferedReader errors) {
    errors.lines().filter(line -> !line.contains(" INFO: ")).forEach(System.err::println);
  }

  /** The TCP address (host:port) for publishing and consuming, equivalent to nsqd's port 4150. */
  public String tcp() {
    return address("tcp_address");
  }

  /** The HTTP API address (host:port), equivalent to nsqd's port 4151. */
  public String http() {
    return address("http_address");
  }

  /** The lookup address (host:port), equivalent to nsqlookupd's port 4161. */
  public String lookup() {
    return address("lookup_http_address");
  }

  private String address(String name) {
    Matcher found = Pattern.compile("\"" + name + "\":\"([^\"]+)\"").matcher(screen);
    if (!found.find()) {
      throw new IllegalStateException("no " + name + " in " + screen);
    }
    return found.group(1);
  }

  /**
   * Deletes all messages. Topics and channels remain, because the application may have declared
   * them.
   */
  public void clear() throws IOException {
    String answer = ask("GET", "http://" + lookup() + "/topics");
    for (Matcher topic = TOPIC.matcher(answer.replaceFirst(".*:", "")); topic.find(); ) {
      String name = topic.group(1).replace("#", "%23");
      var unused = ask("POST", "http://" + http() + "/topic/empty?channels=true&topic=" + name);
    }
  }

  private static String ask(String method, String url) throws IOException {
    HttpURLConnection request = (HttpURLConnection) new URL(url).openConnection();
    request.setRequestMethod(method);
    if (request.getResponseCode() == HttpURLConnection.HTTP_NOT_FOUND) {
      return ""; // a test has deleted the topic in the meantime
    }
    try (InputStream answer = request.getInputStream()) {
      return new String(answer.readAllBytes(), UTF_8);
    }
  }
}
