package io.herald.apps.backup;

import io.herald.apps.api.NodeException;
import io.herald.broker.delivery.CanceledKeys;
import io.herald.broker.imports.ImportBatch.Message;
import io.herald.broker.imports.ReadMarkers.Markers;
import io.herald.protocol.name.TopicName;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The reminders that clients have canceled or replaced in a topic that is being restored. A marker
 * cancels only earlier messages, so the restore itself must leave out those that it would store
 * after their marker.
 */
final class CanceledReminders {
  /** The offset of a message of the backup, which is older than any marker. */
  static final long BEFORE_ALL = 0;

  private static final Markers START = new Markers(List.of(), 0, 1, false);

  private final RestoreTarget target;
  private final TopicName topic;
  private final CanceledKeys keys = new CanceledKeys();
  private final Map<Integer, Markers> lastPages = new HashMap<>();

  CanceledReminders(RestoreTarget target, TopicName topic) {
    this.target = target;
    this.topic = topic;
  }

  /** Whether a cancellation by key applies to this message; it does not to a retry. */
  static boolean isReminder(Message message) {
    return message.dueMillis() > 0
        && !message.key().isEmpty()
        && message.origin().filter(origin -> origin.failures() > 0).isEmpty();
  }

  /** Reads a partition's markers that are new since the last call. */
  void refresh(int partition) throws NodeException {
    Markers page = lastPages.getOrDefault(partition, START);
    do {
      page = target.markers(topic, partition, page.nextSegment(), page.nextEvent());
      page.markers().forEach(each -> keys.add(each.key(), each.before()));
    } while (!page.isComplete());
    lastPages.put(partition, page);
  }

  /** Whether a marker that has been read cancels a message with this original offset. */
  boolean includes(Message message, long offset) {
    return isReminder(message) && keys.cancels(message.key(), offset);
  }
}
