package io.herald.tools.source;

import static io.herald.tools.pipe.PartOptions.require;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.apache.commons.io.IOUtils.closeQuietly;

import io.herald.client.ClientSettings;
import io.herald.client.TlsFiles;
import io.herald.common.concurrent.DaemonThread;
import io.herald.common.net.KeepAlive;
import io.herald.common.retry.LogLimit;
import io.herald.common.tls.CertificateExpiry;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.HostPort;
import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Step.Concealment;
import io.herald.tools.pipe.TopicPattern;
import io.herald.tools.step.JsonBody;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.ClosedSelectorException;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.apache.commons.io.function.IOConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Receives syslog messages. Syslog has no acknowledgments: while the output is unreachable, TCP
 * senders wait, and datagrams are lost once the socket's buffer is full.
 */
@Command(name = "syslog", description = "Receive syslog messages over UDP, TCP or TLS.")
public final class SyslogInput implements Input {
  private static final Logger LOG = LoggerFactory.getLogger(SyslogInput.class);
  private static final int READ_BYTES = 64 << 10;
  private static final int DATAGRAMS_AT_ONCE = 500;
  private static final int BACKLOG = 100;
  private static final int HANDSHAKE_MILLIS = 10_000;
  private static final long ACCEPT_PAUSE_NANOS = Duration.ofMillis(100).toNanos();

  private static final List<String> HEADERS = List.of("host", "app", "facility", "severity");

  /** The body of a message: the original line, or its parsed fields. */
  enum Format {
    RAW,
    JSON
  }

  @Option(
      names = "--udp",
      paramLabel = "HOST:PORT",
      description = "Receive datagrams at this address.")
  private HostPort udp;

  @Option(
      names = "--tcp",
      paramLabel = "HOST:PORT",
      description = "Accept connections at this address.")
  private HostPort tcp;

  @Option(
      names = "--tls",
      paramLabel = "HOST:PORT",
      description = "Accept TLS connections at this address; needs --tls-cert and --tls-key.")
  private HostPort tls;

  @Option(names = "--tls-cert", paramLabel = "FILE", description = "Server certificate, in PEM.")
  private Path certificate;

  @Option(
      names = "--tls-key",
      paramLabel = "FILE",
      description = "Private key of --tls-cert, in PEM.")
  private Path key;

  @Option(
      names = "--tls-client-ca",
      paramLabel = "FILE",
      description = "Accept only clients with a certificate signed by this CA.")
  private Path clientAuthority;

  @Option(
      names = "--format",
      paramLabel = "raw|json",
      defaultValue = "RAW",
      description = "Forward the original line, or its parsed fields as JSON (default: raw).")
  private Format format;

  @Option(
      names = "--topic",
      paramLabel = "PATTERN",
      defaultValue = "syslog",
      description =
          "Name of the topic; may contain {app}, {host}, {facility}, {severity} (default: syslog).")
  private TopicPattern topic;

  @Option(
      names = "--headers",
      description = "Add host, app, facility and severity headers to each message.")
  private boolean withHeaders;

  @Option(
      names = "--max-connections",
      paramLabel = "N",
      defaultValue = "1000",
      description = "Maximum connections (default: ${DEFAULT-VALUE}).")
  private int connectionsMax;

  @Option(
      names = "--udp-buffer",
      paramLabel = "BYTES",
      defaultValue = "4MiB",
      description =
          "Size of the receive buffer for datagrams; see net.core.rmem_max (default:"
              + " ${DEFAULT-VALUE}).")
  private int udpBuffer;

  @Mixin private LineOptions options;

  private final Set<Socket> senders = ConcurrentHashMap.newKeySet();
  private final List<Closeable> listeners = new ArrayList<>();
  private final List<InetSocketAddress> addresses = new ArrayList<>();
  private final ZoneId zone = ZoneId.systemDefault();
  private final LogLimit warnings = new LogLimit(Duration.ofSeconds(30));
  private volatile SSLContext trust;
  private LineIntake intake;

  @Override
  public void check() {
    require(udp != null || tcp != null || tls != null, "--udp, --tcp or --tls required");
    require(
        tls == null || (certificate != null && key != null),
        "--tls needs --tls-cert and --tls-key");
    require(
        tls != null || (certificate == null && key == null && clientAuthority == null),
        "--tls-cert, --tls-key and --tls-client-ca need --tls=HOST:PORT");
  }

  @Override
  public void start(Feed feed) throws IOException {
    check();
    intake = new LineIntake("syslog", options, rejects(feed), false, feed);
    if (udp != null) {
      listen("--udp", udp, this::receive);
    }
    if (tcp != null) {
      listen("--tcp", tcp, address -> accept(address, false));
    }
    if (tls != null) {
      trust = trust(); // reports invalid files at startup
      listen("--tls", tls, address -> accept(address, true));
    }
  }

