/**
 * Topics: {@link io.herald.broker.topic.Topics} opens them on first use, and {@link
 * io.herald.broker.topic.Topic} stores the properties of each, by the rules of {@link
 * io.herald.broker.topic.TopicLifecycle}. Messages bypass both and go directly to partitions.
 *
 * <p>Stored topics that are not requested are opened in the background. If a topic cannot be read,
 * its clients are rejected with the reason, and the node retries with a backoff of up to 10 s.
 */
package io.herald.broker.topic;
