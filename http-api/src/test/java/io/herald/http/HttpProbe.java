package io.herald.http;

import io.herald.testkit.Await;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;
import java.util.TreeMap;

/** Sends bytes to a server and reads one raw response from the socket. */
record HttpProbe(int port, Sockets sockets) {
  private static final String LAST_CHUNK = "\r\n0\r\n\r\n";

  HttpProbe(int port) {
    this(port, Socket::new);
  }

  /** Opens connections. */
  interface Sockets {
    Socket open(String host, int port) throws IOException;
  }

  /** A response: the status line, the headers by lowercase name except Date, and the body. */
  record Reply(String status, TreeMap<String, String> headers, byte[] body) {
    int code() {
      return Integer.parseInt(status.split(" ", 3)[1]);
    }

    String text() {
      return new String(body, StandardCharsets.UTF_8);
    }
  }

  Reply get(String target) {
    return send("GET", target, new byte[0]);
  }

  Reply post(String target, String body) {
    return send("POST", target, body.getBytes(StandardCharsets.UTF_8));
  }

  Reply send(String method, String target, byte[] body, String... headers) {
    StringBuilder head = new StringBuilder(method + " " + target + " HTTP/1.1\r\nHost: x\r\n");
    if (body.length > 0 || method.equals("POST") || method.equals("PUT")) {
      head.append("Content-Length: ").append(body.length).append("\r\n");
    }
    for (String header : headers) {
      head.append(header).append("\r\n");
    }
    byte[] start = head.append("\r\n").toString().getBytes(StandardCharsets.ISO_8859_1);
    byte[] all = Arrays.copyOf(start, start.length + body.length);
    System.arraycopy(body, 0, all, start.length, body.length);
    return parse(raw(all, method.equals("HEAD")));
  }

  /**
   * Reads until the response is complete or the server closes; empty if it closes without
   * responding.
   */
  byte[] raw(byte[] request, boolean headOnly) {
    try (Socket socket = connect()) {
      return exchange(socket, request, headOnly);
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    }
  }

  /** False if the node has closed the connection, for example after a slow handshake. */
  boolean answersPing() {
    try {
      return get("/ping").text().equals("OK");
    } catch (AssertionError | UncheckedIOException closed) {
      return false;
    }
  }

  Socket connect() throws IOException {
    Socket socket = sockets.open("127.0.0.1", port);
    socket.setSoTimeout(Await.limitMillis());
    return socket;
  }

  /**
   * A connection on which {@code request} was answered with OK. A node with a short timeout closes
   * connections while the machine stalls, so there may be several attempts, which the node counts.
   */
  Socket connectWith(String request) throws IOException {
    return Await.until("a first request is answered", () -> attempt(request), Optional::isPresent)
        .orElseThrow();
  }

  private Optional<Socket> attempt(String request) throws IOException {
    Socket socket = connect();
    byte[] answer = exchange(socket, request.getBytes(StandardCharsets.ISO_8859_1), false);
    if (answer.length > 0 && parse(answer).text().equals("OK")) {
      return Optional.of(socket);
    }
    socket.close();
    return Optional.empty();
  }

  private static byte[] exchange(Socket socket, byte[] request, boolean headOnly)
      throws IOException {
    try {
      socket.getOutputStream().write(request);
    } catch (IOException serverHasClosed) {
      // anything that it sent earlier can still be read
    }
    return read(socket.getInputStream(), headOnly);
  }

  static byte[] read(InputStream in, boolean headOnly) throws IOException {
    ByteArrayOutputStream seen = new ByteArrayOutputStream();
    byte[] buffer = new byte[64 << 10];
    while (!isWhole(seen.toByteArray(), headOnly)) {
      int count;
      try {
        count = in.read(buffer);
      } catch (SocketTimeoutException silence) {
        throw new AssertionError("no whole answer, but: " + seen, silence);
      } catch (IOException reset) {
        count = -1;
      }
      if (count < 0) {
        break;
      }
      seen.write(buffer, 0, count);
    }
    return seen.toByteArray();
  }

  private static boolean isWhole(byte[] seen, boolean headOnly) {
    String text = new String(seen, StandardCharsets.ISO_8859_1);
    int end = text.indexOf("\r\n\r\n");
    if (end < 0) {
      return false;
    }
    String head = text.substring(0, end);
    int length = isChunked(head) && text.endsWith(LAST_CHUNK) ? 0 : contentLength(head);
    return headOnly || (length >= 0 && seen.length >= end + 4 + length);
  }

  private static boolean isChunked(String head) {
    return head.contains("Transfer-Encoding: chunked");
  }

  private static byte[] joined(byte[] chunks) {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    int at = 0;
    while (at < chunks.length) {
      int lineEnd = at;
      while (chunks[lineEnd] != '\r') {
        lineEnd++;
      }
      int size =
          Integer.parseInt(new String(chunks, at, lineEnd - at, StandardCharsets.US_ASCII), 16);
      body.write(chunks, lineEnd + 2, size);
      at = lineEnd + 2 + size + 2;
    }
    return body.toByteArray();
  }

  private static int contentLength(String head) {
    for (String line : head.split("\r\n", -1)) {
      if (line.toLowerCase(Locale.ROOT).startsWith("content-length:")) {
        return Integer.parseInt(line.substring("content-length:".length()).trim());
      }
    }
    return -1;
  }

  static Reply parse(byte[] answer) {
    String text = new String(answer, StandardCharsets.ISO_8859_1);
    int end = text.indexOf("\r\n\r\n");
    if (end < 0) {
      throw new AssertionError("not an HTTP answer: " + text);
    }
    String[] lines = text.substring(0, end).split("\r\n", -1);
    TreeMap<String, String> headers = new TreeMap<>();
    for (int i = 1; i < lines.length; i++) {
      String[] parts = lines[i].split(": ?", 2);
      headers.put(parts[0].toLowerCase(Locale.ROOT), parts[1]);
    }
    headers.remove("date");
    byte[] body = Arrays.copyOfRange(answer, end + 4, answer.length);
    return new Reply(lines[0], headers, isChunked(text.substring(0, end)) ? joined(body) : body);
  }
}
