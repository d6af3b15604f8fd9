package io.herald.node;

import io.herald.broker.partition.TopicListener;
import io.herald.lookup.announce.Nsqlookupds;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.Registration;
import io.herald.lookup.registry.RegistryChange;
import io.herald.lookup.registry.TopicLayout;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Registers this node's topics and channels in the lookup registry and with nsqlookupds.
 *
 * @param lookupds empty with a shared store, where the nsqlookupds are updated from the registry
 */
record TopicAnnouncer(LookupRegistry lookup, Optional<Nsqlookupds> lookupds)
    implements TopicListener {
  private void register(Registration registration) {
    lookup.registerOwn(registration);
    lookupds.ifPresent(all -> all.register(registration));
  }

  private void unregister(Registration registration) {
    lookup.unregisterOwn(registration);
    lookupds.ifPresent(all -> all.unregister(registration));
  }

  @Override
  public void topicOpened(TopicName topic) {
    register(Registration.of(topic));
  }

  @Override
  public LongSupplier registryVersion() {
    return lookup.version();
  }

  @Override
  public void published(TopicName topic, Supplier<Set<ChannelName>> channels) {
    lookup.registerPublished(topic, channels);
  }

  @Override
  public void topicDeleted(TopicName topic) {
    unregister(Registration.of(topic));
  }

  @Override
  public void topicLeft(TopicName topic) {
    lookup.unregisterMoved(topic);
  }

  @Override
  public void topicsFound(List<TopicName> topics) {
    lookup.tell(
        topics.stream()
            .<RegistryChange>map(topic -> new RegistryChange.Found(topic.value()))
            .toList());
  }

  @Override
  public void topicDefined(TopicName topic, TopicSpec spec) {
    if (!topic.isEphemeral()) {
      var layout =
          new TopicLayout(
              spec.partitions(), spec.keyPartitions(), spec.isOrdered(), spec.hasOverflow());
      lookup.tell(List.of(new RegistryChange.Store(Registration.of(topic), layout)));
    }
  }

  @Override
  public void topicAbsent(TopicName topic) {
    lookup.tell(List.of(new RegistryChange.Absent(topic.value())));
  }

  @Override
  public void topicRecovered(TopicName topic, Set<ChannelName> channels) {
    lookup.channels(topic.value()).stream()
        .map(ChannelName::new)
        .filter(channel -> !channel.isEphemeral() && !channels.contains(channel))
        .forEach(channel -> channelDeleted(topic, channel));
  }

  @Override
  public Map<TopicName, TopicSpec> announcedTopics() {
    Map<TopicName, TopicSpec> all = new HashMap<>();
    for (String topic : lookup.topics()) {
      lookup.layout(topic).ifPresent(layout -> all.put(new TopicName(topic), specOf(layout)));
    }
    return all;
  }

  @Override
  public Optional<TopicSpec> announcedSpec(TopicName topic) {
    return lookup.layout(topic.value()).map(TopicAnnouncer::specOf);
  }

  private static TopicSpec specOf(TopicLayout layout) {
    int pinned = layout.keyPartitions() < layout.partitions() ? layout.keyPartitions() : 0;
    return new TopicSpec(
        layout.partitions(), layout.isOrdered(), pinned, false, layout.hasOverflow(), 0);
  }

  @Override
  public void channelOpened(TopicName topic, ChannelName channel) {
    register(Registration.of(topic, channel));
  }

  @Override
  public void channelDeleted(TopicName topic, ChannelName channel) {
    unregister(Registration.of(topic, channel));
  }
}
