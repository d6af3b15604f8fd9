package io.herald.broker.request;

import io.herald.broker.wire.NodeMessage;

/** One partition's result for a {@link PartitionRequest}. */
public interface PartitionResult extends NodeMessage {}
