package io.herald.broker.capacity;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.capacity.DiskReserve.Room;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.replicated.status.PeerDisks;
import org.junit.jupiter.api.Test;

class DiskReserveTest {
  private static final long MIB = 1L << 20;
  private static final TopicOrPartition KEY = new TopicOrPartition("orders", 0);
  private static final long GIB = 1L << 30;

  private static final class PlayedDisk implements DiskSpace {
    private final long total;
    private long free;

    PlayedDisk(long total, long free) {
      this.total = total;
      this.free = free;
    }

    @Override
    public long freeBytes() {
      return free;
    }

    @Override
    public long totalBytes() {
      return total;
    }
  }

  private static DiskReserve reserve(long total, long free) {
    return new DiskReserve(new PlayedDisk(total, free), PeerDisks.NONE, 0);
  }

  @Test
  void theDefaultSuitsSmallAndLargeDisks() {
    assertThat(reserve(40 * MIB, 0).own().reserveBytes()).isEqualTo(10 * MIB);
    assertThat(reserve(300 * MIB, 0).own().reserveBytes()).isEqualTo(16 * MIB);
    assertThat(reserve(10 * GIB, 0).own().reserveBytes()).isEqualTo(512 * MIB);
    assertThat(reserve(3000 * GIB, 0).own().reserveBytes()).isEqualTo(GIB);
    assertThat(new DiskReserve(new PlayedDisk(GIB, 0), PeerDisks.NONE, 5).own().reserveBytes())
        .isEqualTo(5);
  }

  @Test
  void messagesAreWrittenUntilOnlyTheSpaceForProgressIsLeft() {
    assertThat(reserve(300 * MIB, 17 * MIB).roomFor(KEY, MIB)).isEqualTo(Room.ENOUGH);
    assertThat(reserve(300 * MIB, 17 * MIB - 1).roomFor(KEY, MIB)).isEqualTo(Room.SHORT);
    assertThat(reserve(300 * MIB, 9 * MIB).roomFor(KEY, MIB)).isEqualTo(Room.SHORT);
    assertThat(reserve(300 * MIB, 9 * MIB - 1).roomFor(KEY, MIB)).isEqualTo(Room.NONE);
    assertThat(reserve(3000 * GIB, 65 * MIB).roomFor(KEY, MIB)).isEqualTo(Room.SHORT);
    assertThat(reserve(3000 * GIB, 65 * MIB - 1).roomFor(KEY, MIB)).isEqualTo(Room.NONE);
  }

  @Test
  void freeSpaceIsRecheckedBeforeTheReserveIsUsedUp() {
    PlayedDisk disk = new PlayedDisk(300 * MIB, 300 * MIB);
    DiskReserve reserve = new DiskReserve(disk, PeerDisks.NONE, 0);
    Room room = Room.ENOUGH;
    while (room == Room.ENOUGH) {
      room = reserve.roomFor(KEY, MIB);
      disk.free -= MIB;
    }
    assertThat(room).isEqualTo(Room.SHORT);
    assertThat(disk.free).isBetween(14 * MIB, 16 * MIB);
  }

  @Test
  void aStoreWithoutADiskIsNeverFull() {
    DiskReserve reserve = new DiskReserve(DiskSpace.UNLIMITED, PeerDisks.NONE, 0);
    assertThat(reserve.roomFor(KEY, GIB)).isEqualTo(Room.ENOUGH);
    assertThat(reserve.roomFor(KEY, GIB)).isEqualTo(Room.ENOUGH);
  }
}
