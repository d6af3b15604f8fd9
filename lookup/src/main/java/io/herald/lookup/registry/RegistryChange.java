package io.herald.lookup.registry;

/** Changes to the registry, from nsqlookupd commands, POST routes or this node's broker. */
public sealed interface RegistryChange {

  /** A producer has sent IDENTIFY, or this node's broker has bound its ports. */
  record Connect(long serial, ProducerInfo producer) implements RegistryChange {}

  /** A producer disconnected. Removes its registrations; the topics and channels stay listed. */
  record Disconnect(long serial) implements RegistryChange {}

  /** REGISTER; registering a channel also registers its topic. */
  record Register(long serial, Registration registration) implements RegistryChange {}

  /** UNREGISTER; for a topic, also removes the producer from its channels. */
  record Unregister(long serial, Registration registration) implements RegistryChange {}

  /**
   * A topic or channel was deleted from a shared store, and therefore from all nodes. Removes it
   * from the registry unless an nsqd also has it.
   */
  record Purge(Registration registration) implements RegistryChange {}

  /**
   * A topic, or a channel and its topic, is in the shared store. An unknown layout keeps the
   * previous one.
   */
  record Store(Registration registration, TopicLayout layout) implements RegistryChange {}

  /**
   * The shared store listed a topic a moment ago. Unlike {@link Store}, this undoes no deletion.
   */
  record Found(String topic) implements RegistryChange {}

  /**
   * A topic is not in the shared store. Like {@link Purge}, but keeps names that were only created
   * on the lookup port.
   */
  record Absent(String topic) implements RegistryChange {}

  /**
   * This node's broker is deleting a topic or channel. Like {@link Unregister}, but also hides the
   * name once no other producer has it.
   */
  record Retire(Registration registration) implements RegistryChange {}

  /** POST /topic/create or /channel/create; creating a channel also creates its topic. */
  record Create(Registration registration) implements RegistryChange {}

  /** POST /topic/delete: removes the topic and its channels from the registry only. */
  record DeleteTopic(String topic) implements RegistryChange {}

  /** POST /channel/delete; fails if there is no such channel. */
  record DeleteChannel(String topic, String channel) implements RegistryChange {}

  /** POST /topic/tombstone: hides the producers at {@code host:http_port} from consumers. */
  record TombstoneTopic(String topic, String node) implements RegistryChange {}
}
