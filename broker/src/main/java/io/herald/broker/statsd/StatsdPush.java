package io.herald.broker.statsd;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.MemoryStats;
import io.herald.config.Endpoint;
import io.herald.config.StatsdSettings;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.net.PortUnreachableException;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the node's counters to a statsd daemon once per interval (nsqd, statsd.go). The packets of
 * a round are spread over the interval, so that they do not flood the daemon's socket buffer.
 *
 * <p>Runs on a dedicated thread, because DNS lookups and sends may block. If the hostname cannot be
 * resolved, the next round includes this round's counts. As in nsqd, lost packets are not resent.
 */
public final class StatsdPush implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(StatsdPush.class);
  private static final Duration NOT_SPREAD = Duration.ofSeconds(1);
  private static final Duration CLOSE_LIMIT = Duration.ofSeconds(1);

  private final StatsdSettings settings;
  private final Endpoint daemon;
  private final BrokerStats stats;
  private final StatsdLines lines;
  private final CountDownLatch closing = new CountDownLatch(1);
  private final Thread thread = new Thread(this::run, "herald-statsd");

  private StatsdPush(StatsdSettings settings, String prefix, BrokerStats stats) {
    this.settings = settings;
    this.daemon = parse(settings.statsdAddress());
    this.stats = stats;
    this.lines = new StatsdLines(prefix, settings.statsdExcludeEphemeral());
    thread.setDaemon(true);
  }

  /**
   * Starts pushing. The node's broadcast address and HTTP port become part of the metric names.
   *
   * @throws IllegalStateException if the statsd address is not {@code host:port}
   */
  public static StatsdPush start(
      StatsdSettings settings, String address, int httpPort, BrokerStats stats) {
    String prefix = prefix(settings.statsdPrefix(), address, httpPort);
    StatsdPush push = new StatsdPush(settings, prefix, stats);
    MemoryStats.read(); // starts recording garbage collection pauses
    push.thread.start();
    LOG.info(
        "statsd: pushing to {} every {} s with the prefix \"{}\"",
        push.daemon,
        settings.statsdInterval().toSeconds(),
        prefix);
    return push;
  }

  /** Sends the rest of the current round immediately and stops. */
  @Override
  public void close() {
    closing.countDown();
    try {
      thread.join(CLOSE_LIMIT.toMillis());
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private static Endpoint parse(String address) {
    try {
      return Endpoint.parse(address.startsWith(":") ? "127.0.0.1" + address : address);
    } catch (IllegalArgumentException bad) {
      throw new IllegalStateException("--statsd-address=" + address + ": must be host:port", bad);
    }
  }

  private void run() {
    long interval = settings.statsdInterval().toNanos();
    long due = System.nanoTime() + interval;
    try {
      while (!closing.await(due - System.nanoTime(), TimeUnit.NANOSECONDS)) {
        round();
        // If the round took longer than the interval, start one round now and skip the missed ones.
        due += Math.max(interval, System.nanoTime() - due);
      }
    } catch (InterruptedException end) {
      Thread.currentThread().interrupt();
    }
  }

  private void round() throws InterruptedException {
    try (DatagramSocket socket = new DatagramSocket()) {
      InetSocketAddress address = daemon.socketAddress();
      if (address.isUnresolved()) {
        throw new UnknownHostException("unknown host");
      }
      socket.connect(address); // so that the OS reports a closed port
      send(socket, packets(newLines(), settings.statsdUdpPacketSize()));
    } catch (IOException failure) {
      warn(failure);
    } catch (RuntimeException unexpected) {
      LOG.error(
          "statsd: push failed unexpectedly; retrying in {} s",
          settings.statsdInterval().toSeconds(),
          unexpected);
    }
  }

  private List<String> newLines() {
    return settings.statsdMemStats() ? lines.next(stats, MemoryStats.read()) : lines.next(stats);
  }

  /** Sends the packets at even intervals, or all at once if the push is closing. */
  private void send(DatagramSocket socket, List<byte[]> packets) throws InterruptedException {
    long gap = spread().toNanos() / Math.max(1, packets.size());
    boolean failed = false;
    for (byte[] packet : packets) {
      try {
        socket.send(new DatagramPacket(packet, packet.length));
      } catch (IOException failure) {
        if (!failed) {
          warn(failure);
        }
        failed = true;
      }
      closing.await(gap, TimeUnit.NANOSECONDS);
    }
  }

  private Duration spread() {
    Duration spread = settings.statsdInterval().minus(NOT_SPREAD);
    return spread.isNegative() ? Duration.ZERO : spread;
  }

  private void warn(IOException failure) {
    LOG.warn(
        "statsd: cannot send to {}: {}; retrying in {} s",
        daemon,
        failure instanceof PortUnreachableException // this exception has no message
            ? "connection refused"
            : failure.getMessage(),
        settings.statsdInterval().toSeconds());
  }

  /**
   * Replaces each {@code %s} in the configured prefix with the node's broadcast address, as nsqd
   * does: {@code nsq.%s} becomes {@code nsq.10_0_0_1_4151.}. An empty prefix stays empty.
   */
  static String prefix(String configured, String address, int httpPort) {
    if (configured.isEmpty()) {
      return "";
    }
    String host = address.indexOf(':') >= 0 ? "[" + address + "]" : address;
    String key = (host + ":" + httpPort).replace('.', '_').replace(':', '_');
    String prefix = configured.replace("%s", key);
    return prefix.endsWith(".") ? prefix : prefix + ".";
  }

  /** Packs the lines into packets, in order. An oversized line is sent whole, in its own packet. */
  static List<byte[]> packets(List<String> lines, int packetBytesMax) {
    List<byte[]> packets = new ArrayList<>();
    ByteArrayOutputStream packet = new ByteArrayOutputStream(packetBytesMax);
    for (String line : lines) {
      byte[] bytes = (line + "\n").getBytes(UTF_8);
      if (packet.size() > 0 && packet.size() + bytes.length > packetBytesMax) {
        packets.add(packet.toByteArray());
        packet.reset();
      }
      packet.writeBytes(bytes);
    }
    if (packet.size() > 0) {
      packets.add(packet.toByteArray());
    }
    return packets;
  }
}
