package io.herald.broker.redrive;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.herald.broker.Broker;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.lang.management.ManagementFactory;
import java.lang.reflect.Proxy;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** The search for a cycle of dead-letter topics, in a long chain that ends in many channels. */
class DeadLetterPathTest {
  private static final int LAST = 95;
  private static final int CHANNELS = 3000;
  private static final ChannelName CHANNEL = new ChannelName("c".repeat(64));

  private final Map<TopicName, ConfigShown> topics = new HashMap<>();

  private static TopicName topic(int index) {
    return new TopicName("t".repeat(60) + index);
  }

  private static SettingValues to(int index) {
    return SettingValues.of(Map.of("dead-letter-topic", topic(index).value()));
  }

  private void add(int index, Map<ChannelName, SettingValues> channels) {
    topics.put(
        topic(index),
        new ConfigShown(
            channels.keySet(),
            new TopicConfig(SettingValues.NONE, channels),
            TopicSpec.UNSPECIFIED));
  }

  private Optional<String> findCycle() {
    Broker broker =
        (Broker)
            Proxy.newProxyInstance(
                Broker.class.getClassLoader(),
                new Class<?>[] {Broker.class},
                (proxy, ask, arguments) ->
                    completedFuture(
                        new PartitionResults(
                            new TreeMap<>(Map.of(0, topics.get((TopicName) arguments[0]))))));
    return DeadLetterPath.findCycle(broker, topic(0), Map.of(CHANNEL, topic(1).value()))
        .toCompletableFuture()
        .join();
  }

  @Test
  void theRouteIsNotCopiedForEachChannel() {
    for (int index = 1; index < LAST; index++) {
      add(index, Map.of(CHANNEL, to(index + 1)));
    }
    Map<ChannelName, SettingValues> many = new HashMap<>();
    for (int n = 0; n < CHANNELS; n++) {
      many.put(new ChannelName("c" + n), to(0));
    }
    add(LAST, many);
    String route = findCycle().orElseThrow();
    assertThat(route)
        .startsWith(topic(0) + "/" + CHANNEL + " to " + topic(1))
        .endsWith(" to " + topic(0));

    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    long before = threads.getCurrentThreadAllocatedBytes();
    assertThat(findCycle()).isPresent();
    assertThat(threads.getCurrentThreadAllocatedBytes() - before)
        .isLessThan((long) CHANNELS * route.length());
  }
}
