package io.herald.broker.channel;

import static io.herald.broker.stats.Count.*;

import akka.actor.typed.ActorRef;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.Deliver;
import io.herald.broker.api.ConnectionMessage.MoreWaits;
import io.herald.broker.api.ConnectionMessage.ReadySet;
import io.herald.broker.api.ConnectionMessage.Reserve;
import io.herald.broker.api.DeliveryMemory;
import io.herald.broker.api.Subscriber;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.Isolation;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Counts;
import io.herald.broker.wire.FrameSlice;
import io.herald.cluster.routing.MessageCounts;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.SendWindow;
import io.herald.protocol.message.Headers;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;

/**
 * Tracks the consumers of a channel in one partition, and sends them their messages and the replies
 * to their RDY commands.
 */
final class Outboxes {
  private final int partition;
  private final ChannelLedger ledger;
  private final DeliveryMemory memory;
  private final Map<Long, Outbox> outboxes = new HashMap<>();
  private final Set<Outbox> toSend = new LinkedHashSet<>();

  /** Consumers whose RDY command is confirmed at the end of this round. */
  private final List<Outbox> asking = new ArrayList<>();

  /** Consumers that were told that no messages are waiting. They are notified when that changes. */
  private final Set<Outbox> listening = new LinkedHashSet<>();

  private Map<Long, Long> announced = Map.of(); // see Isolation.reservations

  Outboxes(int partition, ChannelLedger ledger, DeliveryMemory memory) {
    this.memory = memory;
    this.partition = partition;
    this.ledger = ledger;
  }

  void add(Subscriber consumer, LongConsumer delivered) {
    Outbox replaced =
        outboxes.put(consumer.id(), new Outbox(consumer, partition, delivered, memory));
    if (replaced != null) {
      replaced.release();
    }
    if (outboxes.get(consumer.id()).mayHaveAttemptLimit) {
      ledger.mayGiveUp(consumer.id());
    }
  }

  /** Removes and returns a consumer; null if there is none with this ID. */
  Subscriber remove(long consumer) {
    Outbox gone = outboxes.remove(consumer);
    if (gone == null) {
      return null;
    }
    gone.release();
    asking.removeIf(gone::equals);
    listening.remove(gone);
    return gone.consumer;
  }

  Outbox get(long consumer) {
    return outboxes.get(consumer);
  }

  /** Returns the consumer with this ID, or null. */
  Subscriber consumer(long id) {
    Outbox outbox = outboxes.get(id);
    return outbox == null ? null : outbox.consumer;
  }

  List<Subscriber> consumers() {
    return outboxes.values().stream().map(outbox -> outbox.consumer).toList();
  }

  /** Counts the traffic with a remote consumer, whose node uses this to detect lost messages. */
  ChannelProtocol.Checked check(long consumer, long settlementsSent) {
    Outbox outbox = outboxes.get(consumer);
    return outbox == null
        ? new ChannelProtocol.Checked(0, false)
        : new ChannelProtocol.Checked(
            outbox.messages.sent(), outbox.messages.received() == settlementsSent);
  }

  void end(ConnectionMessage last) {
    for (Outbox outbox : outboxes.values()) {
      outbox.connection.tell(last);
      outbox.release();
    }
  }

  /** Queues frames for the next {@link #send}, with their headers in the consumer's format. */
  void queue(long consumer, FrameSlice slice, long firstOffset, Headers headers) {
    Outbox outbox = outboxes.get(consumer);
    outbox.add(slice.withHeaders(firstOffset, headers, outbox.headers));
    toSend.add(outbox);
  }

  void pauseOverfull() {
    for (Outbox outbox : toSend) {
      if (outbox.isOverfull()) {
        ledger.outputFull(outbox.id, true);
      }
    }
  }

  void send() {
    pauseOverfull();
    for (Outbox outbox : toSend) {
      outbox.send();
      publish(outbox);
    }
    toSend.clear();
  }

  void publish(Outbox outbox) {
    outbox.stats.set(IN_FLIGHT, ledger.inFlightCount(outbox.id));
    outbox.stats.set(Count.SLOW, ledger.isSlow(outbox.id) ? 1 : 0);
  }

  void publishAll() {
    outboxes.values().forEach(this::publish);
  }

  /** Records a batch of commands from a consumer. Resumes delivery if its socket has drained. */
  void settled(Outbox outbox, long writtenBytes) {
    outbox.messages.onReceived();
    outbox.written(writtenBytes);
    ledger.outputFull(outbox.id, outbox.isOverfull());
  }

  /** Tells the consumers that the ledger has reserved or released. */
  void announceReservations() {
    Map<Long, Long> current = ledger.isolation().reservations();
    if (current.equals(announced)) {
      return;
    }
    for (Outbox outbox : outboxes.values()) {
      long reservation = current.getOrDefault(outbox.id, Isolation.NONE);
      if (reservation != announced.getOrDefault(outbox.id, Isolation.NONE)) {
        outbox.tell(new Reserve(partition, reservation));
      }
    }
    announced = current;
  }

  /** Queues this consumer for a reply from the next {@link #confirmReadyCounts}. */
  void confirmLater(Outbox outbox) {
    asking.add(outbox);
  }

