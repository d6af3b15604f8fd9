package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Assignment;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.raft.GroupState;
import io.herald.persistence.replicated.raft.Proposal;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** The state is stored and read back after each entry, as if the node restarted. */
class GroupStateTest {
  private static final String KEY = "partition|orders/0";
  private static final String SEGMENT = "segment|orders|1|0|1";
  private static final String MANIFEST = "manifest|orders|1|0";
  private static final Endpoint NODE = Endpoint.parse("10.0.0.1:4550");
  private static final byte WRITE = 0;
  private static final byte PURGE = 4;
  private static final byte LEASE = -1;
  private static final long TERM = 3;

  private final List<ClusterMap> maps = new ArrayList<>();
  private GroupState state = new GroupState();

  @Test
  void aProposalIsAppliedOnlyInItsTerm() throws IOException {
    assertThat(applies(TERM - 1, ByteBuffer.wrap(bytes(WRITE, SEGMENT)))).isFalse();
    assertThat(applies(TERM, ByteBuffer.wrap(bytes(WRITE, SEGMENT)))).isTrue();
    var map =
        new ClusterMap(
            4, List.of(), List.of(), new Assignment(1, List.of(), List.of(List.of(NODE)), 4));
    assertThat(applies(TERM - 1, GroupState.mapChange(map))).isFalse();
    assertThat(applies(TERM, GroupState.mapChange(map))).isTrue();
    assertThat(maps).containsExactly(map);
  }

  @Test
  void legacyEntriesAreFencedByTheirWriterRows() throws IOException {
    assertThat(appliesLegacy(1, 1, WRITE, SEGMENT)).as("without a writer").isFalse();
    assertThat(appliesLegacy(1, 5, LEASE, "WRITER", KEY, 10L)).isTrue();
    assertThat(appliesLegacy(2, 1, LEASE, "WRITER", KEY, 9L)).isTrue();
    assertThat(appliesLegacy(2, 9, WRITE, SEGMENT)).as("from an older epoch").isFalse();
    assertThat(appliesLegacy(1, 4, PURGE, SEGMENT)).as("from before the fence").isFalse();
    assertThat(appliesLegacy(1, 6, WRITE, SEGMENT)).isTrue();
    assertThat(appliesLegacy(1, 7, PURGE, MANIFEST)).isTrue();
    assertThat(appliesLegacy(1, 8, WRITE, SEGMENT)).as("after the deletion").isFalse();
    assertThat(appliesLegacy(1, 7, PURGE, MANIFEST)).as("resent").isTrue();
  }

  @Test
  void aLegacyTableKeepsItsWritersUntilTheFirstNewEntry() throws IOException {
    String node = NODE.toString();
    Object[] sessions = {1, "session", 17L};
    Object[] owners = {2, KEY, 10L, "session", node, 0L, "leaving"};
    Object[] writers = {Integer.MIN_VALUE + 1, KEY, 10L, 1L, 5L};
    state = GroupState.of(bytes(sessions, owners, writers));
    assertThat(appliesLegacy(2, 6, WRITE, SEGMENT)).isFalse();
    assertThat(appliesLegacy(1, 6, WRITE, SEGMENT)).isTrue();

    assertThat(appliesLegacy(1, 7, LEASE, "FORGET", node, 0L, "leaving")).isTrue();
    assertThat(appliesLegacy(1, 8, LEASE, "CHANGE", KEY, (byte) 0, 11L, "session")).isTrue();
    assertThat(appliesLegacy(1, 9, LEASE, "CHANGE", node, (byte) 0, 0L, "leaving")).isTrue();

    assertThat(applies(TERM, ByteBuffer.wrap(bytes(WRITE, SEGMENT)))).isTrue();
    assertThat(state.toBytes()).isEqualTo(new GroupState().toBytes());
  }

  private boolean applies(long term, ByteBuffer bytes) throws IOException {
    var change = new Proposal.Change(1, bytes, 0, new CompletableFuture<>());
    return applies(new Proposal(term, List.of(change)).getContent().asReadOnlyByteBuffer());
  }

  private boolean applies(ByteBuffer entry) throws IOException {
    List<CompletableFuture<?>> results =
        state.apply(
            TERM,
            entry,
            change -> CompletableFuture.completedFuture(Done.getInstance()),
            maps::add);
    state = GroupState.of(state.toBytes());
    return !results.get(0).isCompletedExceptionally();
  }

  private boolean appliesLegacy(long run, long number, Object... change) throws IOException {
    return applies(ByteBuffer.wrap(bytes(run, number, bytes(change).length, change)));
  }

  private static byte[] bytes(Object... fields) throws IOException {
    var bytes = new ByteArrayOutputStream();
    var out = new DataOutputStream(bytes);
    for (Object field : fields) {
      if (field instanceof String text) {
        out.writeUTF(text);
      } else if (field instanceof Long number) {
        out.writeLong(number);
      } else if (field instanceof Integer number) {
        out.writeInt(number);
      } else if (field instanceof Byte number) {
        out.writeByte(number);
      } else {
        out.write(bytes((Object[]) field));
      }
    }
    return bytes.toByteArray();
  }
}