  private static void listen(
      String option, HostPort address, IOConsumer<InetSocketAddress> listener) throws IOException {
    try {
      listener.accept(address.toListen());
    } catch (IOException e) {
      throw new IOException(
          "cannot listen on " + option + "=" + address + ": " + e.getMessage(), e);
    }
  }

  /** The listen addresses for UDP, TCP and TLS, where enabled. */
  List<InetSocketAddress> addresses() {
    return addresses;
  }

  /** Rereads the TLS files for each connection, to pick up renewed certificates. */
  private Socket encrypted(Socket plain) throws IOException {
    try {
      trust = trust();
    } catch (IOException e) {
      warn("cannot use the renewed certificate, keeping the previous one: {}", e.getMessage());
    }
    SSLSocket socket = (SSLSocket) trust.getSocketFactory().createSocket(plain, null, true);
    socket.setNeedClientAuth(clientAuthority != null);
    plain.setSoTimeout(HANDSHAKE_MILLIS); // otherwise a silent client would keep a slot forever
    TlsFiles.handshake(socket);
    plain.setSoTimeout(0);
    return socket;
  }

  private void warn(String format, Object... arguments) {
    if (warnings.allows(System.nanoTime())) {
      LOG.warn(format, arguments);
    }
  }

  private SSLContext trust() throws IOException {
    return TlsFiles.context(tlsSettings());
  }

  private ClientSettings tlsSettings() {
    return ClientSettings.DEFAULTS
        .with(ClientSettings.TLS_CERT, Optional.of(certificate))
        .with(ClientSettings.TLS_KEY, Optional.of(key))
        .with(ClientSettings.TLS_ROOT_CA_FILE, Optional.ofNullable(clientAuthority));
  }

  private void receive(InetSocketAddress address) throws IOException {
    DatagramChannel channel = DatagramChannel.open();
    listeners.add(channel);
    channel.setOption(StandardSocketOptions.SO_RCVBUF, udpBuffer);
    channel.bind(address);
    channel.configureBlocking(false);
    addresses.add((InetSocketAddress) channel.getLocalAddress());
    Selector selector = Selector.open();
    listeners.add(selector);
    channel.register(selector, SelectionKey.OP_READ);
    new DaemonThread("herald-syslog-udp").start(() -> receive(channel, selector));
  }

  private void receive(DatagramChannel channel, Selector selector) {
    ByteBuffer datagram = ByteBuffer.allocate(READ_BYTES);
    LineLimit limit = new LineLimit(options.limits(), udp);
    LineBuffer buffer = limit.buffer();
    List<Item> items = new ArrayList<>();
    try {
      while (intake.awaitRoom()) {
        selector.select();
        selector.selectedKeys().clear();
        SocketAddress sender;
        while (items.size() < DATAGRAMS_AT_ONCE && (sender = channel.receive(datagram)) != null) {
          if (!BrowserTraffic.isDatagram(datagram.array(), datagram.position())) {
            buffer.add(datagram.array(), 0, datagram.position());
          }
          datagram.clear();
          add(items, buffer.take(), limit, sender);
        }
        intake.drain(items);
      }
    } catch (ClosedChannelException | ClosedSelectorException e) {
      LOG.debug("the datagram socket was closed: {}", e.toString());
    } catch (IOException e) {
      LOG.error("stopped receiving datagrams; restart the pipe", e);
    } catch (InterruptedException e) {
      LOG.debug("interrupted while receiving datagrams");
    }
  }

  private void accept(InetSocketAddress address, boolean isEncrypted) throws IOException {
    ServerSocket listener = new ServerSocket();
    listeners.add(listener);
    listener.setReuseAddress(true);
    listener.bind(address, BACKLOG);
    addresses.add((InetSocketAddress) listener.getLocalSocketAddress());
    new DaemonThread("herald-syslog-accept").start(() -> accept(listener, isEncrypted));
  }

  private void accept(ServerSocket listener, boolean isEncrypted) {
    while (!listener.isClosed()) {
      try {
        Socket sender = listener.accept();
        if (senders.size() >= connectionsMax) {
          warn(
              "rejected a connection from {}: the limit of {} is reached (--max-connections)",
              sender.getRemoteSocketAddress(),
              connectionsMax);
          sender.close();
          continue;
        }
        senders.add(sender);
        new DaemonThread("herald-syslog-tcp").start(() -> read(sender, isEncrypted));
      } catch (IOException e) {
        if (!listener.isClosed()) { // such as too many open files
          warn(
              "cannot accept connections at {}: {}",
              listener.getLocalSocketAddress(),
              e.toString());
          LockSupport.parkNanos(ACCEPT_PAUSE_NANOS);
        }
      }
    }
  }

