package io.herald.broker.connection;

import io.herald.protocol.name.TopicName;

/**
 * The scheduling key for all connections that use a topic, which together get one fair share of an
 * event loop. That share is separate from the topic's own, so that heartbeats and commands for
 * other topics do not wait behind the topic's channels.
 */
record ClientsOf(TopicName topic) {}
