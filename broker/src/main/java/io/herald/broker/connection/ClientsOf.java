package io.herald.broker.connection;

import io.herald.protocol.name.TopicName;

/**
 * The connections that use a topic, which have one share of an event loop together. It is separate
 * from the topic's own, so that heartbeats and commands for other topics do not wait for its
 * channels.
 */
record ClientsOf(TopicName topic) {}
