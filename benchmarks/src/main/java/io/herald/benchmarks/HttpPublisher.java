package io.herald.benchmarks;

import static io.herald.benchmarks.NumberedMessages.BODY_BYTES;
import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.HdrHistogram.Histogram;

/** A keep-alive connection that publishes with POST /pub or /mpub, with one request in flight. */
final class HttpPublisher extends LoadConnection {
  private static final int HEAD_BYTES_MAX = 1024;
  private static final int ANSWER_BYTES_MAX = 8 * 1024;
  private static final byte[] OK_END = "\r\n\r\nOK".getBytes(US_ASCII);

  private final ByteBuffer answer = ByteBuffer.allocate(ANSWER_BYTES_MAX);
  private final NumberedMessages messages;
  private final Histogram okTimes;
  private final String topic;
  private final int batch;
  private final byte[] fullHead;
  private long writtenNanos;
  private boolean isDone;

  /** A {@code batch} of 1 uses /pub. {@code okTimes} is in nanoseconds. */
  HttpPublisher(
      Target target, String topic, int batch, NumberedMessages messages, Histogram okTimes)
      throws IOException {
    super(target.http(), HEAD_BYTES_MAX + batch * (Integer.BYTES + BODY_BYTES));
    this.messages = messages;
    this.okTimes = okTimes;
    this.topic = topic;
    this.batch = batch;
    this.fullHead = head(batch);
  }

  private byte[] head(int count) {
    String target = batch == 1 ? "/pub?topic=" + topic : "/mpub?topic=" + topic + "&binary=true";
    int length = batch == 1 ? BODY_BYTES : Integer.BYTES + count * (Integer.BYTES + BODY_BYTES);
    return "POST %s HTTP/1.1\r\nHost: bench\r\nContent-Length: %d\r\n\r\n"
        .formatted(target, length)
        .getBytes(US_ASCII);
  }

  /** Publishes the next messages, if any are left. */
  @Override
  void start() {
    isDone = messages.exhausted();
    if (isDone) {
      return;
    }
    long first = messages.take(batch);
    int count = (int) (messages.next() - first);
    ByteBuffer request = out().put(count == batch ? fullHead : head(count));
    if (batch == 1) {
      messages.write(request, first);
    } else {
      request.putInt(count);
      for (long number = first; number < messages.next(); number++) {
        messages.write(request.putInt(BODY_BYTES), number);
      }
    }
    writtenNanos = System.nanoTime();
  }

  @Override
  ByteBuffer room() {
    return answer;
  }

  @Override
  boolean hasWholeInput() throws IOException {
    int end = answer.position();
    byte[] bytes = answer.array();
    boolean isWhole =
        end > OK_END.length
            && Arrays.equals(bytes, end - OK_END.length, end, OK_END, 0, OK_END.length);
    if (!isWhole && end > 12 && !new String(bytes, 9, 3, US_ASCII).equals("200")) {
      throw new IOException("rejected: " + new String(bytes, 0, end, US_ASCII));
    }
    return isWhole;
  }

  @Override
  int received() {
    okTimes.recordValue(System.nanoTime() - writtenNanos);
    answer.clear();
    start();
    return 1;
  }

  @Override
  boolean done() {
    return isDone;
  }
}
