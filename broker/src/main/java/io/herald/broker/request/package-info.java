/**
 * Requests to the partitions and channels of a topic, on any node, and their replies.
 *
 * <pre>
 *   Broker.ask ─► TopicsProtocol.Ask ─► TopicProtocol.Ask ─► PartitionProtocol.Ask ─► (ChannelProtocol.Ask)
 *        ▲           │              │                │                  │
 *        │           ▼              │ Expected       │ Answered, Refused│
 *        └──── ReplyCollector ◄────┴────────────────┴──────────────────┘
 * </pre>
 *
 * <p>A {@link io.herald.broker.request.TopicRequest} specifies what the topic has to store first,
 * if anything. Its {@link io.herald.broker.request.PartitionRequest} carries the logic that runs in
 * each partition, so a new request needs only one new record.
 */
package io.herald.broker.request;
