package io.herald.broker.reminder;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.CanceledKeys;
import io.herald.broker.part.FakeHost;
import io.herald.broker.part.PartitionPart;
import io.herald.broker.part.PartitionPartContract;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.MessageBatch.BatchMetadata.DedupKeys;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class StoredMarksPartTest extends PartitionPartContract<StoredMarks> {
  private static final int MARKERS = 2 * MarkerBlocks.MARKERS_MIN;

  private CanceledKeys canceled;
  private int keys;

  @Override
  protected StoredMarks create() {
    canceled = new CanceledKeys();
    return new StoredMarks(host, canceled);
  }

  @Override
  protected void giveWork() {
    cancel(MARKERS);
    host.seal();
  }

  @Override
  protected long chargedBytes() {
    return HeapBudget.KEYS.of("the markers of topic " + host.id.topic()).ownBytes();
  }

  private void cancel(int count) {
    List<Marks.Marker> markers = new ArrayList<>();
    for (int n = 0; n < count; n++) {
      markers.add(new Marks.Marker(host.tail(), "k" + keys++));
    }
    host.store(1, DedupKeys.NONE, Marks.of(markers));
  }

  @Test
  void markersAreRecoveredFromBlocksTheManifestAndTheOpenSegment() {
    giveWork();
    host.settle();
    cancel(10);
    assertThat(host.seal()).first().isInstanceOf(ManifestEvent.MarksKept.class);
    cancel(1);

    restart();
    host.settle();
    assertThat(host.blocks).hasSize(1);
    assertThat(host.manifest().marks().markerCount()).isEqualTo(10);
    assertThat(canceled.size()).isEqualTo(MARKERS + 11);
    assertThat(chargedBytes()).isPositive();
    assertThat(part.activity()).isEqualTo(PartitionPart.Activity.RESIDENT);
  }

  @Test
  void anUnreadableBlockDelaysTheStart() {
    giveWork();
    host.settle();
    host.failsStore = true;
    restart();
    host.settle();
    assertThat(host.isDown()).isTrue();
    assertThat(host.unreadable).containsOnly(FakeHost.FAILURE);

    host.failsStore = false;
    host.step();
    assertThat(host.isDown()).isFalse();
    assertThat(canceled.size()).isEqualTo(MARKERS);
  }
}
