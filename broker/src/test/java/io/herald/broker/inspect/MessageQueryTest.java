package io.herald.broker.inspect;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.request.PartitionRequest;
import io.herald.protocol.name.ChannelName;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;

class MessageQueryTest {
  private static final int PARTITIONS = 1024;

  private record Found(boolean mayHaveMore, long shownBytes) implements MessageQuery.Messages {}

  private static SortedMap<Integer, Found> peek(long bytesOfEachOddPartition) {
    return PeekChannel.all(new ChannelName("c"), PeekState.READY, 10, Integer.MAX_VALUE, Map.of())
        .collect(query -> answer(query, bytesOfEachOddPartition))
        .toCompletableFuture()
        .join();
  }

  private static CompletionStage<SortedMap<Integer, Found>> answer(MessageQuery query, long bytes) {
    SortedMap<Integer, Found> answers = new TreeMap<>();
    for (int index = 0; index < PARTITIONS; index++) {
      if (query.partition() == PartitionRequest.ALL || query.partition() == index) {
        long size = index % 2 == 0 ? 0 : bytes;
        answers.put(index, query.limit() == 0 ? new Found(size > 0, 0) : new Found(false, size));
      }
    }
    return CompletableFuture.supplyAsync(() -> answers);
  }

  @Test
  void smallMessagesOfAllPartitionsAreCollected() {
    SortedMap<Integer, Found> answers = peek(1000);
    assertThat(answers).hasSize(PARTITIONS);
    assertThat(answers.values()).noneMatch(Found::mayHaveMore);
  }

  @Test
  void partitionsWhoseMessagesDoNotFitReportThatTheyHaveMore() {
    SortedMap<Integer, Found> answers = peek(1 << 20);
    assertThat(answers.values().stream().mapToLong(Found::shownBytes).sum())
        .isEqualTo(MessageQuery.TOTAL_BYTES);
    assertThat(answers.values()).filteredOn(Found::mayHaveMore).hasSize(PARTITIONS / 2 - 4);
  }
}
