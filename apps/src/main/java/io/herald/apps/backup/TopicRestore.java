package io.herald.apps.backup;

import static io.herald.protocol.deadletter.DeadLetterTopic.REDRIVE;

import io.herald.apps.api.HttpOptions;
import io.herald.apps.api.NodeException;
import io.herald.apps.backup.ExtractedTopic.Part;
import io.herald.apps.backup.RestoreTarget.Existing;
import io.herald.apps.text.Human;
import io.herald.apps.text.TextTable;
import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportBatch.Layout;
import io.herald.broker.imports.ImportBatch.Message;
import io.herald.broker.imports.ImportService.Disk;
import io.herald.broker.imports.ImportService.StoreInfo;
import io.herald.common.text.ProgressLines;
import io.herald.persistence.journal.FileErrors;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * {@code herald restore --topic}: puts one topic of a backup into a running node or cluster.
 *
 * <pre>
 *   extract ─► count and check ─► create the topic ─► dead letters ─► each channel's messages
 *           ─► pause ─► held messages ─► limits
 * </pre>
 *
 * <p>Until the first message of the topic is stored, an interrupted run can simply be repeated.
 * After that, the topic must be deleted first. Dead letters outlive their channel's topic, so only
 * those that do not already wait for a redrive are added.
 */
final class TopicRestore {
  /** The source of a restore. */
  interface Extractor {
    /**
     * Restores at least these topics into a data directory, with all their segments. Topics that
     * the backup lacks are left out. Every call must read the same point.
     */
    void extract(Set<String> topics, Path emptyDirectory) throws IOException;
  }

  private final TopicName name;
  private final RestoreTarget target;
  private final PrintStream err;
  private final ProgressLines progress;
  private final Map<ChannelName, ExtractedTopic> deadLetterTopics = new TreeMap<>();
  private ExtractedTopic topic;
  private volatile boolean isPartlyRestored;

  // What the backup contains, with a copy of each message for every channel that needs it.
  private long messages;
  private long bytes;
  private long largestBody;
  private long missing;

  private long restoredMessages;
  private long restoredLetters;
  private long existingLetters;

  private TopicRestore(TopicName name, RestoreTarget target, PrintStream err) {
    this.name = name;
    this.target = target;
    this.err = err;
    this.progress = new ProgressLines(err::println, System::nanoTime);
  }

  static void run(HttpOptions node, String topic, Extractor backup, PrintStream err)
      throws NodeException {
    node.require(TopicName.isValid(topic), "--topic=" + topic + ": not a valid topic name");
    var restore =
        new TopicRestore(new TopicName(topic), new RestoreTarget(node.client(), err), err);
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
      requireRoom(target.store());
      requireEmpty();
      try {
        restore();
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
        ? "topic %s is partly restored. Run herald topic delete %s, and then repeat this command"
            .formatted(name, name)
        : "topic %s has received no messages, so you can repeat this command".formatted(name);
  }

  private void requireEmpty() throws NodeException {
    Optional<Existing> found = target.find(name);
    if (found.isPresent() && found.get().messages() > 0) {
      throw new NodeException(
          ("topic %s already exists and has %s. Stop its publishers, let its channels finish the"
                  + " new messages, run herald topic delete %s, and repeat this command. If the"
                  + " messages are from an interrupted restore, just delete the topic")
              .formatted(name, TextTable.count(found.get().messages(), "message"), name));
    }
    Optional<String> conflict =
        found.filter(any -> topic != null).flatMap(it -> RestoreTarget.conflict(it, topic.state()));
    if (conflict.isPresent()) {
      throw new NodeException(
          ("topic %s already exists and %s, unlike in the backup. Stop its clients, which would"
                  + " create it again, run herald topic delete %s, and repeat this command")
              .formatted(name, conflict.get(), name));
    }
  }

  private void extract(Extractor backup, ScratchDirectory scratch)
      throws IOException, NodeException {
    Path directory = scratch.newDirectory();
    backup.extract(Set.of(name.value()), directory);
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
      backup.extract(names, others);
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
          missing += topic.read(partition, channel, part, (message, letter) -> count(message));
        }
      }
    }
  }

  private void count(Message message) {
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
      long needed = bytes + Math.min(bytes, disk.logBytes());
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

  private void restore() throws IOException, NodeException {
    target.create(name, topic.state());
    restoreDeadLetters();
    target.suspendLimits(name);
    restore(Part.RELEASED); // an earlier pause would withhold these too
    if (topic.state().paused()) {
      target.pause(name, Optional.empty());
    }
    restore(Part.HELD);
    target.applyLimits(name, topic.state());
  }

  private void restore(Part part) throws IOException, NodeException {
    for (Optional<ChannelName> channel : channels()) {
      for (int partition : topic.state().spec().indexes()) {
        var batches = new Batches(name, channel, partition);
        var unused = topic.read(partition, channel, part, batches::add);
        batches.flush();
      }
    }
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
    Existing found =
        target
            .find(source.name())
            .orElseThrow(() -> new NodeException("topic " + source.name() + " was deleted"));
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
    err.printf(
        "restored topic %s with %s, %s and %s%s%n",
        name,
        TextTable.count(topic.state().channels().size(), "channel"),
        TextTable.count(restoredMessages, "unfinished message"),
        TextTable.count(restoredLetters + existingLetters, "dead letter"),
        existingLetters == 0 ? "" : " (" + existingLetters + " still existed)");
    if (missing > 0) {
      throw NodeException.incomplete(
          "the backup lacks about %s of topic %s or its dead letters; see herald verify --backup"
              .formatted(TextTable.count(missing, "unfinished message"), name));
    }
  }

  /** Collects the messages for one channel and partition, and stores them in their order. */
  private final class Batches {
    private final TopicName to;
    private final Optional<ChannelName> channel;
    private final int partition;
    private final List<Message> batch = new ArrayList<>();
    private boolean areDeadLetters;
    private long batchBytes;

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
    }

    void flush() throws NodeException {
      if (batch.isEmpty()) {
        return;
      }
      if (to.equals(name)) {
        isPartlyRestored = true; // also if the outcome is unknown
      }
      var all = new ImportBatch(batch, areDeadLetters ? Layout.DEAD_LETTERS : Layout.FULL);
      target.append(to, areDeadLetters ? Optional.empty() : channel, partition, all);
      if (to.equals(name)) {
        restoredMessages += batch.size();
        progress.show(() -> "restored %d of %d messages".formatted(restoredMessages, messages));
      } else {
        restoredLetters += batch.size();
      }
      batch.clear();
      batchBytes = 0;
    }
  }
}