  private void read(Socket plain, boolean isEncrypted) {
    try (plain) {
      read(isEncrypted ? encrypted(plain) : plain);
    } catch (IOException e) {
      warn("rejected {}: {}", plain.getRemoteSocketAddress(), e.getMessage());
    }
    senders.remove(plain);
  }

  private void read(Socket sender) throws ProtocolException {
    SocketAddress address = sender.getRemoteSocketAddress();
    LineLimit limit = new LineLimit(options.limits(), address);
    List<Item> items = new ArrayList<>();
    AtomicBoolean isCut = new AtomicBoolean();
    SyslogFrames frames =
        new SyslogFrames(
            limit.buffer(),
            line -> {
              if (line != null && isCut.get()) {
                intake.reject(out -> out.write(line), address + " was disconnected within it");
              } else {
                add(items, line, limit, address);
              }
            });
    int count = 0;
    try (sender) {
      KeepAlive.enable(sender);
      InputStream in = BrowserTraffic.screened(sender.getInputStream());
      byte[] bytes = new byte[READ_BYTES];
      while (intake.awaitRoom() && (count = in.read(bytes)) >= 0) {
        frames.add(bytes, count);
        intake.drain(items);
      }
    } catch (ProtocolException notSyslog) {
      throw notSyslog;
    } catch (IOException e) {
      LOG.debug("lost the connection from {}: {}", address, e.toString());
    } catch (InterruptedException e) {
      LOG.debug("interrupted while reading");
    }
    isCut.set(count >= 0 || frames.isIncomplete());
    frames.end();
    intake.drain(items);
  }

  private void add(List<Item> items, byte[] received, LineLimit limit, SocketAddress sender) {
    if (received == null) {
      try (LongLine whole = limit.take()) {
        if (whole != null) {
          intake.reject(whole, LineLimit.REASON);
        }
      }
      return;
    }
    int length = received.length;
    while (length > 0 && isEnd(received[length - 1])) {
      length--;
    }
    if (length == 0) {
      return;
    }
    byte[] line = length == received.length ? received : Arrays.copyOf(received, length);
    if (format == Format.RAW && topic.fields().isEmpty() && !withHeaders) {
      items.add(intake.item(topic.toString(), line, line));
      return;
    }
    try {
      items.add(parsed(line, sender));
    } catch (RuntimeException | StackOverflowError e) {
      intake.reject(out -> out.write(line), Fault.reason(this, e));
    }
  }

  /** The steps name the fields of the JSON, which cannot be found in the line itself. */
  private Rejects rejects(Feed feed) throws IOException {
    Concealment steps = feed.concealment();
    Concealment asJson =
        line ->
            steps.apply(
                JsonBody.bytes(
                    SyslogMessage.parse(new String(line, UTF_8), Instant.now(), zone, "")));
    Concealment used = format == Format.RAW || steps.equals(Concealment.NONE) ? steps : asJson;
    return new Rejects(
        options.rejectsFile(), Rejects.defaultFile("syslog"), (byte) '\n', used, feed::fail);
  }

  private Item parsed(byte[] line, SocketAddress sender) {
    String text = new String(line, UTF_8);
    SyslogMessage parts = SyslogMessage.parse(text, Instant.now(), zone, address(sender));
    if (format == Format.JSON
        && text.indexOf('\uFFFD') >= 0
        && !Arrays.equals(text.getBytes(UTF_8), line)) {
      // It is delivered too, or one odd byte in a user name would hide a line from its readers.
      intake.reject(
          out -> out.write(line),
          "it is not UTF-8, so its JSON has U+FFFD in place of some bytes; --format=raw keeps them");
    }
    byte[] body = format == Format.RAW ? line : JsonBody.bytes(parts);
    Item item = intake.item(topic.name(parts::field), body, line);
    return withHeaders ? item.withHeaders(headers(parts)) : item;
  }

  private static Map<String, String> headers(SyslogMessage parts) {
    Map<String, String> headers = new TreeMap<>();
    for (String name : HEADERS) {
      String text = parts.field(name);
      if (text != null) {
        headers.put(name, text);
      }
    }
    return headers;
  }

  /** The sender's address, without the local scope ID of a link-local address. */
  private static String address(SocketAddress sender) {
    String address = ((InetSocketAddress) sender).getAddress().getHostAddress();
    return address.replaceFirst("%.*", "");
  }

  private static boolean isEnd(byte last) {
    return last == '\n' || last == '\r' || last == 0;
  }

  @Override
  public List<CertificateExpiry> certificates() throws IOException {
    if (tls == null) {
      return List.of();
    }
    trust = trust(); // fails if connections still use the previous files
    return TlsFiles.expiries(tlsSettings());
  }

  @Override
  public void close(Duration timeout) {
    Stream.concat(listeners.stream(), senders.stream())
        .forEach(each -> closeQuietly(each, e -> LOG.debug("already closed: {}", e.toString())));
    if (intake != null) {
      intake.close(timeout);
    }
  }
}
