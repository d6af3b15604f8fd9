package io.herald.multijvm.harness;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;

/**
 * A connection like the one from nsqd to nsqlookupd: it sends lines and receives size-prefixed
 * responses (nsq-facts 4).
 */
public final class LookupConnection implements Closeable {

  private final Socket socket = new Socket();
  private final DataInputStream in;

  public LookupConnection(InetSocketAddress address, String magic) throws IOException {
    socket.connect(address, Await.limitMillis());
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(Await.limitMillis());
    in = new DataInputStream(socket.getInputStream());
    send(magic);
  }

  public static LookupConnection open(InetSocketAddress address) throws IOException {
    return new LookupConnection(address, "  V1");
  }

  void send(String text) throws IOException {
    socket.getOutputStream().write(text.getBytes(UTF_8));
  }

  /** Throws EOFException when closed. */
  public String answer() throws IOException {
    return new String(in.readNBytes(in.readInt()), UTF_8);
  }

  public String command(String line) throws IOException {
    send(line + "\n");
    return answer();
  }

  public String identify(String json) throws IOException {
    socket.getOutputStream().write(CommandBytes.identify(json));
    return answer();
  }

  /** Identifies as an nsqd at this broadcast address. */
  public void identifyAs(String host, int tcpPort, int httpPort) throws IOException {
    identify(
        "{\"broadcast_address\":\"%s\",\"hostname\":\"%s\",\"tcp_port\":%d,\"http_port\":%d,"
                .formatted(host, host, tcpPort, httpPort)
            + "\"version\":\"1.2.1\"}");
  }

  public int localPort() {
    return socket.getLocalPort();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
