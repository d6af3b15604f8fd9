package io.herald.apps.backup;

import static io.herald.protocol.deadletter.DeadLetterTopic.REDRIVE;

import io.herald.apps.api.HttpOptions;
import io.herald.apps.api.NodeException;
import io.herald.apps.backup.ExtractedTopic.Part;
import io.herald.apps.backup.MergeProgress.Run;
import io.herald.apps.backup.RestoreTarget.Existing;
import io.herald.apps.text.Human;
import io.herald.apps.text.TextTable;
import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportBatch.Layout;
import io.herald.broker.imports.ImportBatch.Message;
import io.herald.broker.imports.ImportService.Disk;
import io.herald.broker.imports.ImportService.Status;
import io.herald.broker.imports.ImportService.StoreInfo;
import io.herald.common.text.ProgressLines;
import io.herald.persistence.backup.Point;
import io.herald.persistence.journal.FileErrors;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * {@code herald restore --topic}: puts one topic of a backup into a running node or cluster.
 *
 * <pre>
 *   extract ─► count and check ─► create the topic ─► dead letters ─► each channel's messages
 *           ─► pause ─► held messages ─► schedules ─► limits
 * </pre>
 *
 * <p>With {@code --merge}, the topic may exist, and {@link TopicMerge} replaces its creation. The
 * messages are always stored in the same order, so a merge also continues an interrupted run; see
 * {@link MergeProgress}. Dead letters outlive their channel's topic, so only those that do not
 * already wait for a redrive are added.
 */
final class TopicRestore {
  /** Bounds the heap for unsent messages, if one partition's keys are spread over many. */
  private static final long BUFFERED_BYTES_MAX = 32L * ImportBatch.FULL_BYTES;

  /** The source of a restore. */
  interface Extractor {
    /**
     * Restores at least these topics into a data directory, with all their segments. Topics that
     * the backup lacks are left out. Every call must read the same point, and returns it.
     */
    Point extract(Set<String> topics, Path emptyDirectory) throws IOException;
  }

  private final TopicName name;
  private final boolean merges;
  private final RestoreTarget target;
  private final CanceledReminders canceled;
  private final PrintStream err;
  private final ProgressLines progress;
  private final Map<ChannelName, ExtractedTopic> deadLetterTopics = new TreeMap<>();
  private final Map<Integer, Long> positions = new HashMap<>(); // messages so far, by partition
  private ExtractedTopic topic;
  private Point point;
  private MergeProgress stored;
  private Existing layout; // the partitions that receive the messages
  private volatile boolean isPartlyRestored;

  // What the backup contains, with a copy of each message for every channel that needs it.
  private long messages;
  private long bytes;
  private long largestBody;
  private long missing;
  private boolean hasReminders;
  private long ownLetters; // in a dead-letter topic

  private long bufferedBytes;
  private long restoredMessages;
  private long existingMessages;
  private long canceledMessages;
  private long restoredLetters;
  private long existingLetters;

  private TopicRestore(TopicName name, boolean merges, RestoreTarget target, PrintStream err) {
    this.merges = merges;
    this.name = name;
    this.target = target;
    this.canceled = new CanceledReminders(target, name);
    this.err = err;
    this.progress = new ProgressLines(err::println, System::nanoTime);
  }

  static void run(HttpOptions node, String topic, boolean merges, Extractor backup, PrintStream err)
      throws NodeException {
    node.require(TopicName.isValid(topic), "--topic=" + topic + ": not a valid topic name");
    var restore =
        new TopicRestore(new TopicName(topic), merges, new RestoreTarget(node.client(), err), err);
    restore.requireEmpty(); // before the extraction, which can take long
    Thread atExit = new Thread(() -> err.println("interrupted; " + restore.advice()));
    Runtime.getRuntime().addShutdownHook(atExit);
    try {
      restore.run(backup);
    } finally {
      ScratchDirectory.removeHook(atExit);
    }
  }

