package io.herald.multijvm.faults.history;

import io.herald.multijvm.faults.history.Call.Outcome;
import io.herald.multijvm.faults.history.Receipt.State;
import io.herald.protocol.error.ErrorCode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.LongStream;

/**
 * Everything that the clients of one round or script have observed. Most events are also written to
 * a file for analyzing failures. Times are those of the given clock. Thread-safe.
 */
public final class History implements AutoCloseable {
  /** A restore that sets everything back to its state during a backup. */
  public record Restore(Call backup, Call call) {}

  /** A change of leaders; of any topic's partitions if {@code topic} is empty. */
  private record HandOver(String topic, long from, long to) {}

  public final List<Restore> restores = new CopyOnWriteArrayList<>();
  public final List<Census> censuses = new CopyOnWriteArrayList<>();

  /** The long periods in which no node ran, oldest first. */
  public final List<Call> downtimes = new CopyOnWriteArrayList<>();

  /** The flags that a script has given to all nodes. */
  public final Settings nodeSettings = new Settings(this, false);

  /**
   * Whether disks have been small, so that writes fail, and segments are deleted or evicted early.
   */
  public volatile boolean wasDiskSmall;

  /** Whether a node may have started without a recent saved time, and so withholds old messages. */
  public volatile boolean mayDistrustClock = true;

  /**
   * Whether several nodes each store their part of a topic, with partitions and IDs of the same
   * names.
   */
  public volatile boolean areNodesIndependent;

  private final LongSupplier clock;
  private final HistoryFile file;
  private final Map<String, TopicHistory> topics = new ConcurrentSkipListMap<>();
  private final Map<Long, Message> messages = new ConcurrentHashMap<>();
  private final Map<String, List<Call>> attempts = new HashMap<>(); // without a definite answer
  private final Queue<Send> sends = new ConcurrentLinkedQueue<>();
  private final List<FaultWindow> windows = new CopyOnWriteArrayList<>();
  private final List<HandOver> handOvers = new CopyOnWriteArrayList<>();
  private final List<Call> staleLeaders = new CopyOnWriteArrayList<>();
  private final List<Call> troubles = new CopyOnWriteArrayList<>();
  private final Queue<String> errorFrames = new ConcurrentLinkedQueue<>();
  private final Queue<Finding> findings = new ConcurrentLinkedQueue<>();
  private final AtomicLong residentMax = new AtomicLong();
  private final AtomicLong acknowledged = new AtomicLong();
  private final AtomicLong sequences = new AtomicLong();

  /**
   * Creates an empty history.
   *
   * @param file the event log
   * @param clock the nodes' clock, in epoch milliseconds
   */
  public History(Path file, LongSupplier clock) throws IOException {
    this.clock = clock;
    this.file = new HistoryFile(file);
  }

  public long now() {
    return clock.getAsLong();
  }

  /** A call that begins now. */
  public Call begin() {
    return new Call(this, now());
  }

  /** A successful call in the past. */
  public Call between(long from, long to) {
    return new Call(this, from).succeededAt(to);
  }

  /**
   * Records an attempt of an administrative request that has ended. An answer is final: after a
   * success or a 404, no earlier attempt can take effect.
   *
   * @param request equal for all attempts of one request
   */
  public synchronized void answered(String request, Call attempt, boolean isNotFound) {
    List<Call> earlier = attempts.computeIfAbsent(request, any -> new ArrayList<>());
    if (attempt.isOk() || isNotFound) {
      earlier.forEach(each -> each.endWith(attempt));
    } else {
      earlier.add(attempt);
    }
  }

  public TopicHistory topic(String name) {
    return topics.computeIfAbsent(name, any -> new TopicHistory(this, name));
  }

  public ChannelHistory channel(ChannelKey key) {
    return topic(key.topic()).channel(key.channel());
  }

  /** The broker has confirmed that this channel exists. */
  public void channelExists(ChannelKey key) {
    long before = now() - 1;
    channel(key).create(between(before, before));
    file.add(before, "channel", key);
  }

  // Publishers

