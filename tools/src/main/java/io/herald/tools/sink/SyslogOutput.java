package io.herald.tools.sink;

import static io.herald.tools.pipe.PartOptions.require;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.client.ClientSettings;
import io.herald.client.TlsFiles;
import io.herald.common.net.Dialer;
import io.herald.common.text.JsonPath;
import io.herald.common.tls.CertificateExpiry;
import io.herald.tools.pipe.BlockingOutput;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.HostPort;
import io.herald.tools.pipe.Item;
import io.herald.tools.source.SyslogMessage;
import io.herald.tools.step.JsonBody;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Sends messages to a syslog server. Syslog has no acknowledgments, so a server that crashes loses
 * whatever it has received but not yet read. The most recent messages are therefore resent after a
 * broken connection.
 */
@Command(name = "syslog", description = "Send messages to a syslog server over UDP, TCP or TLS.")
public final class SyslogOutput extends BlockingOutput {
  private static final Logger LOG = LoggerFactory.getLogger(SyslogOutput.class);
  private static final int DATAGRAM_MAX = 65_507;
  private static final int REMEMBERED_BYTES = 64 << 20;
  private static final int CONNECT_MILLIS = 5_000;
  private static final int LAST_TRIES = 5;
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);
  private static final String UNKNOWN = "-";

  /** Indexed by number, including the synonyms that logging libraries use. */
  private static final List<String> SEVERITIES =
      List.of(
          "emerg emergency panic",
          "alert",
          "crit critical fatal",
          "err error severe",
          "warning warn",
          "notice",
          "info informational",
          "debug trace");

  private static final DateTimeFormatter RFC5424_TIME =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSSSS'Z'", Locale.ROOT)
          .withZone(ZoneOffset.UTC);
  private static final DateTimeFormatter RFC3164_TIME =
      DateTimeFormatter.ofPattern("MMM ppd HH:mm:ss", Locale.US).withZone(ZoneId.systemDefault());

  enum Format {
    RFC5424,
    RFC3164
  }

  @Option(
      names = "--udp",
      paramLabel = "HOST:PORT",
      description = "Send datagrams to this address.")
  private HostPort udp;

  @Option(
      names = "--tcp",
      paramLabel = "HOST:PORT",
      description = "Connect to this address; messages are framed by octet counting.")
  private HostPort tcp;

  @Option(
      names = "--tls",
      paramLabel = "HOST:PORT",
      description = "Like --tcp, encrypted with TLS.")
  private HostPort tls;

  @Option(
      names = "--tls-root-ca-file",
      paramLabel = "FILE",
      description = "CA certificates to trust, in PEM (default: the JVM trust store).")
  private Path authority;

  @Option(names = "--tls-cert", paramLabel = "FILE", description = "Client certificate, in PEM.")
  private Path certificate;

  @Option(
      names = "--tls-key",
      paramLabel = "FILE",
      description = "Private key of --tls-cert, in PEM (PKCS#8).")
  private Path key;

  @Option(
      names = "--format",
      paramLabel = "rfc5424|rfc3164",
      defaultValue = "RFC5424",
      description = "Message format (default: rfc5424).")
  private Format format;

  @Option(
      names = "--facility",
      paramLabel = "NAME",
      defaultValue = "user",
      description = "Facility, by name or number (default: ${DEFAULT-VALUE}).")
  private String facility;

  @Option(
      names = "--facility-field",
      paramLabel = "FIELD",
      description = "JSON field that contains the facility; messages without it get --facility.")
  private String facilityField;

  @Option(
      names = "--severity",
      paramLabel = "NAME",
      defaultValue = "info",
      description = "Severity, by name or number (default: ${DEFAULT-VALUE}).")
  private String severity;

  @Option(
      names = "--severity-field",
      paramLabel = "FIELD",
      description =
          "JSON field that contains the severity, such as level;"
              + " messages without it get --severity.")
  private String severityField;

  @Option(
      names = "--host",
      paramLabel = "NAME",
      description = "Host name in the messages (default: this host).")
  private String host = ClientSettings.DEFAULTS.value(ClientSettings.HOSTNAME);

  @Option(
      names = "--app",
      paramLabel = "NAME",
      description = "Program name in the messages (default: the topic).")
  private String app;

  @Option(
      names = "--resend",
      paramLabel = "DURATION",
      defaultValue = "10s",
      description = {
        "After a broken connection, resend the messages sent within this period",
        "(default: ${DEFAULT-VALUE})."
      })
  private Duration resend;

  private final ArrayDeque<Sent> sent =
      new ArrayDeque<>(); // retained for resending if the connection breaks
  private long sentBytes;
  private boolean isLost; // the connection broke; resend "sent" after reconnecting
  private Priority facilities;
  private Priority severities;
  private DatagramSocket datagrams;
  private Socket connection;
  private volatile Socket plain; // the socket underneath TLS
  private volatile boolean isAbandoned;

  private record Sent(byte[] frames, long nanos) {}

  @Override
  public List<CertificateExpiry> certificates() throws IOException {
    return tls == null ? List.of() : TlsFiles.expiries(tlsSettings());
  }

  @Override
  public void check() throws IOException {
    require(
        Stream.of(udp, tcp, tls).filter(Objects::nonNull).count() == 1,
        "one of --udp, --tcp and --tls required");
    require(
        tls != null || Stream.of(authority, certificate, key).allMatch(Objects::isNull),
        "--tls-root-ca-file, --tls-cert and --tls-key need --tls=HOST:PORT");
    require(
        (certificate == null) == (key == null), "--tls-cert and --tls-key must be given together");
    facilities = new Priority("facility", SyslogMessage.FACILITIES, facility, facilityField);
    severities = new Priority("severity", SEVERITIES, severity, severityField);
    if (tls != null) {
      TlsFiles.context(tlsSettings()); // reports invalid files at startup
    }
  }

  @Override
  public void open() throws IOException {
    check();
    datagrams = udp == null ? null : new DatagramSocket();
    every(CHECK_INTERVAL, this::keepConnected);
  }

  /** Resends what a dead server has not read, even if no further messages arrive. */
  private void keepConnected() {
    try {
      if (isLost || connection != null) {
        connected();
      }
    } catch (IOException e) {
      LOG.debug("{} is still unreachable", this, e);
    }
  }

  @Override
  protected List<Failure> store(List<Item> items) throws IOException {
    return udp == null ? stream(items) : sendDatagrams(items);
  }

  private List<Failure> sendDatagrams(List<Item> items) throws IOException {
    InetSocketAddress server = udp.toConnect();
    List<Failure> failures = new ArrayList<>();
    for (Item item : items) {
      byte[] message = message(item);
      if (message.length > DATAGRAM_MAX) {
        failures.add(
            new Failure(item, message.length + " bytes do not fit into a datagram", Fault.MESSAGE));
      } else {
        datagrams.send(new DatagramPacket(message, message.length, server));
      }
    }
    return failures;
  }

  private List<Failure> stream(List<Item> items) throws IOException {
    ByteArrayOutputStream frames = new ByteArrayOutputStream();
    for (Item item : items) {
      byte[] message = message(item);
      frames.write((message.length + " ").getBytes(US_ASCII));
      frames.write(message);
    }
    byte[] bytes = frames.toByteArray();
    long start = System.nanoTime();
    try {
      OutputStream out = connected().getOutputStream();
      out.write(bytes);
      out.flush();
    } catch (IOException e) {
      disconnect(start);
      throw isAbandoned ? new IOException("the server has stopped reading", e) : e;
    }
    remember(bytes);
    return List.of();
  }

  /** Closes the underlying socket, because closing TLS would wait for the blocked write. */
  @Override
  public void abandon() {
    isAbandoned = true;
    try (Socket open = plain) {
      LOG.debug("abandoning the connection to {}: {}", this, open);
    } catch (IOException e) {
      LOG.debug("already closed: {}", e.toString());
    }
  }

  private void remember(byte[] frames) {
    sent.add(new Sent(frames, System.nanoTime()));
    sentBytes += frames.length;
    forgetOld(System.nanoTime());
  }

  private void forgetOld(long now) {
    long oldest = now - resend.toNanos();
    while (!sent.isEmpty()
        && (sent.element().nanos() - oldest < 0 || sentBytes > REMEMBERED_BYTES)) {
      sentBytes -= sent.remove().frames().length;
    }
  }

  private Socket connected() throws IOException {
    if (connection != null && isClosedByServer()) {
      disconnect(System.nanoTime());
    }
    if (connection == null) {
      connection = connect();
      try {
        for (Sent each : sent) {
          connection.getOutputStream().write(each.frames());
        }
      } catch (IOException e) {
        disconnect(System.nanoTime());
        throw e;
      }
      isLost = false;
    }
    return connection;
  }

  /**
   * Check before writing: the first write to a closed connection succeeds, but the data is lost.
   */
  private boolean isClosedByServer() {
    try {
      return connection.getInputStream().read() < 0; // servers never send anything
    } catch (SocketTimeoutException e) {
      return false;
    } catch (IOException e) {
      return true;
    }
  }

  private Socket connect() throws IOException {
    InetSocketAddress server = (tls == null ? tcp : tls).toConnect();
    Dialer.connect(server.getHostString(), server.getPort(), CONNECT_MILLIS, this::adopt);
    try {
      plain.setTcpNoDelay(true);
      plain.setSoTimeout(CONNECT_MILLIS); // for the handshake
      Socket socket = tls == null ? plain : TlsFiles.encrypt(plain, server, tlsSettings());
      socket.setSoTimeout(1); // keeps the check for a closed connection fast
      return socket;
    } catch (IOException e) {
      plain.close();
      throw e;
    }
  }

  /** Keeps a new socket where {@link #abandon} finds it. */
  private void adopt(Socket socket) throws IOException {
    plain = socket;
    if (isAbandoned) {
      throw new IOException("the server has stopped reading");
    }
  }

  /** The TLS files are reread for each connection, to pick up renewed certificates. */
  private ClientSettings tlsSettings() {
    return ClientSettings.DEFAULTS
        .with(ClientSettings.TLS_ROOT_CA_FILE, Optional.ofNullable(authority))
        .with(ClientSettings.TLS_CERT, Optional.ofNullable(certificate))
        .with(ClientSettings.TLS_KEY, Optional.ofNullable(key));
  }

  /** Drops the connection and forgets messages sent more than --resend before {@code lastWell}. */
  private void disconnect(long lastWell) throws IOException {
    if (connection != null) {
      if (!isLost) {
        forgetOld(lastWell); // the rest is retained until the next connection
        isLost = !sent.isEmpty();
      }
      Socket broken = connection;
      connection = null;
      broken.close();
    }
  }

  private byte[] message(Item item) {
    ObjectNode object = facilityField == null && severityField == null ? null : JsonBody.find(item);
    int priority = 8 * facilities.of(object) + severities.of(object);
    String program = app == null ? item.topic() : app;
    String head =
        format == Format.RFC3164
            ? "<%d>%s %s %s: "
                .formatted(priority, RFC3164_TIME.format(item.at()), word(host, 255), program)
            : "<%d>1 %s %s %s - %s - "
                .formatted(
                    priority,
                    RFC5424_TIME.format(item.at()),
                    word(host, 255),
                    word(program, 48),
                    word(item.id(), 32));
    byte[] start = head.getBytes(UTF_8);
    return ByteBuffer.allocate(start.length + item.body().length)
        .put(start)
        .put(item.body())
        .array();
  }

  /** Replaces characters that the standard does not allow in a header field. */
  private static String word(String text, int lengthMax) {
    String printable = text.replaceAll("[^!-~]", "_");
    return printable.isEmpty()
        ? UNKNOWN
        : printable.substring(0, Math.min(lengthMax, printable.length()));
  }

  @Override
  protected void end() throws IOException {
    if (datagrams != null) {
      datagrams.close();
    }
    for (int left = LAST_TRIES; isLost || connection != null; left--) {
      try (Socket last = connected()) {
        last.setSoTimeout(CONNECT_MILLIS);
        last.shutdownOutput();
        last.getInputStream().read(); // the server closes its side when it has read everything
        return;
      } catch (SocketTimeoutException e) {
        return; // the server did not close its side
      } catch (IOException e) {
        disconnect(System.nanoTime());
        if (left == 0) {
          throw e;
        }
      }
    }
  }

  @Override
  public String toString() {
    return "syslog at " + (udp != null ? udp : tcp != null ? tcp : tls);
  }

  /** The facility or severity of messages: taken from a JSON field, or else a fixed value. */
  private static final class Priority {
    private final Map<String, Integer> numbers = new HashMap<>();
    private final int fallback;
    private final JsonPath field;

    /**
     * {@code names} is indexed by number, with synonyms separated by spaces; {@code field} may be
     * null.
     */
    Priority(String kind, List<String> names, String fallback, String field) {
      for (int number = 0; number < names.size(); number++) {
        numbers.put(Integer.toString(number), number);
        for (String name : names.get(number).split(" ", -1)) {
          numbers.put(name, number);
        }
      }
      this.fallback = numbers.getOrDefault(fallback.toLowerCase(Locale.ROOT), -1);
      this.field = field == null ? null : JsonPath.parse(field);
      require(this.fallback >= 0, "unknown " + kind + " " + fallback);
    }

    /** The value for a message; {@code object} is null if the message is not JSON. */
    int of(ObjectNode object) {
      String text = field == null ? null : field.text(object);
      return text == null
          ? fallback
          : numbers.getOrDefault(text.toLowerCase(Locale.ROOT), fallback);
    }
  }
}
