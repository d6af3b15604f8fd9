package io.herald.multijvm.faults.load;

import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.history.Send;
import io.herald.multijvm.faults.history.StampedMessage;
import io.herald.testkit.CommandBytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * Builds publish commands with unique messages, and records that they are about to be sent. Each
 * publisher has one.
 */
public final class Composer {
  private static final int LARGEST_BATCH = 20;
  private static final int LONGEST_DELAY_MILLIS = 3000;
  private static final int KEYS = 4;
  private static final int KEYED_BATCH = 3;

  /** A deferred message blocks its key. */
  private static final int KEYED_DELAY_MILLIS = 500;

  private final History history;
  private final int publisher;
  private final String topic;
  private final int paddingMax;
  private final Random random;
  private long next;
  private int lastNode = -1;

  /**
   * @param publisher the publisher's number, which is unique within the history
   * @param paddingMax the maximum padding of a body
   */
  public Composer(History history, int publisher, String topic, int paddingMax, Random random) {
    this.history = history;
    this.publisher = publisher;
    this.topic = topic;
    this.paddingMax = paddingMax;
    this.random = random;
  }

  /** A publish and the bytes of its command. */
  public record Command(Send send, byte[] bytes) {}

  /** A publish and its request over HTTP. */
  public record Post(Send send, String path, byte[] body) {}

  /** A random command: 50% PUB, 25% MPUB and 25% DPUB. */
  public Command any(int node) {
    return switch (random.nextInt(4)) {
      case 0 -> dpub(node, 1 + random.nextInt(LONGEST_DELAY_MILLIS));
      case 1 -> mpub(node, 1 + random.nextInt(LARGEST_BATCH));
      default -> pub(node);
    };
  }

  public Command pub(int node) {
    Send send = invoke(1, 0, node);
    return new Command(send, CommandBytes.pub(topic, body(send.firstId(), 0)));
  }

  public Command dpub(int node, int delayMillis) {
    long dueAt = System.currentTimeMillis() + delayMillis;
    Send send = invoke(1, dueAt, node);
    return new Command(send, CommandBytes.dpub(topic, delayMillis, body(send.firstId(), dueAt)));
  }

  public Command mpub(int node, int count) {
    Send send = invoke(count, 0, node);
    return new Command(send, CommandBytes.mpub(topic, bodies(send)));
  }

  /** A random request: 50% single messages, 25% batches and 25% deferred messages. */
  public Post post() {
    return switch (random.nextInt(4)) {
      case 0 -> post(1 + random.nextInt(LARGEST_BATCH), 0, "");
      case 1 -> post(1, 1 + random.nextInt(LONGEST_DELAY_MILLIS), "");
      default -> post(1, 0, "");
    };
  }

  /** A random request with one of this publisher's ordering keys. */
  Post keyedPost() {
    String key = "k" + publisher + "-" + random.nextInt(KEYS);
    return switch (random.nextInt(12)) {
      case 0, 1, 2 -> post(KEYED_BATCH, 0, key);
      case 3 -> post(1, 1 + random.nextInt(KEYED_DELAY_MILLIS), key);
      default -> post(1, 0, key);
    };
  }

  private Post post(int count, int delayMillis, String key) {
    String to = "?topic=" + topic + (key.isEmpty() ? "" : "&key=" + key);
    long dueAt = delayMillis == 0 ? 0 : System.currentTimeMillis() + delayMillis;
    Send send = invoke(count, dueAt, key);
    return count > 1
        ? new Post(send, "/mpub" + to + "&binary=true", CommandBytes.batch(bodies(send)))
        : new Post(send, "/pub" + to + "&defer=" + delayMillis, body(send.firstId(), dueAt));
  }

  private List<byte[]> bodies(Send batch) {
    List<byte[]> bodies = new ArrayList<>();
    for (long id = batch.firstId(); id < batch.endId(); id++) {
      bodies.add(body(id, 0));
    }
    return bodies;
  }

  private Send invoke(int count, long dueAt, int node) {
    Send send = invoke(count, dueAt, "");
    if (node != lastNode) {
      lastNode = node;
      history.note("publisher " + publisher + " uses node " + node);
    }
    return send;
  }

  private Send invoke(int count, long dueAt, String key) {
    long first = StampedMessage.id(publisher, next);
    next += count;
    return history.invoke(first, count, topic, dueAt, key);
  }

  private byte[] body(long id, long dueAt) {
    return new StampedMessage(id, dueAt, topic).compressibleBody(random, paddingMax);
  }
}
