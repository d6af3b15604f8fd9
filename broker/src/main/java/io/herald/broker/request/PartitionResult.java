package io.herald.broker.request;

import io.herald.cluster.node.NodeMessage;

/** One partition's result for a {@link PartitionRequest}. */
public interface PartitionResult extends NodeMessage {}
