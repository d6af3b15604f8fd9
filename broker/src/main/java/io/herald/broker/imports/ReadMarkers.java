package io.herald.broker.imports;

import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.Marks.Marker;
import io.herald.protocol.message.MessageBatch;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiPredicate;

/**
 * Reads the cancellations by key in a partition's retained segments; returns {@link Markers}. The
 * partition itself forgets a marker once it has no earlier message left to cancel, but a restore
 * adds such messages. Since data format 9.
 *
 * @param segment the number of the first segment to read, which need not exist
 * @param event the sequence number of the first event to read in that segment, from 1
 */
public record ReadMarkers(int partition, long segment, long event)
    implements PartitionRequest, Retryable {
  private static final int MARKERS_MAX = 2_000;
  private static final long READ_BYTES_MAX = 16 << 20;

  /**
   * The markers that were found, and where to continue.
   *
   * @param isComplete whether the end of the log was reached; continuing then finds later markers
   */
  public record Markers(List<Marker> markers, long nextSegment, long nextEvent, boolean isComplete)
      implements PartitionResult {}

  @Override
  public void handle(PartitionAccess access, ReplyTarget replyTo) {
    List<Segment> left =
        access.extent().segments().stream()
            .filter(each -> each.number() >= segment && !each.isCompacted())
            .filter(each -> !each.archived().loss().isTotal())
            .toList();
    if (left.isEmpty()) {
      replyTo.answer(new Markers(List.of(), segment, event, true));
      return;
    }
    Segment first = left.get(0);
    var page = new Page(first.number() == segment ? event : 1);
    access.when(
        access.history().scanEvents(first, page.nextEvent, page),
        replyTo,
        isAtEnd ->
            replyTo.answer(
                isAtEnd && left.size() > 1
                    ? new Markers(page.markers, first.number() + 1, 1, false)
                    : new Markers(page.markers, first.number(), page.nextEvent, isAtEnd)));
  }

  /** Collects markers until it has found or read enough. Not thread-safe. */
  private static final class Page implements BiPredicate<Long, MessageBatch> {
    private final List<Marker> markers = new ArrayList<>();
    private long nextEvent;
    private long bytes;

    Page(long event) {
      this.nextEvent = event;
    }

    @Override
    public boolean test(Long sequenceNr, MessageBatch batch) {
      markers.addAll(batch.metadata().marks().markers());
      nextEvent = sequenceNr + 1;
      bytes += batch.sizeBytes();
      return markers.size() < MARKERS_MAX && bytes < READ_BYTES_MAX;
    }
  }
}
