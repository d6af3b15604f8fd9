package io.herald.apps.backup;

import io.herald.apps.api.NodeException;
import io.herald.apps.backup.RestoreTarget.Page;
import io.herald.broker.imports.ImportBatch;
import io.herald.broker.imports.ImportBatch.Layout;
import io.herald.broker.imports.ImportBatch.Message;
import io.herald.config.OrderBy;
import io.herald.http.response.MessageResponse;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.Origins.Origin;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Gives a channel the messages that were published after its topic had been created again, but
 * before its consumers had created the channel again. It gets copies, because a rewind would also
 * redeliver what it has finished since.
 */
record MissedMessages(
    RestoreTarget target,
    TopicName topic,
    TopicState backup,
    MergeProgress progress,
    CanceledReminders canceled) {

  /** Serves all channels of the backup in one partition, and returns the number of copies. */
  long copy(int partition) throws NodeException {
    long copies = 0;
    Set<ChannelName> late = new TreeSet<>(backup.channels());
    for (long from = 0; !late.isEmpty() && from != Page.END; ) {
      Page page = target.page(topic, partition, from, false);
      List<MessageResponse> forAll =
          page.messages().stream().filter(each -> each.onlyFor().isEmpty()).toList();
      if (!forAll.isEmpty()) {
        late.retainAll(target.startingAfter(topic, forAll.get(0).id()));
      }
      for (ChannelName channel : List.copyOf(late)) {
        int count = countMissed(channel, forAll);
        copies += copy(partition, channel, forAll.subList(0, count));
        if (count < forAll.size()) {
          late.remove(channel);
        }
      }
      from = page.next();
    }
    return copies;
  }

  private int countMissed(ChannelName channel, List<MessageResponse> messages)
      throws NodeException {
    int missed = 0;
    for (int most = messages.size(); missed < most; ) {
      int middle = (missed + most) >>> 1;
      if (target.startingAfter(topic, messages.get(middle).id()).contains(channel)) {
        missed = middle + 1;
      } else {
        most = middle;
      }
    }
    return missed;
  }

  /** A search shows due times and publishers, but only the frames have the exact headers. */
  private long copy(int partition, ChannelName channel, List<MessageResponse> missed)
      throws NodeException {
    NavigableMap<Long, MessageResponse> left = new TreeMap<>();
    missed.forEach(each -> left.put(each.offset(), each));
    left.headMap(progress.lastMissed(partition, channel), true).clear();
    long copies = 0;
    while (!left.isEmpty()) {
      byte[] frames = target.frames(topic, partition, left.firstKey());
      canceled.refresh(partition);
      List<Message> batch = new ArrayList<>();
      long last = left.firstKey();
      long bytes = 0;
      for (int at = 0;
          at < frames.length && bytes < ImportBatch.FULL_BYTES;
          at = MessageFrame.next(frames, at)) {
        MessageResponse found = left.get(MessageId.offset(MessageFrame.id(frames, at)));
        if (found != null) {
          Message copy = message(frames, at, found, channel);
          if (!canceled.includes(copy, found.offset())) {
            batch.add(copy);
            bytes += copy.storedBytes();
          }
          last = found.offset();
        }
      }
      if (!batch.isEmpty()) { // otherwise, they are canceled, or retention has just deleted one
        String label = MergeProgress.missedLabel(partition, last, channel);
        var all = new ImportBatch(batch, Layout.FULL, true);
        target.append(topic, Optional.of(channel), partition, Optional.of(label), all);
      }
      copies += batch.size();
      left.headMap(last, true).clear();
    }
    return copies;
  }

  private Message message(byte[] frames, int at, MessageResponse found, ChannelName channel) {
    int from = at + MessageFrame.HEADER_BYTES;
    ByteBuffer rest = ByteBuffer.wrap(frames, from, MessageFrame.next(frames, at) - from);
    var extras = MessageFrame.Extras.read(MessageFrame.type(frames, at), rest);
    byte[] body = new byte[rest.remaining()];
    rest.get(body);
    String publisher =
        found.publisherClientId().orElse(PublishMetadata.of(found.publishedBy()).publisherName());
    boolean isByPublisher = backup.orderBy(channel).kind() == OrderBy.Kind.PUBLISHER;
    long dueMillis = found.scheduledFor().map(Instant::toEpochMilli).orElse(0L);
    long ttlFromMillis = Math.max(found.publishedAt().toEpochMilli(), dueMillis);
    return new Message(
        MessageFrame.timestampNanos(frames, at),
        body,
        dueMillis,
        extras.key(),
        isByPublisher ? Headers.withPublisher(extras.headers(), publisher) : extras.headers(),
        Optional.of(new Origin(found.timestamp(), ttlFromMillis, 0, 0)));
  }
}
