package io.herald.apps.backup;

import static io.herald.protocol.deadletter.DeadLetterTopic.REDRIVE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.herald.apps.api.NodeException;
import io.herald.apps.backup.ExtractedTopic.Part;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.journal.OfflineLog;
import io.herald.persistence.journal.RecordFollower.Stored;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState.MessagesAppended;
import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * A topic in a restored directory, as {@code herald restore --topic} reads it. That is much cheaper
 * than starting a node.
 */
public final class OfflineTopic {
  private static final MessagesAppended.Serializer BATCHES = new MessagesAppended.Serializer();

  /** The text of all stored batches, whether their messages are finished or not. */
  public final List<String> batches = new ArrayList<>();

  /** The segments that lack messages, and the cursors that are ahead of their messages. */
  public final List<String> incomplete = new ArrayList<>();

  /** The cursors that need removed messages, which a node would report as lost. */
  public final List<String> outdated = new ArrayList<>();

  private final ExtractedTopic topic;

  private OfflineTopic(ExtractedTopic topic) throws IOException {
    this.topic = topic;
    for (int index : topic.state().spec().indexes()) {
      read(new PartitionId(topic.name(), topic.state().incarnation(), index));
    }
  }

  /** Empty if the directory lacks the topic, or it was deleted. */
  public static Optional<OfflineTopic> find(Path directory, String name) throws IOException {
    Optional<ExtractedTopic> found = ExtractedTopic.find(directory, new TopicName(name));
    return found.isEmpty() ? Optional.empty() : Optional.of(new OfflineTopic(found.get()));
  }

  private void read(PartitionId id) throws IOException {
    ManifestState manifest = topic.manifest(id);
    OffsetRanges present = manifest.lostOffsets().union(manifest.restores().gaps());
    long tail = manifest.firstOffset();
    for (Segment segment : manifest.segments()) {
      OffsetRanges found = read(id, segment);
      if (!segment.isOpen() && found.offsetCount() < segment.readableCount()) {
        incomplete.add("segment %d of %s has only %s".formatted(segment.number(), id, found));
      }
      present = present.union(found);
      tail = segment.isOpen() ? segment.baseOffset() : segment.endOffset();
    }
    tail = Math.max(tail, present.isEmpty() ? 0 : present.end(present.rangeCount() - 1));
    for (ChannelName channel : manifest.channels().keySet()) {
      CursorState cursor = topic.cursor(id, manifest, channel);
      long from = Math.min(tail, Math.max(cursor.ackFloor(), manifest.droppedTo()));
      OffsetRanges removed = cursor.acked().union(present).gapsWithin(from, tail);
      if (has(channel.value()) && !removed.isEmpty()) {
        outdated.add("%s of %s needs the removed offsets %s".formatted(channel, id, removed));
      }
      if (has(channel.value()) && cursor.readTo() > tail) {
        incomplete.add("%s of %s has read past its end at %d".formatted(channel, id, tail));
      }
    }
  }

  private OffsetRanges read(PartitionId id, Segment segment) throws IOException {
    OffsetRanges found = OffsetRanges.EMPTY;
    try (var log = new OfflineLog(topic.directory(), id.segmentPersistenceId(segment.number()))) {
      for (Stored event = log.next(); event != null; event = log.next()) {
        Object decoded = BATCHES.fromBinary(event.payload().array(), event.manifest());
        MessageBatch batch = ((MessagesAppended) decoded).batch();
        found = found.union(OffsetRanges.of(batch.baseOffset(), batch.endOffset()));
        batches.add(new String(batch.bytes(), ISO_8859_1));
      }
    }
    return found;
  }

  public boolean has(String channel) {
    return topic.state().channels().contains(new ChannelName(channel));
  }

  /** The bodies that a channel has not finished. If it does not exist, the topic's held ones. */
  public List<String> unfinished(String channel) throws IOException {
    List<String> bodies = new ArrayList<>();
    read(channel, (message, letter) -> bodies.add(new String(message.body(), ISO_8859_1)));
    return bodies;
  }

  /** The dead letters that have not been redriven. */
  public List<DeadLetter> deadLetters() throws IOException {
    List<DeadLetter> letters = new ArrayList<>();
    read(REDRIVE.value(), (message, letter) -> letter.ifPresent(letters::add));
    return letters;
  }

  private void read(String name, ExtractedTopic.Receiver receiver) throws IOException {
    Optional<ChannelName> channel = Optional.of(name).filter(this::has).map(ChannelName::new);
    try {
      for (int partition : topic.state().spec().indexes()) {
        for (Part part : Part.values()) {
          var unused = topic.read(partition, channel, part, receiver);
        }
      }
    } catch (NodeException impossible) {
      throw new AssertionError(impossible);
    }
  }
}
