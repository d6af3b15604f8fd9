package io.herald.tools.sink;

import static io.herald.tools.pipe.PartOptions.require;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.client.ClientSettings;
import io.herald.client.TlsFiles;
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
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Sends messages to a syslog server. Syslog has no acknowledgments, so {@link SyslogStream} infers
 * them from the connection. A message above the size limit is rejected: a server would cut it,
 * store its end as another record, or close the connection.
 */
@Command(name = "syslog", description = "Send messages to a syslog server over UDP, TCP or TLS.")
public final class SyslogOutput extends BlockingOutput {
  private static final int DATAGRAM_MAX = 65_507;

  /** Every server accepts messages of this size (RFC 3164, section 4.1). */
  private static final int SAFE_BYTES = 1_024;

  /** So few that even a slow server reads them while {@link SyslogStream#tryOut} watches. */
  private static final int TRIAL_MESSAGES = 64;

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
      description = "Private key of --tls-cert, in PEM.")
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

  @Option(
      names = "--max-size",
      paramLabel = "BYTES",
      defaultValue = "8096",
      description = {
        "Reject messages that exceed this size with their syslog header (default: ${DEFAULT-VALUE},"
            + " the default limit of rsyslog; that of syslog-ng is 64KiB)."
      })
  private int sizeMax;

  private Priority facilities;
  private Priority severities;
  private DatagramSocket datagrams;
  private volatile SyslogStream stream; // null until opened, and with --udp
  private int acceptedBytes = SAFE_BYTES; // the longest message that the server has accepted
  private int refusedBytes = Integer.MAX_VALUE; // the shortest one that it has refused

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record Message(Item item, byte[] bytes) {}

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
    require(sizeMax > 0, "--max-size must be positive");
    facilities = new Priority("facility", SyslogMessage.FACILITIES, facility, facilityField);
    severities = new Priority("severity", SEVERITIES, severity, severityField);
    if (tls != null) {
      TlsFiles.context(tlsSettings()); // reports invalid files at startup
    }
  }

  @Override
  public void open() throws IOException {
    check();
    if (udp != null) {
      datagrams = new DatagramSocket();
      datagrams.setSoTimeout(1);
    } else {
      stream =
          tls == null
              ? new SyslogStream(tcp, (plain, server) -> plain, resend)
              : new SyslogStream(
                  tls, (plain, server) -> TlsFiles.encrypt(plain, server, tlsSettings()), resend);
      every(CHECK_INTERVAL, stream::check);
    }
  }

  @Override
  protected List<Failure> store(List<Item> items) throws IOException {
    List<Failure> failures = new ArrayList<>();
    List<Message> messages = new ArrayList<>(items.size());
    for (Item item : items) {
      Message message = new Message(item, message(item));
      Optional<Failure> tooLong = tooLong(message);
      tooLong.ifPresentOrElse(failures::add, () -> messages.add(message));
    }
    if (udp != null) {
      sendDatagrams(messages);
    } else {
      failures.addAll(sendFrames(messages));
    }
    return failures;
  }

  private Optional<Failure> tooLong(Message message) {
    int length = message.bytes().length;
    String limit;
    if (length > sizeMax) {
      limit = "which exceeds --max-size=" + sizeMax;
    } else if (4L * length + 3 > sizeMax && escapedLength(message.bytes()) > sizeMax) {
      limit = "which exceeds --max-size=" + sizeMax + " once its control characters are escaped";
    } else if (udp != null && length > DATAGRAM_MAX) {
      limit = "which do not fit into a datagram";
    } else if (length >= refusedBytes) {
      limit = "and the server closes the connection at " + refusedBytes + "; lower --max-size";
    } else {
      return Optional.empty();
    }
    String reason = "it has " + length + " bytes with its syslog header, " + limit;
    return Optional.of(new Failure(message.item(), reason, Fault.MESSAGE));
  }

  /**
   * rsyslog writes a control character as four bytes, such as #012, and cuts the result three bytes
   * before its limit.
   */
  private static long escapedLength(byte[] message) {
    long controls = 0;
    for (byte each : message) {
      controls += each >= 0 && each < ' ' ? 1 : 0;
    }
    return message.length + (controls == 0 ? 0 : 3 * controls + 3);
  }

  /** Only a connected socket learns that nothing listens on the server's port. */
  private void sendDatagrams(List<Message> messages) throws IOException {
    InetSocketAddress server = udp.toConnect();
    if (!server.equals(datagrams.getRemoteSocketAddress())) {
      datagrams.disconnect();
      datagrams.connect(server);
    }
    for (Message message : messages) {
      datagrams.send(new DatagramPacket(message.bytes(), message.bytes().length));
    }
    try {
      datagrams.receive(new DatagramPacket(new byte[1], 1));
    } catch (SocketTimeoutException expected) {
      // No ICMP error has arrived.
    }
  }

  /** Returns the messages that turn out to be too long for the server. */
  private List<Failure> sendFrames(List<Message> messages) throws IOException {
    List<Failure> failures = new ArrayList<>();
    int from = 0;
    for (int i = 0; i < messages.size(); i++) {
      if (i >= from && messages.get(i).bytes().length > acceptedBytes) {
        send(messages.subList(from, i));
        from = Math.min(messages.size(), i + TRIAL_MESSAGES);
        failures.addAll(tryOut(messages.subList(i, from)));
      }
    }
    send(messages.subList(from, messages.size()));
    return failures;
  }

  /** Sends messages whose length the server has yet to accept. Returns those that it refuses. */
  private List<Failure> tryOut(List<Message> messages) throws IOException {
    int longest = messages.stream().mapToInt(each -> each.bytes().length).max().orElseThrow();
    if (longest < refusedBytes) {
      stream.drain();
      if (stream.tryOut(frames(messages))) {
        acceptedBytes = longest;
        return List.of();
      }
    }
    List<Failure> failures = new ArrayList<>();
    for (Message message : messages) {
      if (message.bytes().length <= acceptedBytes) {
        send(List.of(message));
      } else if (message.bytes().length < refusedBytes) {
        sendAlone(message);
      }
      tooLong(message).ifPresent(failures::add);
    }
    return failures;
  }

  private void send(List<Message> messages) throws IOException {
    if (!messages.isEmpty()) {
      stream.send(frames(messages));
    }
  }

  /** Learns whether the server accepts this length. One closed connection may be a coincidence. */
  private void sendAlone(Message message) throws IOException {
    for (int tries = 0; tries < 2; tries++) {
      stream.drain();
      stream.awaitStable();
      if (stream.tryOut(frames(List.of(message)))) {
        acceptedBytes = message.bytes().length;
        return;
      }
    }
    stream.awaitStable();
    refusedBytes = message.bytes().length;
  }

  private static byte[] frames(List<Message> messages) {
    ByteArrayOutputStream frames = new ByteArrayOutputStream();
    for (Message message : messages) {
      frames.writeBytes((message.bytes().length + " ").getBytes(US_ASCII));
      frames.writeBytes(message.bytes());
    }
    return frames.toByteArray();
  }

  @Override
  public void abandon() {
    if (stream != null) {
      stream.abandon();
    }
  }

  /** The TLS files are reread for each connection, to pick up renewed certificates. */
  private ClientSettings tlsSettings() {
    return ClientSettings.DEFAULTS
        .with(ClientSettings.TLS_ROOT_CA_FILE, Optional.ofNullable(authority))
        .with(ClientSettings.TLS_CERT, Optional.ofNullable(certificate))
        .with(ClientSettings.TLS_KEY, Optional.ofNullable(key));
  }

  private byte[] message(Item item) {
    ObjectNode object = facilityField == null && severityField == null ? null : JsonBody.find(item);
    int priority = 8 * facilities.of(object) + severities.of(object);
    String program = app == null ? item.topic() : app;
    String head =
        format == Format.RFC3164
            ? "<%d>%s %s %s: "
                .formatted(
                    priority, RFC3164_TIME.format(item.at()), word(host, 255), word(program, 255))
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
    if (stream != null) {
      stream.close();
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
