package io.herald.multijvm.faults.load;

import io.herald.multijvm.faults.history.ChannelKey;
import io.herald.multijvm.faults.history.ConsumerSession;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.Receipt;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;

/** Runs one consumer connection until it fails or is stopped. */
final class FaultConsumer implements Runnable {
  private static final int READY = 200;
  private static final int LONGEST_DELAY_MILLIS = 500;
  private static final int OPEN_RECEIPTS_MAX = 4096;

  /** It replies to its first messages late, to reveal a node that sends too many at once. */
  private static final Duration FIRST_REPLY_DELAY = Duration.ofMillis(100);

  private static final Duration POLL = Duration.ofMillis(50);
  private static final Duration DEFAULT_MESSAGE_TIMEOUT = Duration.ofMinutes(1);

  private final InetSocketAddress address;
  private final ChannelKey channel;
  private final History history;
  private final ConsumerBehavior manner;
  private final Random random;

  /** The latest receipts by message ID, for matching errors to deliveries. */
  private final Map<String, Receipt> open = new LinkedHashMap<>();

  private final Queue<Receipt> unanswered = new ArrayDeque<>();
  private long repliesFrom;
  private ConsumerSession session;
  private volatile NsqConnection connection;
  private volatile boolean stopped;

  FaultConsumer(
      InetSocketAddress address,
      ChannelKey channel,
      History history,
      ConsumerBehavior manner,
      Random random) {
    this.address = address;
    this.channel = channel;
    this.history = history;
    this.manner = manner;
    this.random = random;
  }

  void stop() {
    stopped = true;
  }

  /** Resets the connection, even with messages in flight. */
  void reset() {
    NsqConnection current = connection;
    if (current != null) {
      history.closed(session, "reset");
      try {
        current.reset();
      } catch (IOException e) {
        // Already closed.
      }
    }
  }

  @Override
  public void run() {
    try (NsqConnection opened = NsqConnection.open(address)) {
      Duration timeout = DEFAULT_MESSAGE_TIMEOUT;
      if (manner.messageTimeout().isPresent()) {
        timeout = manner.messageTimeout().get();
        // Like Herald's client, it has no attempt limit, so none of its FINs creates a dead letter.
        opened.identify(
            "{\"user_agent\":\"herald-client\",\"msg_timeout\":" + timeout.toMillis() + "}");
      }
      session = history.opened(history.channel(channel), timeout, READY);
      connection = opened;
      history.closed(session, consume()); // record this before its messages are redelivered
    } catch (IOException e) {
      // Its subscription reconnects.
    }
  }

  /** Consumes, and returns the reason for stopping. */
  private String consume() {
    try {
      connection.sub(channel.topic(), channel.channel());
      connection.rdy(READY);
      while (!stopped) {
        Optional<Frame> frame = connection.poll(POLL);
        if (frame.isPresent()) {
          handle(frame.get());
        }
        while (!unanswered.isEmpty() && history.now() >= repliesFrom) {
          reply(unanswered.remove());
        }
      }
      return "stopped";
    } catch (IOException e) {
      return e.toString();
    }
  }

  private void handle(Frame frame) throws IOException {
    if (frame.type() == Frame.MESSAGE) {
      handle(frame.delivery());
    } else if (frame.isHeartbeat()) {
      connection.nop();
    } else if (frame.type() == Frame.ERROR) {
      noteRejection(frame.text());
    } else if (frame.text().equals("CLOSE_WAIT")) {
      throw new IOException("told to close");
    }
  }

  /** {@code E_FIN_FAILED FIN 0123456789abcdef failed ID not in flight}. */
  private void noteRejection(String text) {
    String[] words = text.split(" ", 4);
    Receipt receipt = words.length > 2 ? open.get(words[2]) : null;
    if (receipt == null) {
      history.errorFrame(session.toString(), text);
    } else {
      history.rejected(receipt, text);
    }
  }

  private void handle(ReceivedMessage delivery) throws IOException {
    Optional<Receipt> received =
        history.received(session, delivery.id(), delivery.attempt(), delivery.body());
    if (received.isEmpty()) {
      connection.fin(delivery.id());
      return;
    }
    remember(received.get());
    unanswered.add(received.get());
    if (repliesFrom == 0) {
      repliesFrom = history.now() + FIRST_REPLY_DELAY.toMillis();
    }
  }

  private void reply(Receipt receipt) throws IOException {
    int choice = random.nextInt(1000);
    if (choice < manner.requeuedPerThousand()) {
      int delay = random.nextBoolean() ? 0 : 1 + random.nextInt(LONGEST_DELAY_MILLIS);
      history.requeued(receipt, delay);
      connection.req(receipt.messageId(), Duration.ofMillis(delay));
    } else if (choice >= 1000 - manner.keptPerThousand()) {
      history.touched(receipt);
      connection.touch(receipt.messageId());
    } else {
      history.finished(receipt);
      connection.fin(receipt.messageId());
    }
  }

  private void remember(Receipt receipt) {
    if (open.size() > OPEN_RECEIPTS_MAX) {
      open.remove(open.keySet().iterator().next());
    }
    open.remove(receipt.messageId()); // so that it is the newest
    open.put(receipt.messageId(), receipt);
  }
}
