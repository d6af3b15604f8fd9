package io.herald.benchmarks;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.testkit.CommandBytes;
import io.herald.testkit.Frame;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import java.util.stream.Stream;

/** The consumers of one channel, which share its receipts and stop together. */
final class ChannelConsumers {
  private final String topic;
  private final String name;
  private final Receipts receipts;
  private final Bodies bodies;
  private final List<Consumer> consumers = new ArrayList<>();
  private String identity = "";
  private Failure failure; // null if every message is finished
  private boolean isFinishing;

  /** The arguments of the REQ for a message's first attempt, and whether that ends it. */
  record Failure(LongFunction<String> arguments, boolean isFinal) {}

  ChannelConsumers(String topic, String name, Receipts receipts) {
    this(topic, name, receipts, FixedLogLines.INSTANCE);
  }

  ChannelConsumers(String topic, String name, Receipts receipts, Bodies bodies) {
    this.bodies = bodies;
    this.topic = topic;
    this.name = name;
    this.receipts = receipts;
  }

  /** Makes the consumers that connect later send this IDENTIFY, without feature negotiation. */
  ChannelConsumers identifying(String json) {
    identity = json;
    return this;
  }

  ChannelConsumers failing(Failure ofFirstAttempts) {
    failure = ofFirstAttempts;
    return this;
  }

  /** Connects consumers, each with up to {@code readyCount} messages in flight. */
  ChannelConsumers connect(Target target, int connections, int readyCount) throws IOException {
    for (int i = 0; i < connections; i++) {
      consumers.add(new Consumer(target, readyCount));
    }
    return this;
  }

  /** Consumes beside these publishers, and fails unless each message arrives exactly once. */
  void consumeAll(LoadConnection... publishers) throws IOException {
    LoadLoop.serve(Stream.concat(consumers.stream(), Stream.of(publishers)).toList());
    receipts.verify();
  }

  Receipts receipts() {
    return receipts;
  }

  List<? extends LoadConnection> connections() {
    return consumers;
  }

  private void finishAfterLastMessage() throws IOException {
    if (!isFinishing && receipts.missing() == 0) {
      isFinishing = true;
      for (Consumer consumer : consumers) {
        consumer.finish();
      }
    }
  }

  /**
   * A connection that consumes and finishes messages until all messages of its channel have
   * arrived. It sends the FINs of a chunk in one write.
   *
   * <pre>
   *   message:  0        8         10             26
   *             | int64  | uint16  | 16 ASCII hex | body
   *
   *   FIN:      "FIN " id "\n"
   * </pre>
   */
  private final class Consumer extends FrameConnection {
    private static final int ATTEMPTS_AT = 8;
    private static final int ID_AT = 10;
    private static final int BODY_AT = 26;
    private static final int FIN = 0x46494E20; // "FIN "
    private static final int REQ = 0x52455120; // "REQ "

    /**
     * A quarter of this size measured 25% slower per message; four times this size gained little.
     */
    private static final int IN_BYTES = 256 * 1024;

    private static final int OUT_BYTES = 32 * 1024;

    private final int readyCount;
    private State state = State.SUBSCRIBING;

    private enum State {
      IDENTIFYING,
      SUBSCRIBING,
      SUBSCRIBED,
      CLOSING,
      CLOSED
    }

    /** Sends its ready count when the measurement starts. */
    Consumer(Target target, int readyCount) throws IOException {
      super(target, IN_BYTES, OUT_BYTES);
      this.readyCount = readyCount;
      if (!identity.isEmpty()) {
        state = State.IDENTIFYING;
        out().put(CommandBytes.identify(identity));
      }
      out().put(CommandBytes.sub(topic, name));
    }

    @Override
    boolean prepared() {
      return state == State.SUBSCRIBED;
    }

    @Override
    void start() {
      out().put(CommandBytes.rdy(readyCount));
    }

    @Override
    int received() throws IOException {
      ByteBuffer in = frames.bytes();
      ByteBuffer finishes = out();
      int count = 0;
      while (finishes.remaining() >= COMMAND_BYTES_MAX && frames.advance()) {
        if (frames.type() == Frame.MESSAGE) {
          int at = frames.offset();
          boolean fails = failure != null && in.getShort(at + ATTEMPTS_AT) == 1;
          long number = bodies.numberOf(in, at + BODY_AT, frames.length() - BODY_AT);
          if (!fails || failure.isFinal()) {
            receipts.tick(number);
          }
          finishes
              .putInt(fails ? REQ : FIN)
              .putLong(in.getLong(at + ID_AT))
              .putLong(in.getLong(at + ID_AT + Long.BYTES));
          if (fails) {
            finishes.put((byte) ' ').put(failure.arguments().apply(number).getBytes(US_ASCII));
          }
          finishes.put((byte) '\n');
          count++;
        } else {
          answered();
        }
      }
      if (count > 0) {
        finishAfterLastMessage();
      }
      return count;
    }

    private void answered() throws IOException {
      if (state == State.IDENTIFYING && isOk()) {
        state = State.SUBSCRIBING;
      } else if (state == State.SUBSCRIBING && isOk()) {
        state = State.SUBSCRIBED;
      } else if (state == State.CLOSING && isResponse("CLOSE_WAIT")) {
        state = State.CLOSED;
      } else {
        expectHeartbeat();
      }
    }

    /** Sends CLS. The response confirms that the broker has read all preceding FINs. */
    private void finish() throws IOException {
      state = State.CLOSING;
      out().put(CommandBytes.cls());
      flush();
    }

    @Override
    boolean done() {
      return state == State.CLOSED;
    }
  }
}
