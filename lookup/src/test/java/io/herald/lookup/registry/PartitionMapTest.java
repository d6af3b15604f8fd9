package io.herald.lookup.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.lookup.registry.Directory.TopicResponse;
import io.herald.lookup.registry.PartitionMap.Listing;
import io.herald.lookup.registry.PartitionMap.Partitions;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PartitionMapTest {
  private static final ProducerInfo A = node("a");
  private static final ProducerInfo B = node("b");
  private static final ProducerInfo C = node("c");
  private static final ProducerInfo NSQD = node("nsqd");

  private static ProducerInfo node(String name) {
    return new ProducerInfo(name, name, name, 4150, 4151, "1.3.0", "", "");
  }

  private static Partitions partitions(int count, Integer... local) {
    return new Partitions(count, count, true, List.of(local));
  }

  private static Listing listing(Set<ProducerInfo> asked, Map<ProducerInfo, Partitions> answers) {
    return new Listing("t", new TopicResponse(List.of(), List.of(A, B, C, NSQD)), asked, answers);
  }

  private static Listing listing(Map<ProducerInfo, Partitions> answers) {
    return listing(answers.keySet(), answers);
  }

  @Test
  void aSharedStoreListsLeadersAndNeverANodeThatDoesNotRespond() {
    Listing listing = listing(Set.of(A, B, C), Map.of(A, partitions(3, 1), B, partitions(3, 0)));
    PartitionMap map = listing.toConsume(true);
    assertThat(map.nodes()).containsOnlyKeys(0, 1, 2).containsEntry(0, B).containsEntry(1, A);
    assertThat(map.topic().producers()).containsExactly(A, B, NSQD);
    assertThat(listing.toPublish(true).nodes()).isEqualTo(map.nodes());
    assertThat(listing.toPublish(true).isReliable()).isTrue();
  }

  @Test
  void consumersGetEveryPartitionOfEveryIndependentNode() {
    Listing listing = listing(Map.of(A, partitions(2), B, partitions(1), C, partitions(2)));
    PartitionMap map = listing.toConsume(false);
    assertThat(map.nodes().entrySet())
        .extracting(each -> each.getValue().hostname() + each.getKey() % 1024)
        .containsExactlyInAnyOrder("a0", "a1", "b0", "c0", "c1");
    assertThat(map.nodes().headMap(1024)).isEqualTo(listing.toPublish(false).nodes());
  }

  @Test
  void anIndependentNodeThatLeavesMovesOnlyItsOwnKeys() {
    Partitions many = partitions(30);
    PartitionMap before = listing(Map.of(A, many, B, many, C, many)).toPublish(false);
    PartitionMap after = listing(Map.of(A, many, B, many)).toPublish(false);
    assertThat(before.nodes()).containsValues(A, B, C);
    assertThat(after.keyPartitions()).isEqualTo(30);
    before
        .nodes()
        .forEach((partition, node) -> assertThat(node).isIn(C, after.nodes().get(partition)));
  }

  @Test
  void anIndependentNodeThatIsOnlySlowDoesNotMoveKeys() {
    assertThat(listing(Set.of(A, B), Map.of(A, partitions(2))).toPublish(false).isReliable())
        .isFalse();
  }

  @Test
  void unknownPartitionsArePublishedToAsOneAndConsumedWithoutANumber() {
    assertThat(listing(Map.of()).toPublish(false).nodes()).containsOnlyKeys(0);
    assertThat(listing(Map.of()).toConsume(false).nodes()).isEmpty();
    assertThat(listing(Map.of()).toConsume(false).topic().producers()).hasSize(4);
  }
}