  private void run(Extractor backup) throws NodeException {
    try (var scratch = new ScratchDirectory(err)) {
      err.printf("extracting topic %s to %s (set TMPDIR to change that)%n", name, scratch.path());
      extract(backup, scratch);
      count();
      requireEmpty();
      Optional<Existing> found = merges ? target.find(name) : Optional.empty();
      stored = new MergeProgress(topic.state().incarnation());
      if (found.isPresent()) {
        inspect(found.get());
      }
      requireRoom(target.store());
      try {
        restore(found);
      } catch (NodeException failure) {
        throw new NodeException(failure.getMessage() + "; " + advice(), failure);
      }
    } catch (IOException failure) {
      throw new NodeException(FileErrors.describe(failure) + "; " + advice(), failure);
    } catch (IllegalStateException | UncheckedIOException unusable) {
      throw new NodeException(unusable.getMessage() + "; " + advice(), unusable);
    }
    report();
  }

  private String advice() {
    return isPartlyRestored
        ? "topic %s is partly restored. To continue, repeat this command with --merge and --at=%s"
            .formatted(name, BackupText.time(point.endedMillis()))
        : "topic %s has received no messages from the backup, so you can repeat this command"
            .formatted(name);
  }

  private void requireEmpty() throws NodeException {
    Optional<Existing> found = merges ? Optional.empty() : target.find(name);
    if (found.isPresent() && found.get().messages() > 0) {
      throw new NodeException(
          ("topic %s already exists and has %s. To keep them and add those of the backup, or to"
                  + " continue an interrupted restore, add --merge")
              .formatted(name, TextTable.count(found.get().messages(), "message")));
    }
    Optional<String> conflict =
        found.filter(any -> topic != null).flatMap(it -> RestoreTarget.conflict(it, topic.state()));
    if (conflict.isPresent()) {
      throw new NodeException(
          "topic %s already exists and %s, unlike in the backup. To accept that, add --merge"
              .formatted(name, conflict.get()));
    }
  }

  /** Finds out what a merge must not store again, and rejects one that could do harm. */
  private void inspect(Existing found) throws NodeException {
    Status status = target.status(name);
    if (status.incarnation() == topic.state().incarnation()) {
      throw new NodeException(
          ("topic %s has not been deleted since this point, so a merge would duplicate its"
                  + " messages. Choose a time before the deletion with --at, or an older backup")
              .formatted(name));
    }
    stored.read(target, name, found, ownLetters > 0, progress);
    layout = found;
    if (stored.earlier().filter(earlier -> !earlier.equals(thisRun())).isPresent()) {
      throw new NodeException(
          ("topic %s has messages from an earlier restore, which this one would duplicate. It can"
                  + " be continued only with --at=%s, the same archive and the same partitions")
              .formatted(name, BackupText.time(stored.earlier().get().pointMillis())));
    }
    isPartlyRestored = stored.earlier().isPresent();
    requireWithinLimits(found);
    if (status.trimmed()) {
      err.printf(
          "warning: topic %s no longer retains all of its messages. Channels that missed those do"
              + " not get them, and any that an earlier run restored may be delivered again%n",
          name);
    }
  }

  /** A topic that the restore has filled would drop its new messages, or reject publishes. */
  private void requireWithinLimits(Existing found) throws NodeException {
    for (Map.Entry<String, String> limit : target.ownLimits(name, topic.state()).entrySet()) {
      long size = RestoreTarget.sizeLimit(limit.getKey(), limit.getValue());
      long needed = remainingBytes();
      if (size > 0 && needed > 0 && found.reaches(limit.getKey(), size - needed)) {
        throw new NodeException(
            "topic %s has %s, but a partition may need %s more; raise or remove that limit"
                .formatted(name, limit, Human.size(needed)));
      }
    }
  }

  /** An estimate that assumes messages of equal size. */
  private long remainingBytes() {
    return Math.round(bytes * (1 - (double) stored.restored() / Math.max(1, messages)));
  }

