package io.herald.benchmarks;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.benchmarks.LoadGenerator.Publishing;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.LongFunction;
import org.HdrHistogram.Histogram;

/**
 * A connection that publishes numbered messages until none are left, with a limited window of
 * commands in flight. A window of 1 makes it synchronous. It sends as many commands as the window
 * allows in one write.
 */
final class LoadPublisher extends FrameConnection {
  private static final int ANSWER_BYTES = 4 * 1024;
  private static final int COMMAND_OVERHEAD = 100; // the command line and the size fields
  private static final int WRITE_BYTES = 128 * 1024;

  private final LongFunction<byte[]> lineOf;
  private final int commandBytes;
  private final NumberedMessages messages;
  private final Publishing how;
  private final Histogram okTimes;

  /** Send times of the commands in flight, as a ring buffer that starts at {@link #oldest}. */
  private final long[] writtenNanos;

  private int oldest;
  private int waiting;

  /**
   * {@code lineOf} returns the line of a command, given the number of its first message. All
   * connections share {@code messages} and {@code okTimes}, which is in nanoseconds.
   */
  LoadPublisher(
      Target target,
      LongFunction<byte[]> lineOf,
      NumberedMessages messages,
      Publishing how,
      Histogram okTimes)
      throws IOException {
    super(target, ANSWER_BYTES, outBytes(how, commandBytes(how, messages)));
    this.lineOf = lineOf;
    this.commandBytes = commandBytes(how, messages);
    this.messages = messages;
    this.how = how;
    this.okTimes = okTimes;
    this.writtenNanos = new long[how.window()];
  }

  /** The lines that publish message {@code n} to topic {@code n % topics.size()}. */
  static LongFunction<byte[]> lines(List<String> topics, Publishing how) {
    String command = how.batch() == 1 ? "PUB " : "MPUB ";
    byte[][] lines = new byte[Math.max(1, how.keys()) * topics.size()][];
    for (int i = 0; i < lines.length; i++) {
      String key = how.keys() == 0 ? "" : " key=k" + i / topics.size();
      lines[i] = (command + topics.get(i % topics.size()) + key + "\n").getBytes(US_ASCII);
    }
    return first -> lines[lines.length == 1 ? 0 : (int) (first % lines.length)];
  }

  private static int commandBytes(Publishing how, NumberedMessages messages) {
    int bodyBytes = Math.max(NumberedMessages.BODY_BYTES, messages.length(0));
    return COMMAND_OVERHEAD + how.batch() * (Integer.BYTES + bodyBytes);
  }

  /** Space for a whole window, capped at {@link #WRITE_BYTES} but at least one command. */
  private static int outBytes(Publishing how, int command) {
    long window = Math.min(WRITE_BYTES, (long) command * how.window());
    return COMMAND_BYTES_MAX + (int) Math.max(command, window);
  }

  @Override
  void start() {
    publish();
  }

  @Override
  int received() throws IOException {
    int answers = receivedOks();
    long now = System.nanoTime();
    for (int i = 0; i < answers; i++) {
      okTimes.recordValue(now - writtenNanos[oldest]);
      oldest = oldest + 1 == writtenNanos.length ? 0 : oldest + 1;
    }
    waiting -= answers;
    publish();
    return answers;
  }

  @Override
  boolean done() {
    return messages.exhausted() && waiting == 0;
  }

  private void publish() {
    long now = System.nanoTime();
    while (!messages.exhausted()
        && waiting < how.window()
        && out().remaining() >= COMMAND_BYTES_MAX / 2 + commandBytes) {
      encode(out());
      writtenNanos[(oldest + waiting) % writtenNanos.length] = now;
      waiting++;
    }
  }

  private void encode(ByteBuffer command) {
    long first = messages.take(how.batch());
    command.put(lineOf.apply(first));
    int sizeAt = command.position();
    if (how.batch() > 1) {
      command.putInt(0).putInt((int) (messages.next() - first));
    }
    for (long number = first; number < messages.next(); number++) {
      messages.write(command.putInt(messages.length(number)), number);
    }
    if (how.batch() > 1) {
      command.putInt(sizeAt, command.position() - sizeAt - Integer.BYTES);
    }
  }
}