  /** Before its bytes are sent: from now on the broker may deliver it. */
  public Send invoke(long firstId, int count, String topic, long dueAt, String key) {
    Send send = new Send(topic(topic), firstId, count, dueAt, key);
    send.messages.forEach(message -> messages.put(message.number, message));
    send.topic.messages.addAll(send.messages);
    sends.add(send);
    file.add(send.begin, "invoke", send);
    return send;
  }

  /** Identifies a connection, or a publisher that waits for each OK; see {@link Send#follow}. */
  public long newSequence() {
    return sequences.incrementAndGet();
  }

  /** Records an OK. The broker must now deliver the messages. */
  public void ok(Send send) {
    send.end(Outcome.OK);
    acknowledged.addAndGet(send.count());
    file.add(send.end(), "ok", send);
  }

  /** Records an error frame. */
  public void failed(Send send, String frame) {
    send.end(frame.contains(ErrorCode.OUTCOME_UNKNOWN) ? Outcome.UNKNOWN : Outcome.REJECTED);
    errorFrames.add(frame);
    file.add(now(), "fail " + frame, send);
  }

  /** Records that no response will arrive. */
  public void unknown(Send send, String why) {
    send.end(Outcome.UNKNOWN);
    file.add(now(), "unknown " + why, send);
  }

  // Consumers

  /** A consumer is about to subscribe. */
  public ConsumerSession opened(ChannelHistory channel, Duration messageTimeout, int readyCount) {
    ConsumerSession session =
        new ConsumerSession(channel, messageTimeout.toMillis(), readyCount, now());
    channel.sessions.add(session);
    file.add(session.openedAt, "opened", session);
    return session;
  }

  /** The broker has closed a consumer's connection, or the consumer is about to. */
  public void closed(ConsumerSession session, String why) {
    session.close(now());
    file.add(session.closedAt, "closed: " + why, session);
  }

  /** Records the delivery of a {@link StampedMessage}. Returns empty if it was never sent. */
  public Optional<Receipt> received(
      ConsumerSession session, String messageId, int attempt, byte[] body) {
    Optional<StampedMessage> stamp = StampedMessage.decode(body);
    Optional<Message> message =
        stamp
            .filter(each -> each.topic().equals(session.channel.topic.name))
            .map(each -> messages.get(each.id()));
    if (message.isEmpty()) {
      found(
          Invariant.I2_EXPECTED,
          session + " got " + messageId + ", which was never sent: " + stamp);
    }
    return message.map(each -> received(session, messageId, attempt, each));
  }

  /** Records a delivery. */
  public Receipt received(ConsumerSession session, String messageId, int attempt, Message message) {
    Receipt receipt =
        session.channel.add(session, message, HexFormat.fromHexDigitsToLong(messageId), attempt);
    file.add(receipt.receivedAt, "got", receipt);
    return receipt;
  }

  /** FIN is about to be sent. */
  public void finished(Receipt receipt) {
    say(receipt, State.FINISHED, "fin");
  }

  /** REQ is about to be sent. */
  public void requeued(Receipt receipt, long delayMillis) {
    receipt.requeuedUntil = now() + delayMillis;
    say(receipt, State.REQUEUED, "req " + delayMillis);
  }

  /** A REQ that is no failure is about to be sent. */
  public void postponed(Receipt receipt, long delayMillis) {
    receipt.isPostponed = true;
    requeued(receipt, delayMillis);
  }

  /** A request to dead-letter it, or the reason for its failure, is about to be sent. */
  public void reportedDead(Receipt receipt) {
    receipt.isReportedDead = true;
    requeued(receipt, 0);
  }

  /** TOUCH is about to be sent. */
  public void touched(Receipt receipt) {
    say(receipt, State.TOUCHED, "touch");
  }

  /** FIN, REQ or TOUCH was rejected. */
  public void rejected(Receipt receipt, String frame) {
    errorFrames.add(frame);
    say(receipt, State.REJECTED, frame);
  }

  private void say(Receipt receipt, State state, String what) {
    receipt.say(state, now());
    file.add(receipt.saidAt, what, receipt.messageId());
  }

  /** An error frame that belongs to no message. */
  public void errorFrame(String who, String frame) {
    errorFrames.add(frame);
    file.add(now(), "error frame to " + who, frame);
  }

  // Faults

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

