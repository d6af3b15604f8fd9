package io.herald.broker.connection;

import io.herald.broker.limit.Demand;
import io.herald.broker.limit.PublishTraffic;
import io.herald.broker.limit.TopicTraffic;
import io.herald.broker.limit.TopicTraffic.Waiting;
import io.herald.broker.limit.Verdict;
import io.herald.config.ClientMemory;
import io.herald.config.HeapBudget;
import io.herald.protocol.command.ClientCommand.Publish;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import java.util.concurrent.ThreadLocalRandom;

/** Applies the publish limits of topics to one connection, and reports what it publishes. */
final class Throttle {
  private static final long RETRY_MILLIS_MIN = 10;

  /** A held publish notices a changed limit within this time, plus the jitter. */
  private static final long RETRY_MILLIS_MAX = 100;

  /** Without jitter, the same connection would always be the first to ask for new tokens. */
  private static final long JITTER_MILLIS = 50;

  private final PublishTraffic traffic;
  private final HeapBudget heldBudget;
  private final String address;
  private String publisher;
  private boolean isStopping;

  /** A topic that had no limit earlier in this chunk of input; null if there is none. */
  private TopicName unlimited;

  /** The verdict on the latest publish; null if no limit has been applied to it. */
  private Verdict verdict;

  private Demand held; // null until a held publish is checked again
  private long heldBytes; // charged to heldBudget
  private int inputBytes; // the part of heldBytes that follows the publish

  Throttle(PublishTraffic traffic, ClientMemory memory, PublishMetadata client) {
    this.traffic = traffic;
    this.heldBudget = memory.throttled();
    this.address = client.publisherAddress();
    this.publisher = client.publisherName();
  }

  void identified(PublishMetadata client) {
    publisher = client.publisherName();
  }

  /**
   * Applies the limit to a publish.
   *
   * @param isRetry whether the previous call was for the same publish, which has been copied since.
   *     A publish is counted only once, even if it waits for something else afterward
   */
  Verdict check(Publish command, boolean isRetry) {
    boolean wasWaiting = isRetry && verdict != null && verdict.kind() == Verdict.Kind.WAIT;
    if (isRetry && verdict != null && !wasWaiting) {
      return verdict;
    }
    TopicTraffic topic = command.topic().equals(unlimited) ? null : traffic.find(command.topic());
    if (topic == null || !topic.hasLimit()) {
      unlimited = topic == null ? unlimited : command.topic();
      release();
      verdict = null;
      return Verdict.ADMIT;
    }
    held = wasWaiting && held == null ? demand(command) : held;
    Waiting waiting = wasWaiting ? Waiting.BEGUN : canHold(command);
    verdict = topic.admit(wasWaiting ? held : demand(command), address, waiting);
    verdict = isStopping && verdict.kind() == Verdict.Kind.WAIT ? Verdict.ADMIT : verdict;
    if (verdict.kind() != Verdict.Kind.WAIT) {
      release();
    } else if (!wasWaiting) {
      heldBytes = heapBytes(command);
      heldBudget.add(heldBytes);
    }
    return verdict;
  }

  private Demand demand(Publish command) {
    return new Demand(
        publisher,
        command.count(),
        command.messageBytes(),
        command.headers(),
        sizes -> command.forEachBody((array, from, length) -> sizes.accept(length)));
  }

  /** Held publishes may use only a part of the client memory, or they would block other topics. */
  private Waiting canHold(Publish command) {
    long used = heldBudget.bytes();
    return used == 0 || used + heapBytes(command) <= heldBudget.bytesMax()
        ? Waiting.POSSIBLE
        : Waiting.IMPOSSIBLE;
  }

  private static long heapBytes(Publish command) {
    return (long) command.bodyBytes() + command.headers().sizeBytes();
  }

  /** Charges the input that waits behind the held publish. */
  void holdInput(int bytes) {
    heldBudget.add((long) bytes - inputBytes);
    heldBytes += (long) bytes - inputBytes;
    inputBytes = bytes;
  }

  /** When to check a held publish again, in milliseconds. */
  long retryMillis() {
    return Math.max(RETRY_MILLIS_MIN, Math.min(RETRY_MILLIS_MAX, verdict.waitMillis()))
        + ThreadLocalRandom.current().nextLong(JITTER_MILLIS);
  }

  /** Reports an append. */
  void sent(TopicName name, Headers headers, int messages, int bodyBytes) {
    TopicTraffic topic = traffic.find(name);
    if (topic != null) {
      topic.published(publisher, address, headers, messages, bodyBytes);
    }
  }

  /** Ends a chunk of input, so that the next one sees new limits. */
  void endChunk() {
    unlimited = null;
  }

  /** Lets publishes through that would have to wait, because the node is stopping. */
  void stop() {
    isStopping = true;
  }

  /** Releases the memory of the held publish, if there is one. */
  void release() {
    if (heldBytes > 0) {
      heldBudget.add(-heldBytes);
      heldBytes = 0;
      inputBytes = 0;
      held = null;
    }
  }
}
