package io.herald.broker.dedup;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.DedupWindow;
import io.herald.broker.part.FakeHost;
import io.herald.broker.part.PartitionPart;
import io.herald.broker.part.PartitionPartContract;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.Marks;
import io.herald.protocol.message.MessageBatch.BatchMetadata.DedupKeys;
import io.herald.testkit.Await;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class StoredKeysPartTest extends PartitionPartContract<StoredKeys> {
  private static final int KEYS = 2000;

  private long windowMillis = 600_000;
  private DedupWindow window;
  private int published;

  @Override
  protected StoredKeys create() {
    window = new DedupWindow(() -> windowMillis, () -> 100, age -> true, 1);
    return new StoredKeys(host, window);
  }

  @Override
  protected void giveWork() {
    publish(KEYS);
  }

  @Override
  protected long chargedBytes() {
    return HeapBudget.KEYS.of(host.id.topic()).ownBytes();
  }

  private void publish(int count) {
    List<DedupKeys.Entry> entries = new ArrayList<>();
    for (int n = 0; n < count; n++) {
      entries.add(new DedupKeys.Entry(host.tail() + n, DedupKey.of("k" + published++)));
    }
    entries.forEach(each -> window.add(each.key(), each.offset(), NodeClock.millis()));
    host.store(count, new DedupKeys(entries, 0), Marks.NONE);
  }

  @Test
  void keysAreRecoveredFromBlocksTheManifestAndTheOpenSegment() {
    publish(KEYS);
    host.settle();
    publish(10);
    assertThat(host.seal()).last().isInstanceOf(ManifestEvent.PublishKeysKept.class);
    publish(1);

    restart();
    host.settle();
    assertThat(host.blocks).hasSize(1);
    assertThat(host.manifest().keys().size()).isEqualTo(10);
    assertThat(window.size()).isEqualTo(KEYS + 11);
    assertThat(chargedBytes()).isPositive();
    assertThat(part.activity()).isEqualTo(PartitionPart.Activity.RESIDENT);
  }

  @Test
  void aBlockWhoseFsyncFailsIsNotListed() {
    host.failsSyncs = true;
    publish(KEYS);
    host.settle();
    assertThat(host.blocks).hasSize(1);
    assertThat(host.manifest().keyBlocks().all()).isEmpty();
  }

  @Test
  void anUnreadableBlockDelaysTheStartOnlyUntilItHasExpired() {
    publish(KEYS);
    host.settle();
    host.failsStore = true;
    restart();
    host.settle();
    assertThat(host.isDown()).isTrue();
    assertThat(host.unreadable).containsOnly(FakeHost.FAILURE);

    windowMillis = 1;
    long written = host.manifest().keyBlocks().all().get(0).lastMillis();
    Await.until("the block has expired", NodeClock::millis, now -> now > written + 1);
    host.step();
    assertThat(host.isDown()).isFalse();

    host.failsStore = false;
    part.housekeep(NodeClock.millis());
    host.settle();
    assertThat(host.blocks).isEmpty();
    assertThat(part.activity()).isEqualTo(PartitionPart.Activity.IDLE);
  }
}