  private Run thisRun() {
    int plan = Objects.hash(messages, layout.tails().keySet(), layout.keyPartitions());
    return new Run(topic.state().incarnation(), point.endedMillis(), Integer.toUnsignedLong(plan));
  }

  private void extract(Extractor backup, ScratchDirectory scratch)
      throws IOException, NodeException {
    Path directory = scratch.newDirectory();
    point = backup.extract(Set.of(name.value()), directory);
    topic =
        ExtractedTopic.find(directory, name)
            .orElseThrow(
                () ->
                    new NodeException(
                        ("the backup has no topic %s. If it was deleted, choose a time before that"
                                + " with --at, or an older backup")
                            .formatted(name)));
    Set<String> names = new HashSet<>();
    topic.state().channels().forEach(channel -> names.add(deadLetterTopic(channel).value()));
    if (!names.isEmpty()) {
      Path others = scratch.newDirectory();
      var unused = backup.extract(names, others);
      for (ChannelName channel : topic.state().channels()) {
        ExtractedTopic.find(others, deadLetterTopic(channel))
            .filter(found -> found.state().channels().contains(REDRIVE))
            .ifPresent(found -> deadLetterTopics.put(channel, found));
      }
    }
  }

  private TopicName deadLetterTopic(ChannelName channel) {
    return DeadLetterTopic.of(name, channel, topic.state().settings(channel).deadLetterTopic());
  }

  /** The channels, or one empty element if there are none. */
  private List<Optional<ChannelName>> channels() {
    Set<ChannelName> all = topic.state().channels();
    return all.isEmpty() ? List.of(Optional.empty()) : all.stream().map(Optional::of).toList();
  }

  /** Reads everything once, so that most problems are found before anything is changed. */
  private void count() throws IOException, NodeException {
    for (Part part : Part.values()) {
      for (Optional<ChannelName> channel : channels()) {
        for (int partition : topic.state().spec().indexes()) {
          missing += topic.read(partition, channel, part, this::count);
        }
      }
    }
  }

  private void count(Message message, Optional<DeadLetter> letter) {
    ownLetters += letter.isPresent() ? 1 : 0;
    hasReminders |= CanceledReminders.isReminder(message);
    messages++;
    bytes += message.storedBytes();
    largestBody = Math.max(largestBody, message.body().length);
    if (messages % 1000 == 0) {
      progress.show(() -> "found " + messages + " unfinished messages");
    }
  }

  private void requireRoom(StoreInfo store) throws NodeException {
    if (largestBody > Layout.FULL.bodyBytesMax(store.maxMsgSize())) {
      throw new NodeException(
          "topic %s has a message of %d bytes; raise the node's --max-msg-size"
              .formatted(name, largestBody));
    }
    for (Disk disk : store.disks()) {
      long needed = remainingBytes() + Math.min(remainingBytes(), disk.logBytes());
      if (disk.availableBytes().filter(available -> available < needed).isPresent()) {
        throw new NodeException(
            "topic %s needs %s on %s, which has %s above its reserve; free some space"
                .formatted(
                    name,
                    Human.size(needed),
                    disk.name(),
                    Human.size(disk.availableBytes().get())));
      }
    }
  }

