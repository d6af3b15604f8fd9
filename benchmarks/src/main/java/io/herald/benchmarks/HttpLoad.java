package io.herald.benchmarks;

import static io.herald.benchmarks.NumberedMessages.BODY_BYTES;
import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import org.HdrHistogram.Histogram;

/**
 * Publishes with POST /pub, or in batches with POST /mpub, over keep-alive connections with one
 * request in flight each. All connections share one thread.
 */
final class HttpLoad implements Callable<Void>, AutoCloseable {
  private static final int ANSWER_BYTES_MAX = 8 * 1024;
  private static final byte[] OK_END = "\r\n\r\nOK".getBytes(US_ASCII);

  private final Selector selector = Selector.open();
  private final List<Connection> connections = new ArrayList<>();
  private final NumberedMessages messages;
  private final Histogram okTimes;
  private final String topic;
  private final int batch;

  /** A {@code batch} of 1 uses /pub. {@code okTimes} is in nanoseconds. */
  HttpLoad(
      Target target,
      String topic,
      int connections,
      int batch,
      NumberedMessages messages,
      Histogram okTimes)
      throws IOException {
    this.messages = messages;
    this.okTimes = okTimes;
    this.topic = topic;
    this.batch = batch;
    for (int i = 0; i < connections; i++) {
      this.connections.add(new Connection(target.http()));
    }
  }

  private byte[] head(int count) {
    String target = batch == 1 ? "/pub?topic=" + topic : "/mpub?topic=" + topic + "&binary=true";
    int length = batch == 1 ? BODY_BYTES : Integer.BYTES + count * (Integer.BYTES + BODY_BYTES);
    return "POST %s HTTP/1.1\r\nHost: bench\r\nContent-Length: %d\r\n\r\n"
        .formatted(target, length)
        .getBytes(US_ASCII);
  }

  @Override
  public Void call() throws IOException {
    int busy = 0;
    for (Connection connection : connections) {
      busy += connection.publish() ? 1 : 0;
    }
    while (busy > 0) {
      selector.select();
      for (SelectionKey ready : selector.selectedKeys()) {
        Connection connection = (Connection) ready.attachment();
        if (connection.isAnswered() && !connection.publish()) {
          busy--;
        }
      }
      selector.selectedKeys().clear();
    }
    return null;
  }

  @Override
  public void close() throws IOException {
    for (Connection connection : connections) {
      connection.channel.close();
    }
    selector.close();
  }

  private final class Connection {
    private final SocketChannel channel;
    private final byte[] fullHead = head(batch);
    private final ByteBuffer request;
    private final ByteBuffer answer = ByteBuffer.allocate(ANSWER_BYTES_MAX);
    private long writtenNanos;

    Connection(InetSocketAddress address) throws IOException {
      channel = SocketChannel.open(address);
      channel.socket().setTcpNoDelay(true);
      channel.configureBlocking(false);
      channel.register(selector, SelectionKey.OP_READ, this);
      int messageBytes = Integer.BYTES + BODY_BYTES;
      request = ByteBuffer.allocateDirect(fullHead.length + Integer.BYTES + batch * messageBytes);
    }

    /** Publishes the next messages; returns false if none are left. */
    boolean publish() throws IOException {
      if (messages.exhausted()) {
        return false;
      }
      long first = messages.take(batch);
      int count = (int) (messages.next() - first);
      request.clear().put(count == batch ? fullHead : head(count));
      if (batch == 1) {
        messages.write(request, first);
      } else {
        request.putInt(count);
        for (long number = first; number < messages.next(); number++) {
          messages.write(request.putInt(BODY_BYTES), number);
        }
      }
      request.flip();
      writtenNanos = System.nanoTime();
      while (request.hasRemaining()) { // fits in the socket buffer
        channel.write(request);
      }
      return true;
    }

    /** Reads the available bytes; returns true if the response is complete. */
    boolean isAnswered() throws IOException {
      if (channel.read(answer) < 0) {
        throw new EOFException("the broker closed an HTTP connection");
      }
      int end = answer.position();
      byte[] bytes = answer.array();
      boolean isWhole =
          end > OK_END.length
              && Arrays.equals(bytes, end - OK_END.length, end, OK_END, 0, OK_END.length);
      if (isWhole) {
        okTimes.recordValue(System.nanoTime() - writtenNanos);
        answer.clear();
      } else if (end > 12 && !new String(bytes, 9, 3, US_ASCII).equals("200")) {
        throw new IOException("rejected: " + new String(bytes, 0, end, US_ASCII));
      }
      return isWhole;
    }
  }
}
