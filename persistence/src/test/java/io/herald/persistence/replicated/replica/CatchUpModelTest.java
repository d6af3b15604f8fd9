package io.herald.persistence.replicated.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.journal.StoreChanges;
import io.herald.persistence.journal.StoreChanges.Replica;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.journal.StoreCopy.Page;
import io.herald.persistence.journal.StoreCopy.Position;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.stream.Stream;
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
  private final long seed = Seeds.first();
  private final Random random = new Random(seed);
  private final StoreChanges changes = new StoreChanges(random);
  private final List<ByteBuffer> raftLog = new ArrayList<>();
  private Replica leader;
  private Replica follower;
  private int applied; // entries that the follower has
  private int damagedPercent; // of the parts of files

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
    for (int round = 0; round < Volume.of(10, 50, 5000); round++) {
      do {
        commit(random.nextInt(30));
        compressAny(leader);
        compressAny(follower);
        damagedPercent = random.nextInt(20);
        var unused = catchUp(random.nextInt(12), random.nextInt(3));
        applyUpTo(random.nextBoolean() ? applied : random.nextInt(applied, raftLog.size() + 1));
      } while (random.nextInt(3) > 0);
      applyUpTo(raftLog.size());
      assertThat(follower.store().damaged()).as("round " + round).isEmpty();
      assertThat(follower.content()).as("round " + round).isEqualTo(leader.content());
    }
  }

  @Test
  void eventsThatAReplayedDeletionRemovedFromANewerLogAreFetchedAgain() throws IOException {
    leader.apply(Stream.generate(() -> changes.write("log")).limit(3).toList());
    var unused = catchUp(Integer.MAX_VALUE, 0);
    follower.apply(List.of(StoreChanges.deletion("log", 1)));

    unused = catchUp(Integer.MAX_VALUE, 0);

    assertThat(follower.content()).isEqualTo(leader.content());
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
      fetched += catchUp(1, 0).bytes();
    }
    assertThat(fetched).isEqualTo(missed);
  }

  @Test
  void compressedFilesAreFetchedAsTheyAreAndCountWithTheirOriginalSize() throws IOException {
    writeCompressed(100);

    CatchUp done = catchUp(Integer.MAX_VALUE, 0);

    List<String> ids = leader.store().ids();
    long original = StoreCopy.originalBytes(leader.store(), ids);
    assertThat(follower.content()).isEqualTo(leader.content());
    assertThat(done.bytes()).isEqualTo(diskBytes(leader)).isEqualTo(diskBytes(follower));
    assertThat(done.originalBytes())
        .as("each part is rounded down")
        .isBetween(original - 200, original);
  }

  @Test
  void anInterruptionCostsAtMostTheCurrentFile() throws IOException {
    writeCompressed(100);
    var unused = catchUp(random.nextInt(12, 24), 0); // a file has at most eight parts
    long kept = diskBytes(follower);

    assertThat(kept).isPositive();
    assertThat(directory.resolve("follower/trash")).isEmptyDirectory();
    assertThat(catchUp(Integer.MAX_VALUE, 0).bytes()).isEqualTo(diskBytes(leader) - kept);
  }

  @Test
  void aDamagedLogIsReplacedWithCompressedFiles() throws IOException {
    writeCompressed(100);
    applyUpTo(raftLog.size());
    follower.store().ids().forEach(id -> follower.store().markIncomplete(id, 0));

    assertThat(catchUp(Integer.MAX_VALUE, 0).bytes()).isEqualTo(diskBytes(leader));
    assertThat(follower.content()).isEqualTo(leader.content());
  }

  @Test
  void aDamagedFileIsFetchedAsEvents() throws IOException {
    writeCompressed(100);
    damagedPercent = 100;

    assertThat(catchUp(Integer.MAX_VALUE, 0).originalBytes())
        .isEqualTo(raftLog.stream().mapToLong(ByteBuffer::remaining).sum());
    assertThat(follower.content()).isEqualTo(leader.content());
  }

  private static long diskBytes(Replica replica) throws IOException {
    return StoreCopy.diskBytes(replica.store(), replica.store().ids());
  }

  private void writeCompressed(int count) throws IOException {
    Stream.generate(changes::nextWrite).limit(count).forEach(raftLog::add);
    leader.apply(raftLog);
    for (String id : leader.store().ids()) {
      leader.compress(id);
    }
  }

  private void compressAny(Replica replica) throws IOException {
    for (String id : replica.store().ids().stream().sorted().toList()) {
      if (random.nextInt(4) == 0 && !replica.store().damaged().containsKey(id)) {
        replica.compress(id);
      }
    }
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

  /** The steps of {@code CatchUpRunner.catchUpFrom}. */
  private CatchUp catchUp(int pagesMax, int commitsPerPage) throws IOException {
    int index = raftLog.size();
    commit(commitsPerPage);
    List<String> ids = leader.store().ids();
    Set<String> obsolete = RunningReplica.allIds(follower.store(), id -> !ids.contains(id));
    obsolete.forEach(id -> follower.store().purgeHere(id).join());
    var catchUp = new CatchUp(follower.store(), new Leader(pagesMax, commitsPerPage));
    try {
      catchUp.fetch(ids);
      applied = index;
    } catch (IOException | UncheckedIOException | CompletionException interrupted) {
      assertThat(interrupted).hasMessageMatching(".*(interrupted|was deleted in the meantime)");
    }
    return catchUp;
  }

  private final class Leader implements CatchUp.Source {
    private final int commitsPerPage;
    private int pagesLeft;

    Leader(int pagesMax, int commitsPerPage) {
      this.pagesLeft = pagesMax;
      this.commitsPerPage = commitsPerPage;
    }

    private void beforePage() throws IOException {
      if (pagesLeft-- == 0) {
        throw new IOException("interrupted");
      }
      commit(commitsPerPage);
    }

    @Override
    public Page read(List<Position> positions, boolean takesFiles) throws IOException {
      beforePage();
      return StoreCopy.read(leader.store(), positions, takesFiles, PAGE_BYTES);
    }

    @Override
    public ByteBuffer readFile(StoreCopy.FileOffer file, long offset) throws IOException {
      beforePage();
      ByteBuffer part =
          StoreCopy.readFile(leader.store(), file.first(), file.end(), offset, PAGE_BYTES);
      if (part.hasRemaining() && random.nextInt(100) < damagedPercent) {
        int at = random.nextInt(part.remaining());
        part.put(at, (byte) ~part.get(at));
      }
      return part;
    }

    @Override
    public void verify(String id) {}
  }
}