  private void restore(Optional<Existing> found) throws IOException, NodeException {
    if (found.isEmpty()) {
      target.create(name, topic.state());
    } else if (stored.earlier().isEmpty()) {
      new TopicMerge(target, name, topic.state(), err).prepare(found.get(), stored);
    } else if (stored.restored() == messages - ownLetters && !target.areLimitsSuspended(name)) {
      return; // an operator may have unpaused the topic since
    }
    if (stored.earlier().isEmpty()) { // otherwise they are complete, and may have been redriven
      restoreDeadLetters();
    }
    layout = target.require(name);
    if (hasReminders) { // a key may have had another partition when it was canceled
      for (int partition : layout.tails().keySet()) {
        canceled.refresh(partition);
      }
    }
    List<String> limits = new ArrayList<>(RestoreTarget.LIMITS);
    if (found.isPresent()) {
      limits.removeAll(target.ownLimits(name, topic.state()).keySet());
    }
    target.suspendLimits(name, limits);
    restore(Part.RELEASED); // an earlier pause would withhold these too
    if (topic.state().paused()) {
      target.pause(name, Optional.empty());
      err.printf("paused topic %s, as in the backup%n", name);
    }
    restore(Part.HELD);
    int schedules = target.addSchedules(name, topic.state());
    if (schedules > 0) {
      err.printf("restored %s%n", TextTable.count(schedules, "schedule"));
    }
    target.applyLimits(name, topic.state(), limits);
  }

  private void restore(Part part) throws IOException, NodeException {
    for (Optional<ChannelName> channel : channels()) {
      for (int partition : topic.state().spec().indexes()) {
        Map<Integer, Batches> all = new TreeMap<>();
        ExtractedTopic.Receiver receiver =
            (message, letter) -> {
              all.computeIfAbsent(route(partition, message), to -> new Batches(name, channel, to))
                  .addOnce(message, letter);
              if (bufferedBytes > BUFFERED_BYTES_MAX) {
                flush(all.values());
              }
            };
        var unused = topic.read(partition, channel, part, receiver);
        flush(all.values());
      }
    }
  }

  private static void flush(Collection<Batches> all) throws NodeException {
    for (Batches each : all) {
      each.flush();
    }
  }

  /** A message stays in its partition, unless that is missing or its key now belongs to another. */
  private int route(int partition, Message message) {
    boolean hasMoved =
        !message.key().isEmpty() && layout.keyPartitions() != topic.state().spec().keyPartitions();
    if (hasMoved && partition != MessageId.OVERFLOW_PARTITION) {
      return TopicSpec.of(layout.keyPartitions()).partitionOf(message.key());
    }
    return layout.tails().containsKey(partition) ? partition : partition % layout.partitions();
  }

  /** A dead-letter topic that still exists keeps its settings and channels. */
  private void restoreDeadLetters() throws IOException, NodeException {
    List<TopicName> toPause = new ArrayList<>();
    for (Map.Entry<ChannelName, ExtractedTopic> each : deadLetterTopics.entrySet()) {
      ExtractedTopic source = each.getValue();
      if (target.find(source.name()).isEmpty()) {
        target.create(source.name(), source.state());
        if (source.state().paused()) {
          toPause.add(source.name());
        }
      }
      restoreDeadLetters(each.getKey(), source);
    }
    for (TopicName each : toPause) {
      target.pause(each, Optional.empty());
    }
  }

  private void restoreDeadLetters(ChannelName channel, ExtractedTopic source)
      throws IOException, NodeException {
    target.createChannel(source.name(), REDRIVE);
    Existing found = target.require(source.name());
    if (found.held() > 0) {
      throw new NodeException(
          "the dead letters in topic %s cannot be compared while it is paused; unpause it"
              .formatted(source.name()));
    }
    Runnable comparing =
        () -> progress.show(() -> "comparing the dead letters of channel " + channel);
    Predicate<DeadLetter> exists = target.deadLetters(name, channel, comparing);
    for (int partition : source.state().spec().indexes()) {
      var batches = new Batches(source.name(), Optional.empty(), partition % found.partitions());
      ExtractedTopic.Receiver receiver =
          (message, letter) -> {
            comparing.run();
            boolean isOwn = letter.filter(it -> isFrom(channel, it)).isPresent();
            if (isOwn && exists.test(letter.get())) {
              existingLetters++;
            } else if (isOwn) {
              batches.add(message, letter);
            }
          };
      for (Part part : Part.values()) {
        missing += source.read(partition, Optional.of(REDRIVE), part, receiver);
      }
      batches.flush();
    }
  }

