/**
 * Requests to the partitions and channels of a topic, on any node, and their replies.
 *
 * <pre>
 *   Broker.ask ─► Topics ─► Topic ─────► TopicPartition ─────► (Channel)
 *        ▲                    │ Expected       │ Answered, Rejected │
 *        └── ReplyCollector ◄─┴────────────────┴───────────────────┘
 * </pre>
 *
 * <p>A {@link io.herald.broker.request.Reconfiguration} specifies what the topic has to store. A
 * {@link io.herald.broker.request.PartitionRequest} carries the logic that runs in each partition.
 * Either way, a new request needs only one new record.
 */
package io.herald.broker.request;
