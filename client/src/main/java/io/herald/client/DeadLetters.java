package io.herald.client;

import io.herald.protocol.deadletter.DeadLetter;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * Publishes dead letters on behalf of brokers without dead-letter support, such as nsqd. They go to
 * the topic that Herald would use, on the broker that delivered the message.
 */
final class DeadLetters implements AutoCloseable {
  private final ClientSettings settings;
  private final Map<String, Producer> producers = new HashMap<>(); // by address, created lazily

  DeadLetters(ClientSettings settings) {
    this.settings = settings;
  }

  /** Completes when the broker has stored the dead letter. */
  CompletionStage<?> keep(Message message, String reason) {
    TopicName topic = new TopicName(message.topic());
    ChannelName channel = new ChannelName(message.channel());
    String target = DeadLetterTopic.of(topic, channel, "").value();
    DeadLetter letter =
        DeadLetter.of(
            topic.value(),
            channel.value(),
            MessageId.decode(message.id().getBytes(StandardCharsets.US_ASCII), 0),
            message.timestampNanos(),
            message.attempts(),
            reason,
            Instant.now(),
            message.body(),
            DeadLetterTopic.isDefault(topic)); // nsqd does not report the publisher
    Producer producer = producer(message.broker());
    return producer
        .send(target, letter.toJson())
        .exceptionallyCompose( // it may exceed the broker's size limit
            failure ->
                BrokerRejectedException.isPermanent(failure)
                    ? producer.send(target, message.body())
                    : CompletableFuture.failedStage(failure));
  }

  private synchronized Producer producer(String address) {
    return producers.computeIfAbsent(
        address, at -> Producer.builder().brokers(at).settings(settings).start());
  }

  @Override
  public synchronized void close() {
    producers.values().forEach(Producer::close);
  }
}