  /** A partition of this topic has changed leaders since {@code from}. */
  void handedOver(String topic, long from) {
    handOvers.add(new HandOver(topic, from, now()));
    file.add(now(), "handed over", topic);
  }

  /** A replaced leader knows nothing of what happened since {@code from}, and may still deliver. */
  public void staleLeader(long from, long to) {
    staleLeaders.add(between(from, to));
    file.add(from, "stale leader until", to);
  }

  /** The oldest state that a delivery or query at this time can be based on. */
  public long knownAt(long at) {
    return staleLeaders.stream()
        .filter(each -> each.overlaps(at, at))
        .mapToLong(each -> each.begin)
        .min()
        .orElse(at);
  }

  /** Partitions of any topic may have moved during this interval. */
  public void moved(long from, long to) {
    handOvers.add(new HandOver("", from, to));
    file.add(from, "moved until", to);
  }

  /**
   * Nodes lost contact with each other or their store during this interval. Unlike a fault window,
   * this excuses no delay.
   */
  public void troubled(long from, long to, String how) {
    troubles.add(between(from, to));
    file.add(from, "trouble until " + to, how);
  }

  /** The same from now until the returned call ends. */
  public Call trouble(String how) {
    Call call = begin();
    troubles.add(call);
    file.add(call.begin, "trouble", how);
    return call;
  }

  /** Everything is set back to its state during a backup. */
  public void restore(Call backup, Call call) {
    restores.add(new Restore(backup, call));
    channels().forEach(channel -> channel.interrupt(call));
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

  // Queries

  /** Messages acknowledged so far. */
  public long acknowledgedCount() {
    return acknowledged.get();
  }

  /**
   * The numbers of a topic's messages that were acknowledged before a time, and must still exist.
   */
  public Set<Long> acknowledgedBefore(String topic, long time) {
    Set<Long> numbers = new HashSet<>();
    for (Message message : topic(topic).messages) {
      if (message.publish.isOk() && message.publish.end() < time && !message.isDoubtful) {
        numbers.add(message.number);
      }
    }
    return numbers;
  }

  /** True if consumers have finished every message that a channel must deliver. */
  public boolean isAllFinished() {
    long after = now() + 1;
    return channels().stream()
        .allMatch(
            channel ->
                channel.topic.messages.stream()
                    .noneMatch(each -> channel.isOwed(each, after, after)));
  }

  /** The instant from which the nodes have run for {@code millis} until {@code to}. */
  long uptimeBefore(long to, long millis) {
    long from = to - millis;
    for (int n = downtimes.size() - 1; n >= 0; n--) {
      Call each = downtimes.get(n);
      from -= each.end() <= to && each.end() > from ? each.end() - each.begin : 0;
    }
    return from;
  }

  /** The time at which the last delay of a publish or a requeue ends. */
  public long lastDueAt() {
    return LongStream.concat(
            sends.stream().filter(each -> !each.isRejected()).mapToLong(each -> each.dueAt),
            channels().stream().mapToLong(ChannelHistory::lastRequeuedUntil))
        .max()
        .orElse(0);
  }

  /** True if a fault was active at any time during the interval. */
  public boolean isFaulty(long from, long to) {
    for (FaultWindow window : windows) {
      if (window.touches(from, to)) {
        return true;
      }
    }
    return false;
  }

  /** True if nodes may have lost their latest changes during the interval. */
  boolean isUpset(long from, long to) {
    return isFaulty(from, to) || Call.anyOverlaps(troubles, from, to);
  }

  /** True if a partition of this topic may have changed leaders gracefully during the interval. */
  boolean isHandedOver(TopicHistory topic, long from, long to) {
    for (HandOver each : handOvers) {
      if ((each.topic().isEmpty() || each.topic().equals(topic.name))
          && each.from() <= to
          && from <= each.to()) {
        return true;
      }
    }
    return false;
  }

  boolean isDisrupted(TopicHistory topic, long from, long to) {
    return isUpset(from, to) || isHandedOver(topic, from, to);
  }

  Collection<Send> sends() {
    return sends;
  }

  Collection<TopicHistory> topics() {
    return topics.values();
  }

  List<ChannelHistory> channels() {
    return topics().stream().flatMap(topic -> topic.channels.stream()).toList();
  }

  List<FaultWindow> windows() {
    return windows;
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
