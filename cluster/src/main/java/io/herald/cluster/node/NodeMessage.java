package io.herald.cluster.node;

/**
 * A message that may be sent to another node. It is serialized as CBOR by component name, so a new
 * message type needs no serialization code. Only streamed messages have a custom binary layout.
 *
 * <p>Adding a number, boolean or Optional component is safe during a rolling upgrade: older nodes
 * ignore it, and it defaults to 0, false or empty in their messages.
 */
public interface NodeMessage {}