  /** Several channels and topics can share a dead-letter topic. */
  private boolean isFrom(ChannelName channel, DeadLetter letter) {
    return letter.topic().equals(name.value()) && letter.channel().equals(channel.value());
  }

  private void report() throws NodeException {
    if (stored.earlier().isPresent() && restoredMessages == 0) {
      err.printf("an earlier run has restored all messages of topic %s; none were added%n", name);
    } else {
      reportCounts();
    }
    if (canceledMessages > 0) {
      err.printf(
          "left out %s that clients have canceled or replaced since%n",
          TextTable.count(canceledMessages, "reminder"));
    }
    if (missing > 0) {
      throw NodeException.incomplete(
          "the backup lacks about %s of topic %s or its dead letters; see herald verify --backup"
              .formatted(TextTable.count(missing, "unfinished message"), name));
    }
  }

  private void reportCounts() {
    err.printf(
        "restored topic %s with %s, %s%s and %s%s%n",
        name,
        TextTable.count(topic.state().channels().size(), "channel"),
        TextTable.count(restoredMessages + existingMessages, "unfinished message"),
        existingMessages == 0 ? "" : " (" + existingMessages + " from an earlier run)",
        TextTable.count(restoredLetters + existingLetters, "dead letter"),
        existingLetters == 0 ? "" : " (" + existingLetters + " still existed)");
  }

  /** Collects the messages for one channel and partition, and stores them in their order. */
  private final class Batches {
    private final TopicName to;
    private final Optional<ChannelName> channel;
    private final int partition;
    private final List<Message> batch = new ArrayList<>();
    private boolean areDeadLetters;
    private long batchBytes;
    private long position; // of the batch's last message, among those for its partition

    Batches(TopicName to, Optional<ChannelName> channel, int partition) {
      this.to = to;
      this.channel = channel;
      this.partition = partition;
    }

    void add(Message message, Optional<DeadLetter> letter) throws NodeException {
      if (batchBytes >= ImportBatch.FULL_BYTES || areDeadLetters != letter.isPresent()) {
        flush();
      }
      areDeadLetters = letter.isPresent();
      batch.add(message);
      batchBytes += message.storedBytes();
      bufferedBytes += message.storedBytes();
    }

    /** Like {@link #add}, but skips a message that an earlier run has stored. */
    void addOnce(Message message, Optional<DeadLetter> letter) throws NodeException {
      long next = positions.merge(partition, letter.isPresent() ? 0L : 1L, Long::sum);
      if (letter.map(stored::has).orElse(next <= stored.restoredIn(partition))) {
        existingMessages++;
      } else {
        add(message, letter);
        position = next;
      }
    }

    void flush() throws NodeException {
      if (to.equals(name) && batch.stream().anyMatch(CanceledReminders::isReminder)) {
        canceled.refresh(partition); // clients keep canceling while the restore runs
        int all = batch.size();
        batch.removeIf(each -> canceled.includes(each, CanceledReminders.BEFORE_ALL));
        canceledMessages += all - batch.size();
      }
      if (!batch.isEmpty()) {
        store();
      }
      batch.clear();
      bufferedBytes -= batchBytes;
      batchBytes = 0;
    }

    private void store() throws NodeException {
      Optional<String> label = Optional.empty();
      if (to.equals(name)) {
        isPartlyRestored = true; // also if the outcome is unknown
        label = Optional.of(thisRun().label(partition, position)).filter(any -> !areDeadLetters);
      }
      var all = new ImportBatch(batch, areDeadLetters ? Layout.DEAD_LETTERS : Layout.FULL, true);
      target.append(to, areDeadLetters ? Optional.empty() : channel, partition, label, all);
      if (to.equals(name)) {
        restoredMessages += batch.size();
        progress.show(
            () ->
                "restored %d of %d messages"
                    .formatted(restoredMessages + existingMessages, messages));
      } else {
        restoredLetters += batch.size();
      }
    }
  }
}
