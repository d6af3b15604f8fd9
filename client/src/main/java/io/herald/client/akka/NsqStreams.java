package io.herald.client.akka;

import akka.Done;
import akka.NotUsed;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.JavaFlowSupport;
import akka.stream.javadsl.Keep;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import io.herald.client.Consumer;
import io.herald.client.Message;
import io.herald.client.MessagePublisher;
import io.herald.client.Producer;
import io.herald.client.Publication;
import java.util.concurrent.CompletionStage;

/**
 * Akka Streams sources for channels, and sinks for topics.
 *
 * <pre>{@code
 * NsqStreams.source(Consumer.of("orders", "billing").lookup("127.0.0.1:4161"))
 *     .mapAsync(8, message -> bill(message).thenRun(message::finish))
 *     .run(system);
 * }</pre>
 */
public final class NsqStreams {
  private NsqStreams() {}

  /**
   * A source of a channel's messages. The stream must call {@link Message#finish} on each one. If
   * the stream fails, unacknowledged messages are redelivered.
   */
  public static Source<Message, NotUsed> source(Consumer.Builder consumer) {
    return JavaFlowSupport.Source.fromPublisher(new MessagePublisher(consumer));
  }

  /**
   * A sink that publishes every element, and fails if a broker rejects one.
   *
   * @param unconfirmedMax the maximum number of unconfirmed messages
   * @return a sink whose materialized value completes when all messages are stored
   */
  public static Sink<Publication, CompletionStage<Done>> sink(
      Producer producer, int unconfirmedMax) {
    return Flow.of(Publication.class)
        .mapAsync(
            unconfirmedMax,
            publication -> producer.send(publication).thenApply(stored -> Done.done()))
        .toMat(Sink.ignore(), Keep.right());
  }
}