  /** Tells an HTTP consumer, which sees no FINs, when the last of its messages has been settled. */
  void settledOverHttp(Outbox outbox) {
    if (outbox.consumer.isPolled() && ledger.inFlightCount(outbox.id) == 0) {
      confirmLater(outbox);
    }
  }

  /** Whether {@link #confirmReadyCounts} has anyone to notify. */
  boolean isAnyInterested() {
    return !asking.isEmpty() || !listening.isEmpty();
  }

  /**
   * Replies to RDY commands. Each reply says whether messages are waiting. A consumer that was told
   * "no" earlier is notified if messages are waiting now.
   *
   * @param moreWaits whether any message is waiting for a ready consumer
   * @param waitsFor whether a waiting message may be for the consumer with this ID
   */
  void confirmReadyCounts(boolean moreWaits, LongPredicate waitsFor) {
    for (Outbox outbox : asking) {
      int inFlight = ledger.inFlightCount(outbox.id);
      boolean isAnyForIt = moreWaits && waitsFor.test(outbox.id);
      outbox.tell(new ReadySet(partition, inFlight, isAnyForIt));
      if (isAnyForIt) {
        listening.remove(outbox);
      } else {
        listening.add(outbox);
      }
    }
    asking.clear();
    if (moreWaits) {
      List<Outbox> notified = listening.stream().filter(each -> waitsFor.test(each.id)).toList();
      notified.forEach(outbox -> outbox.tell(new MoreWaits(partition)));
      notified.forEach(listening::remove);
    }
  }

  /** Collects the messages for one consumer, and tracks the bytes not yet written to its socket. */
  static final class Outbox {
    /** Maximum size of one {@link Deliver} to another node, unless it is a single message. */
    private static final int REMOTE_BYTES_MAX = 256 << 10;

    /** A message for an HTTP client is copied several times while the JSON response is built. */
    private static final int POLLED_COPIES = 4;

    private final int partition;
    final Subscriber consumer;
    final long id;
    private final ActorRef<ConnectionMessage> connection;
    private final boolean isLocal;
    private final Headers.Layout headers;
    final Counts stats;
    private final LongConsumer delivered;
    private final DeliveryMemory memory;
    private final SendWindow window; // null if the consumer is local
    private List<FrameSlice> slices = new ArrayList<>();
    private long unwrittenBytes;
    private long countedBytes; // bytes currently charged to DeliveryMemory
    private boolean isPaused;
    final boolean mayHaveAttemptLimit;
    final MessageCounts messages;

    private Outbox(
        Subscriber consumer, int partition, LongConsumer delivered, DeliveryMemory memory) {
      this.memory = memory;
      this.partition = partition;
      this.consumer = consumer;
      this.id = consumer.id();
      this.messages = MessageCounts.ofChannel(id, partition);
      this.connection = consumer.connection();
      this.isLocal = consumer.isLocal();
      this.window = isLocal ? null : new SendWindow(Subscriber.UNWRITTEN_BYTES_MAX);
      this.headers = consumer.headers();
      this.stats = consumer.stats().partition(partition);
      this.delivered = delivered;
      this.mayHaveAttemptLimit =
          ClientLibraries.mayGiveUp(consumer.stats().identity().userAgent(), headers);
    }

    /** Adds frames; adjacent ones are merged into one slice. */
    private void add(FrameSlice slice) {
      int last = slices.size() - 1;
      if (last >= 0 && slices.get(last).isContinuedBy(slice)) {
        slices.set(last, slices.get(last).with(slice));
      } else {
        slices.add(slice);
      }
      unwrittenBytes += slice.sizeBytes();
      count();
    }

    private void send() {
      if (slices.isEmpty()) {
        return;
      }
      for (FrameSlice slice : slices) {
        stats.add(MESSAGES, slice.count());
        delivered.accept(slice.count());
      }
      if (isLocal) {
        tell(new Deliver(partition, slices));
      } else {
        DeliverParts.of(slices, REMOTE_BYTES_MAX)
            .forEach(part -> tell(new Deliver(partition, part)));
        window.update(unwrittenBytes, NodeClock.monotonicNanos());
      }
      slices = new ArrayList<>();
    }

    /** Sends a message to the consumer and counts it, so that a lost message can be detected. */
    void tell(ConnectionMessage message) {
      messages.onSent();
      connection.tell(message);
    }

    private void written(long bytes) {
      unwrittenBytes = Math.max(0, unwrittenBytes - bytes);
      count();
      if (!isLocal) {
        window.update(unwrittenBytes, NodeClock.monotonicNanos());
      }
    }

    private void count() {
      int copies = consumer.isPolled() ? POLLED_COPIES : 1;
      countedBytes = memory.recount(countedBytes, copies * unwrittenBytes);
    }

    private void release() {
      messages.close();
      written(unwrittenBytes);
    }

    /** Whether too many bytes are queued for the socket. Delivery resumes at half the limit. */
    private boolean isOverfull() {
      long most = unwrittenBytesMax();
      isPaused = unwrittenBytes > (isPaused ? most / 2 : most);
      return isPaused;
    }

    private long unwrittenBytesMax() {
      if (memory.isLow()) {
        return Subscriber.UNWRITTEN_BYTES_SHORT;
      }
      return isLocal || !memory.isWithinMinimum() ? Subscriber.UNWRITTEN_BYTES_MAX : window.bytes();
    }
  }
}
