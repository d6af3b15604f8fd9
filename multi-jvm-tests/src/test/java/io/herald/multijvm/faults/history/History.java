package io.herald.multijvm.faults.history;

import io.herald.multijvm.faults.history.Receipt.State;
import io.herald.multijvm.faults.history.Send.Outcome;
import io.herald.protocol.error.ErrorCode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.LongStream;

/**
 * Everything that the participants observed in one round. Each event is also written to a file for
 * analyzing failures.
 */
public final class History implements AutoCloseable {
  private record HandOver(String topic, long from, long to) {}

  private record Trouble(long from, long to) {}

  private record Loss(String topic, long from, long to) {}

  private final Queue<Loss> losses = new ConcurrentLinkedQueue<>();
  private final LongSupplier clock;
  private final HistoryFile file;
  private final Map<Long, Send> sendOf = new ConcurrentHashMap<>();
  private final Queue<Send> sends = new ConcurrentLinkedQueue<>();
  private final Map<ChannelKey, ChannelHistory> channels = new ConcurrentHashMap<>();
  private final Queue<FaultWindow> windows = new ConcurrentLinkedQueue<>();
  private final Queue<HandOver> handOvers = new ConcurrentLinkedQueue<>();
  private final Queue<Trouble> troubles = new ConcurrentLinkedQueue<>();
  private final Queue<String> foreignMessages = new ConcurrentLinkedQueue<>();
  private final Queue<String> errorFrames = new ConcurrentLinkedQueue<>();
  private final Queue<Finding> findings = new ConcurrentLinkedQueue<>();
  private final AtomicLong residentMax = new AtomicLong();
  private final AtomicLong acknowledged = new AtomicLong();
  private final AtomicInteger sessions = new AtomicInteger();

  /**
   * @param file the event log
   * @param clock the nodes' clock, in epoch milliseconds
   */
  public History(Path file, LongSupplier clock) throws IOException {
    this.clock = clock;
    this.file = new HistoryFile(file);
  }

  /** Before its bytes are sent: from now on the broker may deliver it. */
  public Send invoke(long firstId, int count, String topic, long dueAt, String key) {
    Send send = new Send(firstId, count, topic, dueAt, key, now());
    for (long id = firstId; id < send.endId(); id++) {
      sendOf.put(id, send);
    }
    sends.add(send);
    file.add(send.invokedAt(), "invoke", send);
    return send;
  }

  /** Records an OK. The broker must now deliver the message. */
  public void ok(Send send) {
    send.end(Outcome.OK, now());
    acknowledged.addAndGet(send.count());
    file.add(send.endedAt(), "ok", send);
  }

  /** Records an error frame. */
  public void failed(Send send, String frame) {
    boolean isRefused = !frame.contains(ErrorCode.OUTCOME_UNKNOWN);
    send.end(isRefused ? Outcome.FAILED : Outcome.UNKNOWN, now());
    errorFrames.add(frame);
    file.add(send.endedAt(), "fail " + frame, send);
  }

  /** Records that no response will arrive. */
  public void unknown(Send send, String why) {
    send.end(Outcome.UNKNOWN, now());
    file.add(send.endedAt(), "unknown " + why, send);
  }

  /** The broker has confirmed that this channel exists. */
  public void channelExists(ChannelKey key) {
    long now = now();
    channel(key).existsFrom(now);
    file.add(now, "channel", key);
  }

  /** The channel is ordered by key, and may store each FIN before the key's next delivery. */
  public void channelIsOrdered(ChannelKey key, boolean storesFins) {
    channel(key).isOrdered = true;
    channel(key).storesFins = storesFins;
  }

  /** A recovery may lose what happened to this topic since a time in epoch milliseconds. */
  public void allowLoss(String topic, long since) {
    losses.add(new Loss(topic, since, now()));
    troubled(since, now(), "recovery of " + topic);
  }

  boolean hasLoss(String topic) {
    return losses.stream().anyMatch(loss -> loss.topic().equals(topic));
  }

