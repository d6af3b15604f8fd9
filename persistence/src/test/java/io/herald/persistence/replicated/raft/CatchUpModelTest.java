package io.herald.persistence.replicated.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.journal.StoreChanges;
import io.herald.persistence.journal.StoreChanges.Replica;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.journal.StoreCopy.Page;
import io.herald.persistence.journal.StoreCopy.Position;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Catch-ups between real stores, while the leader's store changes and transfers are interrupted.
 */
class CatchUpModelTest {
  private static final int PAGE_BYTES = 600;

  @TempDir Path directory;
  private final long seed = Long.getLong("seed", new Random().nextLong());
  private final Random random = new Random(seed);
  private final StoreChanges changes = new StoreChanges(random);
  private final List<ByteBuffer> raftLog = new ArrayList<>();
  private Replica leader;
  private Replica follower;
  private int applied; // entries that the follower has

  @BeforeEach
  void open() {
    System.out.println("seed of the catch-ups: -Dseed=" + seed);
    leader = new Replica(directory.resolve("leader"));
    follower = new Replica(directory.resolve("follower"));
  }

  @AfterEach
  void close() {
    leader.close();
    follower.close();
  }

  @Test
  void aFollowerConvergesWhereverItsCatchUpsAreInterrupted() throws IOException {
    for (int round = 0; round < Volume.of(150, 5000); round++) {
      do {
        commit(random.nextInt(30));
        var unused = catchUp(random.nextInt(12), random.nextInt(3));
        applyUpTo(random.nextBoolean() ? applied : random.nextInt(applied, raftLog.size() + 1));
      } while (random.nextInt(3) > 0);
      applyUpTo(raftLog.size());
      assertThat(follower.store().damaged()).as("round " + round).isEmpty();
      assertThat(follower.content()).as("round " + round).isEqualTo(leader.content());
    }
  }

  @Test
  void onlyMissingDataIsFetchedDespiteRepeatedInterruptions() throws IOException {
    List<ByteBuffer> writes = new ArrayList<>();
    for (int i = 0; i < 500; i++) {
      writes.add(changes.nextWrite());
    }
    leader.apply(writes);
    follower.apply(writes.subList(0, 480));
    long missed = writes.subList(480, 500).stream().mapToLong(ByteBuffer::remaining).sum();

    long fetched = 0;
    while (!follower.content().equals(leader.content())) {
      fetched += catchUp(1, 0);
    }
    assertThat(fetched).isEqualTo(missed);
  }

  private void commit(int count) {
    for (int i = 0; i < count; i++) {
      List<ByteBuffer> next = changes.next();
      raftLog.addAll(next);
      leader.apply(next);
    }
  }

  private void applyUpTo(int end) {
    follower.apply(raftLog.subList(applied, end));
    applied = end;
  }

  /** The steps of {@code ReplicaStateMachine.catchUpFrom}; returns the number of bytes fetched. */
  private long catchUp(int pagesMax, int commitsPerPage) throws IOException {
    int index = raftLog.size();
    commit(commitsPerPage);
    List<String> ids = leader.store().ids();
    Set<String> obsolete = ReplicaStateMachine.allIds(follower.store(), id -> !ids.contains(id));
    obsolete.forEach(id -> follower.store().purgeHere(id).join());
    var catchUp =
        new CatchUp(
            follower.store(),
            new CatchUp.Source() {
              private int pages;

              @Override
              public Page read(List<Position> positions) throws IOException {
                if (pages++ == pagesMax) {
                  throw new IOException("interrupted");
                }
                commit(commitsPerPage);
                return StoreCopy.read(leader.store(), positions, PAGE_BYTES);
              }

              @Override
              public void verify(String id) {}
            });
    try {
      catchUp.fetch(ids);
      applied = index;
    } catch (IOException | CompletionException interrupted) {
      assertThat(interrupted).hasMessageMatching(".*(interrupted|was deleted in the meantime)");
    }
    return catchUp.bytes();
  }
}