  boolean isDoubtful(Send send) {
    return !losses.isEmpty()
        && losses.stream()
            .anyMatch(
                loss ->
                    loss.topic().equals(send.topic())
                        && send.invokedAt() <= loss.to()
                        && (!send.isAcknowledged() || send.endedAt() >= loss.from()));
  }

  /** The IDs of a topic's messages that were acknowledged before a time, and must still exist. */
  public Set<Long> acknowledgedBefore(String topic, long time) {
    Set<Long> ids = new HashSet<>();
    for (Send send : sends) {
      if (send.topic().equals(topic)
          && send.isAcknowledged()
          && send.endedAt() < time
          && !isDoubtful(send)) {
        LongStream.range(send.firstId(), send.endId()).forEach(ids::add);
      }
    }
    return ids;
  }

  /**
   * Whether a topic's consumers have received a message sent after a time, and all earlier ones.
   */
  public boolean hasProgressed(String topic, long since) {
    for (Send send : sends) {
      if (send.topic().equals(topic) && send.isAcknowledged()) {
        if (!isReceivedEverywhere(send, false)) {
          return false;
        } else if (send.invokedAt() > since) {
          return true;
        }
      }
    }
    return false;
  }

  /** A consumer is subscribed. */
  public ConsumerSession opened(ChannelKey channel, Duration messageTimeout) {
    ConsumerSession session =
        new ConsumerSession(sessions.incrementAndGet(), channel, messageTimeout, now());
    channel(channel).consumedFrom(session.openedAt());
    file.add(session.openedAt(), "consumer " + session.number(), channel);
    return session;
  }

  /** The broker has closed a consumer's connection, or the consumer is about to. */
  public void closed(ConsumerSession session, String why) {
    session.close(now());
    file.add(session.closedAt(), "end of consumer " + session.number(), why);
  }

  /** Records a delivery. Returns empty if this test did not send the message. */
  public Optional<Receipt> received(
      ConsumerSession session, String messageId, int attempt, byte[] body) {
    long now = now();
    Optional<StampedMessage> message = StampedMessage.decode(body);
    if (message.isEmpty() || isStrange(message.get(), session.channel())) {
      foreignMessages.add(session.channel() + ": " + messageId + " " + message);
      file.add(now, "foreign", messageId + " " + message);
      return Optional.empty();
    }
    long id = message.get().id();
    Receipt receipt = new Receipt(session, id, messageId, attempt, now);
    channel(session.channel()).add(receipt);
    file.add(now, "got " + messageId, receipt);
    return Optional.of(receipt);
  }

  private boolean isStrange(StampedMessage message, ChannelKey channel) {
    return !message.topic().equals(channel.topic()) || !sendOf.containsKey(message.id());
  }

  /** FIN is about to be sent. */
  public void finished(Receipt receipt) {
    receipt.say(State.FINISHED, now(), 0);
    file.add(receipt.saidAt(), "fin", receipt);
  }

  /** REQ is about to be sent. */
  public void requeued(Receipt receipt, long delayMillis) {
    receipt.say(State.REQUEUED, now(), delayMillis);
    file.add(receipt.saidAt(), "req " + delayMillis, receipt);
  }

  /** TOUCH is about to be sent. */
  public void touched(Receipt receipt) {
    receipt.say(State.HELD, now(), 0);
    file.add(receipt.saidAt(), "touch", receipt);
  }

  /** FIN, REQ or TOUCH was rejected. */
  public void refused(Receipt receipt, String frame) {
    receipt.say(State.REFUSED, now(), 0);
    errorFrames.add(frame);
    file.add(receipt.saidAt(), "refused", receipt);
  }

  /** An error frame that belongs to no message. */
  public void errorFrame(String who, String frame) {
    errorFrames.add(frame);
    file.add(now(), "error frame to " + who, frame);
  }

  /** Starts a fault window; close it once the fault is repaired. */
  public FaultWindow fault(String name) {
    return fault(name, Duration.ZERO);
  }

  /** Starts a fault window retroactively. */
  public FaultWindow fault(String name, Duration ago) {
    FaultWindow window = new FaultWindow(name, now() - ago.toMillis(), this);
    windows.add(window);
    file.add(window.beganAt(), "FAULT", name);
    return window;
  }

  long healed(FaultWindow window) {
    long now = now();
    file.add(now, "HEALED", window.name());
    return now;
  }

  /** A partition of this topic has changed owners since {@code from}, in epoch milliseconds. */
  void handedOver(String topic, long from) {
    HandOver handOver = new HandOver(topic, from, now());
    handOvers.add(handOver);
    file.add(handOver.to(), "handed over", topic);
  }

  /** Partitions of any topic may have moved during this interval, in epoch milliseconds. */
  public void moved(long from, long to) {
    channels.keySet().forEach(key -> handOvers.add(new HandOver(key.topic(), from, to)));
    file.add(from, "moved until", to);
  }

  /**
   * Nodes lost contact with each other or their store during this interval without an injected
   * fault. This excuses only redeliveries.
   */
  public void troubled(long from, long to, String how) {
    troubles.add(new Trouble(from, to));
    file.add(from, "trouble until " + to, how);
  }

  /** A node's resident memory in bytes. */
  public void resident(long bytes) {
    residentMax.accumulateAndGet(bytes, Math::max);
  }

  /** Records a violation that only its observer can detect. */
  public void found(Invariant invariant, String text) {
    findings.add(new Finding(invariant, text));
    file.add(now(), "FOUND " + invariant, text);
  }

  /** Adds a note to the event log. */
  public void note(String text) {
    file.add(now(), "note", text);
  }

  /** Messages acknowledged so far. */
  public long acknowledgedCount() {
    return acknowledged.get();
  }

  /** True if every acknowledged message has reached every channel that must receive it. */
  public boolean isAllReceived() {
    return sends.stream()
        .filter(Send::isAcknowledged)
        .allMatch(send -> isReceivedEverywhere(send, true));
  }

  private boolean isReceivedEverywhere(Send send, boolean isFinal) {
    for (ChannelHistory channel : channels.values()) {
      if (channel.isOwed(send)
          && !isDoubtful(send)
          && (isFinal || channel.consumedFrom() < Long.MAX_VALUE)) {
        for (long id = send.firstId(); id < send.endId(); id++) {
          if (!channel.has(id)) {
            return false;
          }
        }
      }
    }
    return true;
  }

  Collection<Send> sends() {
    return sends;
  }

  Send sendOf(long id) {
    return sendOf.get(id);
  }

  Collection<ChannelHistory> channels() {
    return channels.values();
  }

  /** True if a fault was active at any time during the interval. */
  public boolean isFaulty(long from, long to) {
    return windows.stream().anyMatch(window -> window.touches(from, to));
  }

  boolean isTroubled(long from, long to) {
    return troubles.stream().anyMatch(each -> each.from() <= to && from <= each.to());
  }

  /** True if a partition of this topic may have changed owners during the interval. */
  boolean isHandedOver(String topic, long from, long to) {
    return handOvers.stream()
        .anyMatch(each -> each.topic().equals(topic) && each.from() <= to && from <= each.to());
  }

  List<FaultWindow> windows() {
    return List.copyOf(windows);
  }

  List<String> foreignMessages() {
    return List.copyOf(foreignMessages);
  }

  List<String> errorFrames() {
    return List.copyOf(errorFrames);
  }

  List<Finding> findings() {
    return List.copyOf(findings);
  }

  long residentMax() {
    return residentMax.get();
  }

  private ChannelHistory channel(ChannelKey key) {
    return channels.computeIfAbsent(key, ChannelHistory::new);
  }

  private long now() {
    return clock.getAsLong();
  }

  /** The path of the event log. */
  public Path path() {
    return file.path();
  }

  /** Deletes the event log when it is not needed. */
  public void delete() throws IOException {
    file.delete();
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
